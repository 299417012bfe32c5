using System.CommandLine;
using CasPaxos.Changes;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;

namespace CasPaxos.Client;

/// <summary>Deletes all that a grain has stored.</summary>
internal static class ForgetCommand
{
    private const int ValueCharsMax = 600;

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
        Grain, GrainOptions.Exact, GrainOptions.Escaped, Apply, Purge);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var selector = GrainSelector.ReadGrain(context.Get(Grain)!, GrainOptions.ReadNotation(context));
        var serviceId = GlobalOptions.FindServiceId(context);
        await using var service = await context.ConnectDirectAsync(new ChangeCatalog(RestoreCommand.ValueBytesMost));
        var search = new ForgetSearch(service.Client, selector, serviceId);
        var (owner, report) = await search.FindAsync(context.Get(Apply), context.Token);
        if (owner is not null && context.Get(Apply))
        {
            try
            {
                report = await DeleteAsync(service.Client, owner, report, context.Token);
            }
            catch (Exception failure) when (failure is not AdminException)
            {
                throw Job.Stopped(context, failure, option: null, ExitCodes.Unknown);
            }
        }

        var purges = context.Get(Apply) && context.Get(Purge);
        var isAbsent = report.Changes.Count == 0;
        if (isAbsent && !purges)
        {
            throw new CommandFailedException(ExitCodes.Absent, search.ExplainAbsence());
        }

        // An earlier run may have deleted everything, and have ended during its purge.
        if (isAbsent && await search.FindDeletedAsync(context.Token) is { } deleted)
        {
            (owner, isAbsent) = (deleted, false);
            context.Printer.Note($"The data of {ShellText.Escape($"{owner}")} was deleted before. The purge follows.");
        }
        else if (isAbsent)
        {
            context.Printer.Note($"{search.ExplainAbsence()} The purge runs nevertheless.");
        }

        report.Warnings.ForEach(warning => context.Printer.Note($"Warning: {warning}"));
        GrainOptions.NoteNumber(context, search.Selector, owner);
        foreach (var change in report.Changes.Where(one => !context.Printer.Json && one.Action != ForgetAction.None))
        {
            context.Printer.Line($"{Job.NameOf(change.Action)}\t{ShellText.Escape($"{owner}, {change.What}")}" +
                (context.Get(Apply) ? "" : $"\n  now:  {ShellText.Escape(Summarize(change) ?? "(nothing)")}"));
        }

        var purge = purges ? await PurgeCommand.RunAsync(context, service.Client) : null;
        var copies = await DataCopies.FindAsync(service.Client, owner, context.Token);
        return Report(context, owner, report, purge, copies, isAbsent);
    }

    private static Task<ForgetReport> DeleteAsync(
        RegisterClient registers, SelectedGrain grain, ForgetReport preview, CancellationToken stop) =>
        ForgottenNames.RememberAsync(
            registers,
            grain,
            preview,
            () => ForgetSearch.Prepare([registers], grain)
                .ApplyAsync(() => new Deactivation(registers).RunAsync(grain, stop), stop),
            stop);

    private static string? Summarize(ForgetChange change) =>
        change.Stored is not { } value ? null
        : PastRegisters.Summarize(change.Key.Text, value) is var text && text.Length <= ValueCharsMax ? text
        : $"{string.Concat(text.EnumerateRunes().Take(ValueCharsMax))}…";

    /// <summary>Only a preview shows values. The output of a deletion is often kept as its proof.</summary>
    private static int Report(
        CommandContext context,
        SelectedGrain? owner,
        ForgetReport report,
        List<string>? purge,
        DataCopies copies,
        bool isAbsent)
    {
        var isApplied = context.Get(Apply);
        List<string> remains = [.. report.Remains, .. purge ?? []];
        var numbers = $"{Count(ForgetAction.Delete):N0} deleted, {Count(ForgetAction.Mark):N0} replaced by a marker, " +
            $"{Count(ForgetAction.None):N0} had a marker already.";
        return context.Finish(
            isApplied && remains.Count > 0 ? ExitCodes.Problems
            : isAbsent ? ExitCodes.Absent
            : ExitCodes.Applied,
            new
            {
                service = owner?.Service,
                grain = owner?.ToString(),
                applied = isApplied,
                purged = purge is [],
                changes = report.Changes.Select(one =>
                    new { one.Action, key = one.Key.Text, one.What, now = isApplied ? null : Summarize(one) }),
                remains,
                report.Warnings,
                backupsUntil = copies.Continuous?.Until,
                copies = copies.Places,
            },
            [
                .. remains.Select(static text => $"REMAINS: {ShellText.Escape(text)}"),
                .. copies.Places.Select(static text => ShellText.Escape(text)),
                isAbsent ? "Nothing was deleted, because no such grain has stored anything."
                : isApplied
                    ? $"Registers: {numbers} {PurgeCommand.Conclude(purge)}"
                    : $"Nothing was changed. With {owner!.ToOptions()} --apply" +
                        $"{(context.Get(Purge) ? " --purge" : "")}, registers would be: {numbers}",
            ]);

        int Count(ForgetAction action) => report.Changes.Count(one => one.Action == action);
    }
}
