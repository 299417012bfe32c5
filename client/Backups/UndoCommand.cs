using System.CommandLine;
using CasPaxos.Changes;
using CasPaxos.Orleans;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>Shows a grain or a key as it was in a backup, or brings that back into the running cluster.</summary>
internal static class UndoCommand
{
    private const string Refused = RestoreCommand.Refused;

    private static readonly Option<bool> Apply = new("--apply")
    {
        Description = "Carries the changes out. Without it, the command only lists them.",
    };

    private static readonly Option<bool> Show = new("--show")
    {
        Description = "Only prints what the grain or the key held at that time. Needs no cluster.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "undo",
        "Brings a grain, a grain type or a key back to an earlier time, while the cluster is in use. Lists what " +
        "would be changed, created and deleted, and does it only with --apply. Exit code 3 if nothing is found, 9 if " +
        "some registers stay as they are. Needs --direct.",
        RunAsync,
        ExportSource.Argument, PlaceSource.At, UndoTarget.Grain, UndoTarget.GrainType, UndoTarget.OneKey,
        UndoTarget.Exact, Apply, Show, Job.Rate, PlaceSource.KeyFile);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var (target, pace) = (UndoTarget.Read(context), Job.ReadPace(context, "done"));
        if (context.Get(PlaceSource.At) is null && PlaceSource.IsPlace(context.Get(ExportSource.Argument)))
        {
            throw CommandFailedException.Usage("--at is missing. Name a time before the mistake, such as '20m ago'.");
        }

        if (context.Get(Show))
        {
            return await ShowAsync(context, target);
        }

        await using var service = await context.ConnectDirectAsync(new ChangeCatalog(RestoreCommand.ValueBytesMost));
        var plan = new UndoPlan(service.Client, target);
        await using var past = await ExportSource.ReadAsync(
            context,
            Refused,
            service.Client.Configuration.ClusterId,
            (header, lines) => new ExportContent(RequireBackup(header), plan.Select(lines))
                .SpoolAsync(new Pace(TimeProvider.System), context.Token));
        var survey = ExportSource.Survey(past, wants: null, Refused, context.Token);
        DeactivatedSilos? silos = null;
        var undo = new Undo(service.Client, plan, past, survey, async owner => silos =
            await new Deactivation(service.Client).RunAsync(owner, target.Grains is { Keys: null }, context.Token));
        await undo.PlanAsync(context.Get(Apply), context.Token);
        if (plan.Changes.Count + plan.Unchanged == 0)
        {
            throw NotFound(target, "in the backup or in the cluster");
        }

        if (target.Grains?.Keys is [var typed, _] && plan.Owner is { Key: var stored } && stored != typed)
        {
            context.Printer.Note($"Orleans writes the key {typed} as {stored}.");
        }

        // Deletions come last, where they are seen even among thousands of changes.
        foreach (var change in plan.Changes.Where(_ => !context.Printer.Json).OrderBy(static one => one.Action))
        {
            context.Printer.Line(
                $"{Job.NameOf(change.Action)}\t{NameOf(change.Key, change.Owner)}\n" +
                $"  now:  {ShellText.Escape(change.Now ?? "(nothing)")}\n" +
                $"  then: {ShellText.Escape(change.Then ?? "(nothing)")}");
        }

        if (!context.Get(Apply))
        {
            return Report(context, survey.Header, plan, applied: null);
        }

