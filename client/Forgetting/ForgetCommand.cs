using System.CommandLine;
using System.Globalization;
using CasPaxos.Changes;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct.Moving;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Registers;

namespace CasPaxos.Client;

/// <summary>Deletes all that a grain has stored.</summary>
internal static class ForgetCommand
{
    private const int ValueCharsMax = 600;
    private const string Absent =
        "No such grain has stored anything. The console's page of grains shows the types and keys.";

    private static readonly Option<string> Grain = new("--grain")
    {
        Description = "The grain: its type or class, a slash, and its key, such as ledger/1.",
        HelpName = "TYPE/KEY",
        Required = true,
    };

    private static readonly Option<bool> Apply = new("--apply")
    {
        Description = "Deletes the data. Without it, the command only lists it.",
    };

    private static readonly Option<bool> Purge = new("--purge")
    {
        Description = "Afterwards waits until every node has overwritten the deleted bytes, as 'caspaxos purge' does.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "forget",
        "Deactivates a grain, and deletes its states, events, durable collections and reminders. Lists what would be " +
        "deleted, and does it only with --apply. Exit code 3 if nothing is found, 9 if data may be left. Needs " +
        "--direct.",
        RunAsync,
        Grain, UndoTarget.Exact, Apply, Purge);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var target = ReadTarget(context);
        await using var service = await context.ConnectDirectAsync(new ChangeCatalog(RestoreCommand.ValueBytesMost));
        var (owner, report) = await FindAsync(service.Client, target, context.Token);
        if (owner is not null && context.Get(Apply))
        {
            try
            {
                report = await ForgetOf(service.Client, owner).ApplyAsync(
                    () => new Deactivation(service.Client).RunAsync(owner, isWholeType: false, context.Token),
                    context.Token);
            }
            catch (Exception failure) when (failure is not CommandFailedException)
            {
                throw Job.Stopped(context, failure, option: null, ExitCodes.Unknown);
            }
        }

        var purges = context.Get(Apply) && context.Get(Purge);
        if (report.Changes.Count == 0)
        {
            // An earlier run may have deleted everything, and have ended during its purge.
            context.Printer.Note(purges
                ? $"{Absent} The purge runs nevertheless."
                : throw new CommandFailedException(ExitCodes.Absent, Absent));
        }

        foreach (var change in report.Changes.Where(one => !context.Printer.Json && one.Action != ForgetAction.None))
        {
            context.Printer.Line($"{Job.NameOf(change.Action)}\t{ShellText.Escape($"{owner!.Grain}, {change.What}")}" +
                (context.Get(Apply) ? "" : $"\n  now:  {ShellText.Escape(Summarize(change) ?? "(nothing)")}"));
        }

