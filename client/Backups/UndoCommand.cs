using System.CommandLine;
using CasPaxos.Changes;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>Shows grains or a key as it was in a backup, or brings that back into the running cluster.</summary>
internal static class UndoCommand
{
    private static readonly Option<string?> Save = new("--save")
    {
        Description = "The folder or the new file in which --apply first saves the present values. Default: the " +
            "current folder, or the temporary one if that is read-only.",
        HelpName = "FILE",
    };

    private static readonly Option<bool> OtherCluster = new("--other-cluster")
    {
        Description = "Accepts the backup of a cluster from which this one was neither restored nor imported.",
    };

    private static readonly Option<bool> AcceptLoss = new("--accept-loss")
    {
        Description = "Accepts transactional states that no running silo can check, and the undo of a type or a " +
            "list after more erasures than the cluster knows.",
    };

    private static readonly Option<bool> Apply = new("--apply")
    {
        Description = "Carries the changes out. Without it, the command only lists them.",
    };

    private static readonly Option<bool> Show = new("--show")
    {
        Description = "Only prints what the grains or the key held at that time. Needs no cluster.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "undo",
        "Brings grains, a grain type or a key back to an earlier time, while the cluster is in use. Lists what " +
        "would be changed, created and deleted, and does it only with --apply. Exit code 3 if nothing is found, 9 if " +
        "some registers stay as they are, or a silo does not answer. Needs --direct.",
        RunAsync,
        ExportSource.Argument, ExportSource.At, UndoTargetOptions.Grain, UndoTargetOptions.Grains,
        UndoTargetOptions.GrainType, UndoTargetOptions.Key, GrainOptions.Exact, GrainOptions.Escaped,
        Apply, Save, OtherCluster, AcceptLoss, Show, Job.Rate, ExportSource.KeyFile);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var refusal = context.Get(Show) ? "The backup cannot be read." : AdminException.Refused;
        var backup = ExportSource.Read(context, refusal);
        var pace = Job.ReadPace(context, "done");
        if (context.Get(ExportSource.At) is null && BackupInput.IsPlace(context.Get(ExportSource.Argument)))
        {
            throw CommandFailedException.Usage("--at is missing. Name a time before the mistake, such as '20m ago'.");
        }

        var target = await UndoTargetOptions.ReadAsync(context, backup);
        if (context.Get(Show))
        {
            return await ShowAsync(context, target, backup);
        }

        await using var service = await context.ConnectDirectAsync(new ChangeCatalog(RestoreCommand.ValueBytesMost));
        using var undo = new UndoSession(service.Client, target, new Deactivation(service.Client), pace)
        {
            AcceptsOtherCluster = context.Get(OtherCluster),
            AcceptsLoss = context.Get(AcceptLoss),
            Request = MomentRequest.Of(
                context.Get(ExportSource.At), "undo",
                target.List?.Name ?? context.Get(UndoTargetOptions.Grain)?.FirstOrDefault(),
                context.Get(UndoTargetOptions.GrainType), target.Key,
                GlobalOptions.FindServiceId(context), $"{GrainOptions.ReadNotation(context)}"),
        };
        var file = await undo.PlanAsync(backup, context.Get(Apply), context.Token);
        GrainOptions.NoteNumber(context, target.Selectors.FirstOrDefault(), undo.Plan.Owner);

        // Deletions come last, where they are seen even among thousands of changes.
        foreach (var change in undo.Plan.Changes.Where(_ => !context.Printer.Json).OrderBy(static one => one.Action))
        {
            context.Printer.Line(string.Join('\n', Describe(change)));
        }

