using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Registers.Slots.Marks;

namespace CasPaxos.Orleans.Slots;

/// <summary>
/// Runs the rules of <see cref="MarkKeeper"/> for a slot in ADO.NET grain storage. Batches share checks and marks.
/// </summary>
/// <remarks>
/// Orleans' provider reconnects silently, so no connection can be admitted as on a native slot. Instead, a process asks
/// the other slots for their marks of this one before it answers, and again each second while it does.
/// </remarks>
internal sealed class GrainStorageOpening : IDisposable
{
    /// <summary>How long the answers of the other slots count. Another silo may use the store in between.</summary>
    private static readonly TimeSpan Validity = TimeSpan.FromSeconds(1);

    private readonly GrainStorageSlotRecords _storage;
    private readonly SlotServers _servers;
    private readonly TimeSpan _timeout;
    private readonly SlotMarks _carrier;
    private readonly Lock _gate = new();
#pragma warning disable CA2213 // Needs no disposal, because its wait handle is never used.
    private readonly SemaphoreSlim _turn = new(1);
#pragma warning restore CA2213
    private volatile Admitted? _admitted;
    private volatile string? _waitAfterMove;
    private Task<MarkClearance>? _check;
    private long _written;
    private long _marked;

    /// <param name="storage">The records of the slot.</param>
    /// <param name="database">The database that has them.</param>
    /// <param name="servers">Has the other slots.</param>
    /// <param name="timeout">Longest wait for one step.</param>
    public GrainStorageOpening(
        GrainStorageSlotRecords storage, IStorageDatabase database, SlotServers servers, TimeSpan timeout)
    {
        (_storage, _servers, _timeout) = (storage, servers, timeout);
        Marks = new MarkKeeper(
            storage.Incarnation,
            ownOpening: Surroundings.NewGuid(),
            new GrainStorageMarks(storage, database),
            new WitnessCalls(storage.Incarnation, servers, timeout),
            StartStep);
        _carrier = new SlotMarks(
            storage.Incarnation, () => servers.FindWitnesses(storage.Incarnation), UseStoreAsync, timeout);
    }

    public MarkKeeper Marks { get; }

    /// <summary>Checks the database before a batch begins.</summary>
    /// <param name="cancellationToken">Stops waiting. The check has a timeout of its own.</param>
    /// <exception cref="AcceptorUnavailableException">The slot must not serve; the message says why.</exception>
    public async Task<MarkClearance> AdmitAsync(CancellationToken cancellationToken)
    {
        if (_admitted is { } last && last.Age < Validity)
        {
            if (last.Age > Validity / 2)
            {
                StartCheck().Ignore(); // Early, so that the batches of a busy slot do not wait.
            }

            return last.Clearance;
        }

        try
        {
            var clearance = await StartCheck().WaitAsync(cancellationToken);
            return clearance.Wait is { } wait ? throw _storage.Refusal(wait) : clearance;
        }
        catch (OperationCanceledException failure)
        {
            throw new AcceptorUnavailableException(
                $"{_storage.Place} was not checked in time.", mayHaveTakenEffect: false, failure);
        }
    }

    /// <summary>Checks the database for a status. That too few other slots answer is no fault of this one.</summary>
    /// <exception cref="AcceptorUnavailableException">The slot must not serve; the message says why.</exception>
    public async Task ExamineAsync(CancellationToken deadline)
    {
        // Other slots that hang must not make this one look silent.
        Task check = StartCheck();
        await check.WaitAsync(_timeout / 2, Surroundings.Clock, deadline).ConfigureAwait(Surroundings.AnyOutcome);
        check.Ignore();
        await Marks.ReadAsync(deadline);
        if (_waitAfterMove is { } wait)
        {
            throw _storage.Refusal(wait);
        }
    }

    /// <summary>Checks, before a batch is answered, that the database is the one that it began with.</summary>
    /// <param name="began">What admitted the batch.</param>
    /// <param name="promises">True if an answer says that something is stored.</param>
    /// <param name="deadline">Ends the wait.</param>
    /// <exception cref="AcceptorUnavailableException">The answers must be withheld.</exception>
    public async Task ConfirmAsync(MarkClearance began, bool promises, CancellationToken deadline)
    {
        try
        {
            if (promises)
            {
                await MarkAsync(began, deadline);
            }

            await Marks.ConfirmAsync(began, deadline);
        }
        catch (AcceptorUnavailableException failure)
        {
            _admitted = null;
            throw new AcceptorUnavailableException(failure.Message, promises, failure);
        }
    }

    public void Dispose() => _carrier.Dispose();

    private CancellationTokenSource StartStep() => RunningTime.Limit(_timeout);

    /// <summary>Lets other slots store a mark that follows all writes so far. Batches that wait share one.</summary>
    private async Task MarkAsync(MarkClearance clearance, CancellationToken deadline)
    {
        var own = Interlocked.Increment(ref _written);
        try
        {
            await Surroundings.EnterAsync(_turn, deadline);
        }
        catch (OperationCanceledException)
        {
            throw _storage.Refusal("its mark was not raised in time.");
        }

        try
        {
            if (_marked < own)
            {
                var covered = Interlocked.Read(ref _written);
                await Marks.MarkAsync(clearance, deadline);
                _marked = covered;
            }
        }
        finally
        {
            _turn.Release();
            _carrier.Written(); // Also after a failure, because a read may return what the batch has stored.
        }
    }

    private Task<MarkClearance> StartCheck()
    {
        lock (_gate)
        {
            if (_check is null or { IsCompleted: true })
            {
                _check = Detached.Run(RenewAsync);
            }

            return _check;
        }
    }

    private async Task<MarkClearance> RenewAsync()
    {
        // The members of this configuration are the witnesses that this process has opened.
        var newest = _servers.Configuration;
        var clearance = await Marks.CheckAsync(newest?.TeamOf(newest.FindSlot(_storage.Incarnation) ?? -1));
        _admitted = clearance.Wait is null ? new Admitted(clearance) : null;
        _waitAfterMove = clearance.IsMoved ? clearance.Wait : null;
        return clearance;
    }

    private async Task UseStoreAsync(Func<IMarkedStore, Task> use)
    {
        var clearance = await AdmitAsync(CancellationToken.None);
        using var deadline = StartStep();
        await use(new MarkedStore(Marks, clearance, deadline.Token));
    }

    private sealed record Admitted(MarkClearance Clearance)
    {
        private readonly long _made = Surroundings.Clock.GetTimestamp();

        public TimeSpan Age => Surroundings.Clock.GetElapsedTime(_made);
    }

    /// <summary>The store for <see cref="SlotMarks"/>, which tells the slots that were away.</summary>
    private sealed class MarkedStore(MarkKeeper marks, MarkClearance clearance, CancellationToken deadline)
        : IMarkedStore
    {
        private Revision<StoredMarks>? _read;

        public async Task<StoreOpening> ReadAsync()
        {
            _read = await marks.ReadAsync(deadline);
            return new StoreOpening(Serves: true, PutBack: null, _read.Value.Marks);
        }

        // Each process admits the store for itself.
        public Task ServeAsync() => Task.CompletedTask;

        public Task EndServiceAsync(string reason) => MarkKeeper.EndServiceAsync(_read!, deadline);

        public Task<OpeningMark> RaiseAsync() => marks.RaiseAsync(clearance, deadline);
    }
}
