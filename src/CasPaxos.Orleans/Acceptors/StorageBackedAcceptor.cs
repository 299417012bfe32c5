using CasPaxos.Acceptors;
using CasPaxos.Orleans.Slots;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Registers.Slots.Marks;
using Microsoft.Extensions.Logging;
using Orleans.Storage;

namespace CasPaxos.Orleans.Acceptors;

/// <summary>
/// An acceptor over any Orleans grain storage. It reads the record of a register, applies the acceptor rule, and writes
/// the whole record. The write fails if somebody else has written since. The acceptor answers only after the write, and
/// remembers nothing about registers, so two acceptors over one store do no harm (rules 2 to 4). An answer that changes
/// nothing depends on the read alone. If the storage does not guarantee that a read sees the latest write, the record
/// is therefore written back unchanged: this write fails if the read was stale (rule 13).
/// </summary>
/// <remarks>
/// Differences from a PostgreSQL slot: a record is never deleted, because a deletion and a floor for the whole slot
/// cannot be written in one step. An erased register remains as a small record without a row, and keeps its own floors.
/// This is rules 16 and 19 for each register separately. A grain storage cannot list its records, so these registers
/// cannot be listed, and the background sweep that erases tombstones does not find them. Only a change of the members
/// can list an ADO.NET storage.
/// </remarks>
internal sealed partial class StorageBackedAcceptor(
    GrainStorageSlotRecords storage,
    GrainStorageSlotVerifier guard,
    GrainStorageOpening? opening,
    GrainStorageListing? listing,
    TimeSpan timeout,
    ILogger logger) : IAcceptor, IListsForChanges, IDisposable
{
    /// <summary>How often a call is attempted if other writers are faster each time.</summary>
    public const int TriesMax = 6;

    public bool ListsForChanges => listing is not null;

    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(batch);
        var (slot, clearance) = await AdmitAsync(cancellationToken);
        using var deadline = Deadline(cancellationToken);
        var replies = new AcceptorReply[batch.Count];
        foreach (var (place, call) in batch.Index())
        {
            if (Acceptor.FindImplausible(call.Request, TimeProvider.System.GetUtcNow()) is { } implausible)
            {
                replies[place] = new AcceptorReply.Denied(implausible);
            }
        }

        var troubles = await Task.WhenAll(batch.Index()
            .Where(call => replies[call.Index] is null)
            .GroupBy(call => call.Item.Key)
            .Select(calls => AnswerAsync(calls.Key, [.. calls], replies, slot.State, deadline.Token)));

        // If every register failed, the store is down. An exception tells the queue to leave it alone for a while.
        if (troubles.Length > 0 && Array.TrueForAll(troubles, trouble => trouble is not null))
        {
            throw new AcceptorUnavailableException(
                troubles[0]!.Message,
                replies.Any(reply => reply is AcceptorReply.Failed { MayHaveTakenEffect: true }),
                troubles[0]);
        }

        // The identity is checked after the records were read. If the store was wiped or replaced before, they prove
        // nothing.
        await ConfirmAsync(
            slot, clearance, batch.Any(call => call.Request is not AcceptorRequest.Read), cancellationToken);
        return replies;
    }

    public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        if (listing is null || request is not { IsOfChange: true, Prefix: "", Through: null, WithValues: false })
        {
            throw new AcceptorUnavailableException(
                $"{storage.Place} cannot list its registers: a grain storage finds records by their ids only.",
                mayHaveTakenEffect: false);
        }

        var (slot, clearance) = await AdmitAsync(cancellationToken);
        await ConfirmAsync(slot, clearance, promises: false, cancellationToken);
        return slot.State.Configuration?.Epoch is var epoch && epoch == request.Epoch
            ? await listing.ScanAsync(request, cancellationToken)
            : throw new AcceptorUnavailableException(
                $"{storage.Place}: the configuration epoch is {epoch ?? 0}, not {request.Epoch}.",
                mayHaveTakenEffect: false);
    }

    public async Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(configuration);

        // Marks are not checked: a stale process learns the members from this call, and a store that has lost writes
        // must learn that it has left.
        using var deadline = Deadline(cancellationToken);
        return await guard.ConfigureAsync(configuration, deadline.Token);
    }

    /// <summary>Reports the state of the storage, for tools and health checks.</summary>
    public async Task<SlotStatus> StatusAsync(CancellationToken cancellationToken)
    {
        using var deadline = Deadline(cancellationToken);
        try
        {
            var stored = (await guard.ExamineAsync(deadline.Token)).State.Configuration;
            await (opening?.ExamineAsync(deadline.Token) ?? Task.CompletedTask);
            return new SlotStatus(Problem: null, stored?.Epoch);
        }
        catch (AcceptorUnavailableException failure)
        {
            return new SlotStatus(failure.Message);
        }
    }

    public void Dispose()
    {
        opening?.Dispose();
        listing?.Dispose();
    }

    private async Task<(AdmittedSlot, MarkClearance?)> AdmitAsync(CancellationToken cancellationToken)
    {
        using var deadline = Deadline(cancellationToken);
        var slot = await guard.AdmitAsync(deadline.Token);
        return (slot, opening is null ? null : await opening.AdmitAsync(cancellationToken));
    }

    private async Task ConfirmAsync(
        AdmittedSlot slot, MarkClearance? clearance, bool promises, CancellationToken cancellationToken)
    {
        using var deadline = Deadline(cancellationToken);
        await guard.ConfirmAsync(slot, deadline.Token);
        await (opening?.ConfirmAsync(clearance!, promises, deadline.Token) ?? Task.CompletedTask);
    }

    private CancellationTokenSource Deadline(CancellationToken cancellationToken) =>
        RunningTime.Limit(timeout, cancellationToken);

    /// <summary>
    /// Answers the calls of one register in order, with one read and one write. If each call took its own, the slot
    /// could fall far behind the others under load, and operations would wait for it as soon as another slot is down.
    /// </summary>
    /// <returns>The failure of the storage; null if it did not fail.</returns>
    private async Task<AcceptorUnavailableException?> AnswerAsync(
        RegisterKey key,
        (int Place, AcceptorCall Call)[] calls,
        AcceptorReply[] replies,
        StoreState slot,
        CancellationToken deadline)
    {
        var wrote = false; // True if a write with a change may have taken effect.
        try
        {
            for (var tries = 0; tries < TriesMax; tries++)
            {
                var record = await storage.ReadAsync(key, deadline);
                if (record.IsThere && record.State.FindProblem(key) is { } problem)
                {
                    LogUnfit(storage.Place, problem);
                    Fail($"{storage.Place} refuses a register: {problem}.");
                    return null;
                }

                var state = record.State.ToState(slot);
                var changed = false;
                foreach (var (place, call) in calls)
                {
                    (replies[place], var persist) = Acceptor.Decide(state, call.Request);
                    state = persist ?? state;
                    changed |= persist is not null;
                }

                if (!changed && guard.ReadsAreCurrent && !record.IsConverted)
                {
                    return null;
                }

                record.State = AcceptorRecord.From(key, state);
                try
                {
                    await storage.WriteAsync(key, record, deadline);
                    return null;
                }
                catch (InconsistentStateException)
                {
                    // Another writer was faster, so the record that was read is out of date. Read it again.
                    wrote |= changed;
                }
            }

            Fail($"{storage.Place}: {TriesMax} times other writers were faster, or the read was stale.");
            return null;
        }
        catch (AcceptorUnavailableException failure)
        {
            wrote |= failure.MayHaveTakenEffect;
            Fail(failure.Message);
            return failure;
        }

        void Fail(string reason)
        {
            foreach (var (place, _) in calls)
            {
                replies[place] = new AcceptorReply.Failed(wrote, reason);
            }
        }
    }

    [LoggerMessage(2010, LogLevel.Error, "{Place} holds a record that must not be used: {Problem}.")]
    private partial void LogUnfit(string place, string problem);
}