        return Report(context, owner, report, purges ? await PurgeCommand.RunAsync(context, service.Client) : null);
    }

    private static UndoTarget ReadTarget(CommandContext context)
    {
        var (text, isExact) = (context.Get(Grain)!, context.Get(UndoTarget.Exact));
        if (text.Split('/', 2) is not [var type, [_, ..] key] || (type = type.Trim()) is "")
        {
            throw CommandFailedException.Usage(
                $"--grain is '{ShellText.Escape(text)}', but must be a type, a slash and a key, such as ledger/1.");
        }

        // The data cannot decide: once the grain 10 is forgotten, a repetition would find the grain 16.
        var keys = isExact ? [key] : GrainScope.SpellId(key).Distinct().ToArray();
        return context.Get(Apply) && keys is [_, var written] && long.TryParse(key, CultureInfo.InvariantCulture, out _)
            ? throw CommandFailedException.Usage(
                $"Nothing was deleted, because '{ShellText.Escape(key)}' can mean two grains. Orleans writes an " +
                $"integer key in hexadecimal digits, and the number {key} as {written}. Run the command without " +
                $"{Apply.Name}, and take the grain with {UndoTarget.Exact.Name} from its last line.")
            : new(
                new(isExact ? [type] : GrainScope.SpellType(type), keys),
                Key: null,
                GlobalOptions.FindServiceId(context));
    }

    /// <summary>Tries each spelling in each service.</summary>
    /// <returns>The grain that is meant, and its preview. Null if none has data, and several could be meant.</returns>
    private static async Task<(GrainOwner? Owner, ForgetReport Preview)> FindAsync(
        RegisterClient registers, UndoTarget target, CancellationToken stop)
    {
        var services = target.Service is { } named ? [named] : await ListServicesAsync(registers, stop);
        var previews = new Dictionary<GrainOwner, ForgetReport>();
        foreach (var owner in (from service in services
                               from type in target.Grains!.Types
                               from key in target.Grains!.Keys!
                               select new GrainOwner(service, type, key, What: "")).Distinct())
        {
            previews[owner] = await ForgetOf(registers, owner).PreviewAsync(stop);
        }

        // Without a register, a grain may still be active, or have states in the source of a move.
        var meant = target.RequireOne(Having(static change => change.Stored is not null))
            ?? target.RequireOne(previews.Count == 1 ? previews.Keys : Having(static _ => true));
        return (meant, meant is null ? new([], []) : previews[meant]);

        IEnumerable<GrainOwner> Having(Predicate<ForgetChange> match) =>
            previews.Keys.Where(owner => previews[owner].Changes.Exists(match));
    }

    /// <summary>The records of moves lie where a service would.</summary>
    private static async Task<List<string>> ListServicesAsync(RegisterClient registers, CancellationToken stop) =>
    [
        .. (await UndoPlan.ListServicesAsync(registers, stop))
            .Where(static service => $"{ReservedKeys.Grains}{service}/" != MoveSubject.Prefix),
        .. (await MoveRecord.ListAsync(registers, null, stop)).Select(static move => move.Record.Subject.Service),
    ];

    private static Forget ForgetOf(RegisterClient registers, GrainOwner owner) => new(
        [new ForgetPlan(registers, new GrainKeys(owner.Service, GrainId.Create(owner.Type, owner.Key)))],
        refusal => new CommandFailedException(
            ExitCodes.Refused,
            $"In the service '{ShellText.Escape(owner.Service)}', the grain cannot be forgotten now. {refusal}"));

    private static string? Summarize(ForgetChange change) =>
        change.Stored is not { } value ? null
        : PastRegisters.Summarize(change.Key.Text, value) is var text && text.Length <= ValueCharsMax ? text
        : $"{string.Concat(text.EnumerateRunes().Take(ValueCharsMax))}…";

    /// <summary>Only a preview shows values. The output of a deletion is often kept as its proof.</summary>
    private static int Report(CommandContext context, GrainOwner? owner, ForgetReport report, List<string>? purge)
    {
        var isApplied = context.Get(Apply);
        List<string> remains = [.. report.Remains, .. purge ?? []];
        var numbers = $"{Count(ForgetAction.Delete):N0} deleted, {Count(ForgetAction.Mark):N0} replaced by a marker, " +
            $"{Count(ForgetAction.None):N0} had a marker already.";
        return context.Finish(
            isApplied && remains.Count > 0 ? ExitCodes.Problems : ExitCodes.Applied,
            new
            {
                service = owner?.Service,
                grain = owner?.Grain,
                applied = isApplied,
                purged = purge is [],
                changes = report.Changes.Select(one =>
                    new { one.Action, key = one.Key.Text, one.What, now = isApplied ? null : Summarize(one) }),
                remains,
            },
            [
                .. remains.Select(static text => $"REMAINS: {ShellText.Escape(text)}"),
                isApplied
                    ? $"Registers: {numbers} {PurgeCommand.Conclude(purge)}"
                    : $"Nothing was changed. With --grain {ShellText.Quote(owner!.Grain)} --exact --apply" +
                        $"{(context.Get(Purge) ? " --purge" : "")}, registers would be: {numbers}",
            ]);

        int Count(ForgetAction action) => report.Changes.Count(one => one.Action == action);
    }
}
