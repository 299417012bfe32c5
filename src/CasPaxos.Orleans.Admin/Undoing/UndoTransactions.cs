using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>Keeps the transactions whole that were committed before an undo, or before its backup.</summary>
internal sealed class UndoTransactions
{
    private readonly TransactionReader _reader;

    public UndoTransactions(IRegisterClient registers)
    {
        _reader = new(registers);
        Present = new(registers, _reader);
    }

    public PresentTransactions Present { get; }

    /// <inheritdoc cref="TransactionReader.Unchecked"/>
    public IEnumerable<string> Unchecked => _reader.Unchecked;

    /// <inheritdoc cref="TransactionReader.Warnings"/>
    public IEnumerable<string> Warnings => _reader.Warnings;

    /// <summary>Returns a file with the target's lines in which no state has a prepare record (rule U1).</summary>
    /// <param name="selected">The target's lines. This method closes the stream, unless it returns it.</param>
    /// <param name="whole">Reads the backup that they are from.</param>
    /// <param name="stop">Stops the work.</param>
    /// <exception cref="AdminException">The backup does not show how a transaction has ended.</exception>
    public async Task<Stream> SettleAsync(Stream selected, FileReading whole, CancellationToken stop)
    {
        var (settlement, result) = (new FileSettlement(_reader), default(Stream));
        try
        {
            await FileSettlement.ReadingOf(selected)(
                lines => settlement.ScanAsync(lines, stays: static _ => Task.FromResult(false), stop));
            await settlement.DecideAsync(whole, stop);
            if (settlement.Doubts is { } doubts)
            {
                throw AdminException.Refuse(
                    $"{doubts} The undo could lose a committed transaction. Use a backup of another restore point, " +
                    "or 'caspaxos import --overwrite --accept-loss' with the key as --prefix.");
            }

            using var reader = new ExportReader(selected);
            return result = !settlement.ChangesLines ? selected
                : await new ExportContent(reader.Header, settlement.Amend(reader.ReadAll()))
                    .SpoolAsync(new(TimeProvider.System), stop);
        }
        finally
        {
            await (result == selected ? ValueTask.CompletedTask : selected.DisposeAsync());
        }
    }

    /// <summary>Waits until no other grain needs the commit records that a plan would replace (rule U2).</summary>
    /// <exception cref="AdminException">One is still needed.</exception>
    public async Task AwaitConfirmationsAsync(UndoPlan plan, CancellationToken stop)
    {
        Present.Replaced =
            plan.Changes.Where(static one => one.Action != UndoAction.Keep).Select(static one => one.Key).ToHashSet();
        if (Present.Replaced.Any(FoundState.MayBeAt) && await Present.FindUnconfirmedAsync(
            plan.ListAsync(stop).Where(one => Present.Replaced.Contains(one.Key.Text)), stop) is { } unconfirmed)
        {
            throw AdminException.Refuse(unconfirmed.Refusal);
        }
    }
}