        var warnings = await undo.ListWarningsAsync(file, context.Token);
        warnings.ForEach(warning => context.Printer.Note($"Warning: {warning}"));
        var saved = context.Get(Apply) ? await ApplyAsync(context, service.Client, file, undo) : null;
        return Report(context, file, undo, saved, warnings);
    }

    private static IEnumerable<string> Describe(UndoChange change)
    {
        yield return $"{Job.NameOf(change.Action)}\t{NameOf(change.Key, change.Owner)}";
        foreach (var member in change.Members ?? [])
        {
            yield return $"  {TextOf(member.Path)}: now {TextOf(member.Now)}, then {TextOf(member.Then)}";
        }

        if (change.Members is null)
        {
            yield return $"  now:  {TextOf(change.Now)}\n  then: {TextOf(change.Then)}";
        }
        else if (change.MoreMembers > 0)
        {
            yield return $"  Further members that differ: {change.MoreMembers:N0}";
        }

        static string TextOf(string? text) => ShellText.Escape(text ?? "(nothing)");
    }

    private static async Task<int> ShowAsync(CommandContext context, UndoTarget target, BackupInput backup)
    {
        if (context.Get(Apply) || target.IsWholeType)
        {
            throw CommandFailedException.Usage("--show prints grains or one --key, and does not go with --apply.");
        }

        var (file, registers) = await backup.ReadAsync(
            own: null,
            async (header, lines) =>
            {
                target.Survey(DeclaredKeys.In(header));
                return (header, await target.SelectAsync(
                    lines,
                    backup.Again!,
                    all => PastRegisters.ReadAsync(PastRegisters.Select(all, target.Take), int.MaxValue, context.Token),
                    context.Token));
            },
            context.Token);
        target.Choose(changes: false);
        return registers.Count == 0 ? throw NotFound(target) : context.Finish(
            ExitCodes.Applied,
            new { file.ClusterId, moment = file.Moment ?? file.Began, registers },
            [
                .. registers.SelectMany(static one => one.Content.Select(static text => $"  {ShellText.Escape(text)}")
                    .Prepend(NameOf(one.Key, one.Owner))),
                ExportSource.Describe(file),
            ]);
    }

    /// <returns>The file with the former values; null if nothing had to change.</returns>
    private static async Task<string?> ApplyAsync(
        CommandContext context, RegisterClient registers, ExportHeader file, UndoSession undo)
    {
        var saved = await undo.SaveAsync(context.Get(Save), context.Printer.Note, context.Token);
        try
        {
            await UndoFiles.AddAsync(registers, undo.Plan, saved, context.Token);
            await undo.ApplyAsync(context.Token);
            return saved;
        }
        catch (Exception failure) when (failure is not OutputFailedException)
        {
            if (saved is not null)
            {
                context.Printer.Note("To take this back:", TakeBack(context, undo.Plan, saved));
            }

            throw Job.Stopped(context, failure, ExportSource.AtOption(context, file), ExitCodes.Unknown);
        }
    }

    /// <summary>Returns the command that takes an undo back, with the same connection but without passwords.</summary>
    private static string TakeBack(CommandContext context, UndoPlan plan, string saved)
    {
        var target = plan.Owner is { } grain ? $" {grain.ToOptions()} --service-id {ShellText.Quote(grain.Service)}"
            : context.Get(UndoTargetOptions.Key) is { } one ? $" --key {ShellText.Quote(one)}"
            : ""; // The file of a list names its grains.
        var connection =
            from option in context.Parsed.RootCommandResult.Command.Options
            let given = context.Parsed.GetResult(option)
            where given is { Implicit: false } && option != GlobalOptions.ServiceId && option != GlobalOptions.Json
            from value in given.Tokens
                .SelectMany(token => ConnectionText.MaskOf(option.Name)?.Invoke(token.Value) ?? [token.Value])
                .DefaultIfEmpty()
            select value is null ? $" {option.Name}" : $" {option.Name} {ShellText.Quote(value)}";
        var key = context.Get(ExportSource.KeyFile) is { } path
            ? $" {ExportSource.KeyFile.Name} {ShellText.Quote(path)}"
            : "";
        var loss = context.Get(AcceptLoss) ? $" {AcceptLoss.Name}" : "";
        return $"caspaxos undo {ShellText.Quote(saved)}{target} --apply{loss}{key}{string.Concat(connection)}";
    }

    private static int Report(
        CommandContext context, ExportHeader file, UndoSession undo, string? saved, List<string> warnings)
    {
        var plan = undo.Plan;
        var takeBack = saved is null ? null : TakeBack(context, plan, saved);
        var counts = Enum.GetValues<UndoAction>()
            .ToDictionary(action => action, action => plan.Changes.Count(one => one.Action == action));
        var (kept, conflicts) = (counts[UndoAction.Keep], undo.Conflicts);
        var numbers = $"{counts[UndoAction.Change]:N0} changed, {counts[UndoAction.Create]:N0} created, " +
            $"{counts[UndoAction.Delete]:N0} deleted, {plan.Unchanged:N0} unchanged" +
            $"{(kept > 0 ? $", {kept:N0} KEPT" : "")}.";
        var again = $"{ExportSource.AtOption(context, file)} {plan.Owner?.ToOptions()}".Trim();
        return context.Finish(
            ExitCodeOf(kept + conflicts.Count, undo.Silos),
            new
            {
                file.ClusterId,
                moment = file.Moment ?? file.Began,
                applied = context.Get(Apply),
                plan.Changes,
                plan.Unchanged,
                conflicts,
                undo.Silos,
                saved,
                takeBack,
                warnings,
            },
            [
                ExportSource.Describe(file),
                context.Get(Apply)
                    ? $"Registers: {numbers}"
                    : $"Nothing was changed. With {$"{again} --apply".Trim()}, registers would be: {numbers}",
                .. conflicts.Select(static key =>
                    $"NOT RESTORED, because it changes all the time or its lock is held: {ShellText.Escape(key)}"),
                .. undo.Silos is { } silos ? [Describe(silos)] : Array.Empty<string>(),
                .. takeBack is null ? Array.Empty<string>() : [$"To take this back: {takeBack}"],
            ]);
    }

    /// <summary>A silent silo may go on serving the former data. A stopped application has no such silo.</summary>
    internal static int ExitCodeOf(int unrestored, DeactivatedSilos? silos) =>
        unrestored > 0 || silos is { Silent.Count: > 0 } ? ExitCodes.Problems : ExitCodes.Applied;

    private static string Describe(DeactivatedSilos silos) => silos.IsComplete()
        ? $"Silos that have deactivated the grains: {silos.Confirmed}. The next calls find the restored data."
        : $"Warning: {silos.NameSilent()} confirmed the undo. A grain that is active there shows its former data " +
            "until its next write fails.";

    private static string NameOf(string key, GrainOwner? owner) =>
        ShellText.Escape(owner is null ? key : $"{owner.Grain}, {owner.What}");

    private static CommandFailedException NotFound(UndoTarget target) => new(
        ExitCodes.Absent,
        target.Key is { } key
            ? $"There is no register '{ShellText.Escape(key)}' at that restore point."
            : "No such grain has stored anything at that restore point. The console's page of grains shows " +
                "types and keys.");
}
