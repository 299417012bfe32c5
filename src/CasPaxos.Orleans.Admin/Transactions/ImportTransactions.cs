using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>Keeps transactions whole when a file is written into a cluster that is in use (rules U1 and U2).</summary>
internal static class ImportTransactions
{
    /// <summary>Returns the options for such an import, and a warning or null. It changes nothing.</summary>
    /// <exception cref="AdminException">The import could lose a part of a committed transaction.</exception>
    public static async Task<(ImportOptions Options, string? Warning)> PrepareAsync(
        IRegisterClient registers, Stream file, ImportOptions options, CancellationToken stop)
    {
        var (reader, reading) = (new TransactionReader(registers), FileSettlement.ReadingOf(file));
        if (options.IsRestore && !await WithholdsDecisionAsync(reader, file, options, stop))
        {
            return (options, null); // All grains go back together, and finish their transactions as after a crash.
        }

        var settlement = new FileSettlement(reader);
        await reading(lines => settlement.ScanAsync(lines.Where(IsWritten), StaysAsync, stop));
        await settlement.DecideAsync(reading, stop);
        await settlement.DismissAsync(async key => await FindKeptAsync(key) is not null); // These are conflicts.
        if (settlement.Doubts is { } doubts && !options.AcceptLoss)
        {
            throw AdminException.Refuse(
                $"{doubts} The import could lose a committed transaction. Use a complete backup of another restore " +
                "point, or add --accept-loss.");
        }

        var present = new PresentTransactions(registers, reader) { Replaced = settlement.Keys };
        List<string> warnings =
            settlement.Doubts is { } open ? [$"{open} Check the grains of these transactions."] : [];
        var guarded = options with { Amend = settlement.Amend, MayReplace = present.MayReplaceAsync };
        if (options is { Overwrite: true, DryRun: false }
            && await present.FindUnconfirmedAsync(present.ReadReplacedAsync(stop), stop) is { } unconfirmed)
        {
            warnings.Add(options.AcceptLoss ? unconfirmed.Text : throw AdminException.Refuse(
                $"{unconfirmed.Refusal} If that is not possible, add --accept-loss."));
            guarded = guarded with
            {
                MayReplace = async (key, current, token) =>
                    unconfirmed.Keys.Contains(key.Text) || await present.MayReplaceAsync(key, current, token),
            };
        }

        if (reader.Unchecked.FirstOrDefault() is { } unknown && !options.AcceptLoss)
        {
            throw AdminException.Refuse($"{unknown} If that is not possible, add --accept-loss.");
        }

        warnings.AddRange(reader.Warnings);
        return (guarded, warnings is [] ? null : $"Warning: {string.Join(' ', warnings)}");

        bool IsWritten(ExportLine line) => options.Wants(line.Owner) && !options.Withheld.Contains(line.Owner.Text);

        // The cluster may have been restored from this file. It then finishes the transaction by itself.
        async Task<bool> StaysAsync(FoundState state) => await FindKeptAsync(state.Key) is { } kept
            && RegisterImport.IsSame(kept.Payload, state.Line.Value!.Value, logs: null);

        async Task<Snapshot?> FindKeptAsync(string key) => !options.Overwrite
            && await registers.GetAsync(new(key), stop) is Outcome.Applied { Current.Exists: true } read
            && RootImport.ContentOf(read.Current.Payload) is not null
                ? read.Current
                : null;
    }

    /// <summary>Without the commit records of an erased grain, the other grains would abort its transactions.</summary>
    private static async Task<bool> WithholdsDecisionAsync(
        TransactionReader reader, Stream file, ImportOptions options, CancellationToken stop)
    {
        using var lines = new ExportReader(file);
        var withheld = lines.ReadAll().Where(line => options.Withheld.Contains(line.Owner.Text));
        return options.Withheld.Count > 0 && await reader.ReadAllAsync(FoundState.ReadAllAsync(withheld, stop), stop)
            .AnyAsync(static one => one.Outline is { Decisions: [_, ..] }, stop);
    }
}
