using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Cuts;

/// <summary>A slot as the coordinator of a cut sees it. Its calls record their failures, and do not throw.</summary>
internal sealed class CutSlot
{
    private readonly ISnapshotStore? _store;
    private readonly TimeProvider _time;
    private volatile Exception? _failure;

    public CutSlot(RegisterClient registers, Configuration configuration, int slot)
    {
        var acceptor = registers.Configurations.Stripes[0].Find(configuration, slot)?.Acceptor;
        (Slot, _store, _time) = (slot, (acceptor as ISnapshotSource)?.Snapshots, registers.Time);
        var address = configuration.Members[slot].Address;
        _failure = _store is not null ? null
            : address is null || address.StartsWith(ISlotStore.GrainStorage, StringComparison.Ordinal)
                ? new CutException(CutProblem.Unsupported, $"Replica {slot} is in a store that takes no snapshots.")
                : new CutException(
                    CutProblem.TooFewStores, $"Replica {slot} ({address}) cannot be reached from this process.");
    }

    public int Slot { get; }

    /// <summary>Null if the store is no node.</summary>
    public INodeSnapshots? Node => _store as INodeSnapshots;

    /// <summary>Null if the store is no database that can have a change log.</summary>
    public ChangeLog? Log => (_store as DatabaseSnapshots)?.Log;

    /// <summary>The journal of a node, or the change log of a database, which may be off.</summary>
    public IJournal? Journal => (_store as IJournaledSnapshots)?.Changes;

    /// <summary>The id of the store's snapshot.</summary>
    public Guid Snapshot { get; set; }

    /// <summary>Why the latest call has failed; null if it has not.</summary>
    public Exception? Failure => _failure;

    /// <summary>True if the store has said that it no longer has the snapshot.</summary>
    public bool IsGone { get; private set; }

    public static SlotSet SetOf(IEnumerable<CutSlot> slots) =>
        slots.Aggregate(default(SlotSet), static (set, slot) => set.With(slot.Slot));

    /// <summary>Joins the failures of slots, for a message.</summary>
    public static string Explain(IEnumerable<CutSlot> slots) => string.Join(' ', slots
        .Where(static slot => slot.Failure is not null)
        .Select(static slot => $"{slot.Failure!.Message.TrimEnd('.')}."));

    /// <returns>False if the call has failed.</returns>
    public async Task<bool> TryAsync(
        Func<ISnapshotStore, CancellationToken, Task> call, TimeSpan patience, CancellationToken cancellationToken)
    {
        if (_store is null)
        {
            return false;
        }

        using var deadline = new CancellationTokenSource(patience, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            await call(_store, either.Token);
            _failure = IsGone ? _failure : null;
            return true;
        }
        catch (OperationCanceledException late)
        {
            _failure = new TimeoutException($"Replica {Slot} did not answer within {patience.TotalSeconds} s.", late);
        }
        catch (Exception failure) when (
            failure is AcceptorUnavailableException or CutException or ObjectDisposedException)
        {
            _failure = failure;
        }

        return false;
    }

    /// <summary>Ends the hold, or asks the store to keep the snapshot for longer.</summary>
    /// <returns>True if the store has confirmed that it keeps the snapshot.</returns>
    public async Task<bool> ReleaseAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        var before = _failure; // A read that has failed knows more about the reason.
        var isAnswered = await TryAsync(
            async (store, token) => IsGone |= !await store.ReleaseAsync(Snapshot, token), patience, cancellationToken);
        _failure = !isAnswered ? _failure
            : IsGone ? before ?? new CutException(CutProblem.Expired, $"Replica {Slot} no longer has its snapshot.")
            : before;
        return isAnswered && !IsGone;
    }

    /// <summary>Returns false if the store has not answered in time. That is not recorded as a failure.</summary>
    public async Task<bool> PingAsync(TimeSpan timeout)
    {
        using var deadline = new CancellationTokenSource(timeout, _time);
        var ping = DropNothingAsync();
        await ping.ConfigureAwait(Surroundings.AnyOutcome);
        return ping.IsCompletedSuccessfully;

        async Task DropNothingAsync() => await _store!.DropAsync(Surroundings.NewGuid(), deadline.Token);
    }

    /// <summary>A store that does not get this ends the snapshot later by itself.</summary>
    public Task DropAsync() =>
        TryAsync((store, token) => store.DropAsync(Snapshot, token), TimeSpan.FromSeconds(2), CancellationToken.None);
}