        var began = TimeProvider.System.GetUtcNow();
        var importer = await RestoreCommand.CheckAsync(
            Importer.CheckAsync(service.Client, past, survey, OptionsOf(plan, survey.Header), context.Token));
        var conflicts = await ApplyAsync(context, undo, importer, pace);
        return Report(context, survey.Header, plan, new UndoResult(began, conflicts, silos));
    }

    /// <summary>Other files may lack registers that existed, and the undo would delete those.</summary>
    private static ExportHeader RequireBackup(ExportHeader file) => file is { Kind: not ExportKind.Salvage, Prefix: "" }
        ? file
        : throw CommandFailedException.Usage($"{Refused} An undo needs a whole backup. For this file, use import.");

    private static async Task<int> ShowAsync(CommandContext context, UndoTarget target)
    {
        if (context.Get(Apply) || target.Grains is { Keys: null })
        {
            throw CommandFailedException.Usage("--show prints one --grain or one --key, and does not go with --apply.");
        }

        var (file, registers) = await ExportSource.ReadAsync(
            context,
            "The backup cannot be read.",
            own: null,
            async (header, lines) => (header, await PastRegisters.ReadAsync(
                PastRegisters.Select(lines, target.Contains), entriesMax: int.MaxValue, context.Token)));
        target.RequireOne(registers.Select(static one => one.Owner));
        return registers.Count == 0 ? throw NotFound(target, "at that moment") : context.Finish(
            ExitCodes.Applied,
            new { file.ClusterId, moment = file.Moment ?? file.Began, registers },
            [
                .. registers.SelectMany(static one => one.Content.Select(static text => $"  {ShellText.Escape(text)}")
                    .Prepend(NameOf(one.Key, one.Owner))),
                ExportSource.Describe(file),
            ]);
    }

    private static ImportOptions OptionsOf(UndoPlan plan, ExportHeader file) =>
        new(Job.Operator, ReservedKeys.OfProcesses)
        {
            Overwrite = true,
            Insists = true,
            Purpose = $"to undo {plan.Subject} to {BackupCatalog.Format(file.Moment ?? file.Began)}",
        };

    /// <returns>The keys that could not be restored.</returns>
    private static async Task<List<string>> ApplyAsync(CommandContext context, Undo undo, Importer importer, Pace pace)
    {
        var conflicts = new List<string>();
        try
        {
            await undo.ApplyAsync(ImportAsync, pace, context.Token);
            return conflicts;
        }
        catch (Exception failure) when (failure is not OutputFailedException)
        {
            var at = ExportSource.AtOption(context, importer.Summary.File);
            throw Job.Stopped(context, failure, at, ExitCodes.Unknown);
        }

        async Task ImportAsync() => conflicts = await importer.RunAsync(pace, context.Token)
            .SelectMany(static page => page).Where(static one => one.Result == ImportResult.Conflict)
            .Select(static one => one.Key).ToListAsync(context.Token);
    }

    private static int Report(CommandContext context, ExportHeader file, UndoPlan plan, UndoResult? applied)
    {
        var counts = Enum.GetValues<UndoAction>()
            .ToDictionary(action => action, action => plan.Changes.Count(one => one.Action == action));
        var (kept, conflicts) = (counts[UndoAction.Keep], applied?.Conflicts ?? []);
        var numbers = $"{counts[UndoAction.Change]:N0} changed, {counts[UndoAction.Create]:N0} created, " +
            $"{counts[UndoAction.Delete]:N0} deleted, {plan.Unchanged:N0} unchanged" +
            $"{(kept > 0 ? $", {kept:N0} KEPT" : "")}.";
        var again = $"{ExportSource.AtOption(context, file)} {Apply.Name}".Trim();
        return context.Finish(
            kept + conflicts.Count > 0 ? ExitCodes.Problems : ExitCodes.Applied,
            new
            {
                file.ClusterId,
                moment = file.Moment ?? file.Began,
                applied = applied is not null,
                plan.Changes,
                plan.Unchanged,
                conflicts,
                applied?.Silos,
            },
            [
                ExportSource.Describe(file),
                applied is null
                    ? $"Nothing was changed. With {again}, registers would be: {numbers}"
                    : $"Registers: {numbers}",
                applied is null
                    ? "The present values may be in no backup yet. To keep them, run 'caspaxos backup' before the undo."
                    : "To take this back with a continuous backup, wait for its next increment, and undo with --at " +
                        $"{BackupCatalog.Format(applied.Began)}. That gives the last moment before this time, so it " +
                        "lacks the writes of up to one backup interval.",
                .. conflicts.Select(static key =>
                    $"NOT RESTORED, because it changes all the time or its lock is held: {ShellText.Escape(key)}"),
                .. applied?.Silos is { } silos ? [Describe(silos)] : Array.Empty<string>(),
            ]);
    }

    private static string Describe(DeactivatedSilos silos) => silos.IsComplete()
        ? $"Silos that have deactivated the grains: {silos.Confirmed}. The next calls find the restored data."
        : $"Warning: {silos.NameSilent()} confirmed the undo. A grain that is active there shows its former data " +
            "until its next write fails.";

    private static string NameOf(string key, GrainOwner? owner) =>
        ShellText.Escape(owner is null ? key : $"{owner.Grain}, {owner.What}");

    private static CommandFailedException NotFound(UndoTarget target, string where) => new(
        ExitCodes.Absent,
        target.Grains is null
            ? $"There is no register '{ShellText.Escape(target.Key!)}' {where}."
            : $"No such grain has stored anything {where}. The console's page of grains shows the types and keys.");

    private sealed record UndoResult(DateTimeOffset Began, List<string> Conflicts, DeactivatedSilos? Silos);
}
