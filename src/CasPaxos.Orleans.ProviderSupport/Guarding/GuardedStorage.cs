using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Guarding;

/// <summary>What the calls of the protocol need of a <see cref="GuardedStorage{T}"/>.</summary>
internal interface IGuardedState
{
    TransactionLedger Ledger { get; }

    /// <summary>
    /// True for an <c>ITransactionCommitter</c>, which acts on the outside before it stores its decision.
    /// </summary>
    bool IsCommitter { get; }

    /// <summary>Completes when the ledger is no longer recovering.</summary>
    Task Recovered { get; }

    /// <summary>
    /// Stores the same record again. That proves that this activation has the latest one, and fails the next write of
    /// every other activation.
    /// </summary>
    Task RewriteAsync();
}

/// <summary>
/// The storage of one transactional state in one activation. If its first read shows that the state is in another
/// provider, it only passes the calls on. Only the activation's scheduler uses it.
/// </summary>
#pragma warning disable CA1001 // Nobody asks the semaphore for a wait handle, so it needs no disposal.
internal sealed class GuardedStorage<T>(
    ITransactionalStateStorage<T> inner, string? storageName, string name, IGrainContext grain, GuardedGrains silo)
    : ITransactionalStateStorage<T>, IGuardedState
#pragma warning restore CA1001
    where T : class, new()
{
    private readonly SemaphoreSlim _turn = new(1);
    private TransactionalStateMetaData _metadata = new();
    private TaskCompletionSource? _recovery;
    private Exception? _failure;
    private GuardedWatch? _watch;
    private CoordinatorQuestions? _questions;
    private bool? _isGuarded;

    /// <summary>The ETag of the stored record. A rewrite changes it behind Orleans' back.</summary>
    private string? _storedETag;

    private string? _orleansETag;

    public TransactionLedger Ledger { get; } = new();

    public bool IsCommitter => typeof(T).DeclaringType == typeof(TransactionCommitter<>);

    public Task Recovered => Ledger.IsRecovering
        ? (_recovery ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task
        : Task.CompletedTask;

    public Task<TransactionalStorageLoadResponse<T>> Load() => _isGuarded == false ? inner.Load() : ReadAsync();

    public Task<string> Store(
        string? expectedETag,
        TransactionalStateMetaData metadata,
        List<PendingTransactionState<T>>? statesToPrepare,
        long? commitUpTo,
        long? abortAfter) => _isGuarded == false
            ? inner.Store(expectedETag, metadata, statesToPrepare, commitUpTo, abortAfter)
            : WriteAsync(new(expectedETag, Copy(metadata), statesToPrepare, commitUpTo, abortAfter));

    public Task RewriteAsync() => WriteAsync(batch: null);

    /// <summary>Orleans changes its object while it is written, and before it knows whether that succeeds.</summary>
    private static TransactionalStateMetaData Copy(TransactionalStateMetaData metadata) =>
        new() { TimeStamp = metadata.TimeStamp, CommitRecords = new(metadata.CommitRecords) };

    private static PrepareRecord RecordOf(PendingTransactionState<T> state) => new(
        state.SequenceId, Guid.Parse(state.TransactionId), state.TimeStamp, state.TransactionManager.Reference is null);

    private async Task<TransactionalStorageLoadResponse<T>> ReadAsync()
    {
        await _turn.WaitAsync();
        try
        {
            if (Ledger.HasEnded)
            {
                throw Refusal();
            }

            Ledger.BeginRead();
            var found = await (_isGuarded is null ? ReadFirstAsync() : inner.Load());
            return _isGuarded == true ? Accept(found) : found;
        }
        catch (Exception failure) when (!Ledger.HasEnded)
        {
            Ledger.FailRead();
            Fail(failure);
            throw;
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<TransactionalStorageLoadResponse<T>> ReadFirstAsync()
    {
        var probe = StorageProbe.Begin();
        var found = await inner.Load();
        _isGuarded = silo.IsGuarded(storageName, probe);
        if (_isGuarded == true)
        {
            var calls = GuardedCalls.Of(grain, silo);
            calls.Add(name, this);
            _watch = new(grain, name, calls.Overdue);
            _questions = new(grain, name, Ledger.IsPrepared);
            silo.Deaths.Add(grain, _questions);
        }

        return found;
    }

    private TransactionalStorageLoadResponse<T> Accept(TransactionalStorageLoadResponse<T> found)
    {
        var live = TransactionLedger.WithoutAborted(
            found.PendingStates.Where(state => state.SequenceId > found.CommittedSequenceId)
                .OrderBy(static state => state.SequenceId),
            static state => state.TimeStamp);
        (_storedETag, _orleansETag, _metadata) = (found.ETag, found.ETag, Copy(found.Metadata));
        Ledger.EndRead(
            live.Select(RecordOf).Where(static one => !one.IsOwn), _metadata.TimeStamp, _metadata.CommitRecords.Keys);
        NoteProgress(live);
        return new(found.ETag, found.CommittedState, found.CommittedSequenceId, found.Metadata, live);
    }

    /// <param name="batch">Null for a rewrite.</param>
    private async Task<string> WriteAsync(Batch? batch)
    {
        var added = batch?.Prepared?.ConvertAll(RecordOf) ?? [];
        Ledger.BeginWrite(added);
        await _turn.WaitAsync();
        try
        {
            if (!Ledger.MayWrite || (batch is not null && batch.ETag != _orleansETag))
            {
                throw Refusal();
            }

            var metadata = batch?.Metadata ?? _metadata;
            var etag = await inner.Store(
                _storedETag, metadata, batch?.Prepared ?? [], batch?.CommitUpTo, batch?.AbortAfter);
            (_storedETag, _orleansETag, _metadata) = (etag, batch is null ? _orleansETag : etag, metadata);
            Ledger.EndWrite(
                added, batch?.CommitUpTo, batch?.AbortAfter, metadata.TimeStamp, metadata.CommitRecords.Keys);
            NoteProgress(batch?.Prepared ?? []);
            return etag;
        }
        catch (Exception failure) when (Ledger.MayWrite)
        {
            Ledger.FailWrite(isRewrite: batch is null);
            Fail(failure);
            throw;
        }
        finally
        {
            _turn.Release();
        }
    }

    private void NoteProgress(List<PendingTransactionState<T>> records)
    {
        _questions!.Note(records);
        _watch!.Note(Ledger.Oldest);
        if (_recovery is { } waiting && !Ledger.IsRecovering)
        {
            _recovery = null;
            waiting.SetResult();
        }
    }

    private void Fail(Exception failure)
    {
        _failure = failure;
        if (Ledger.HasEnded)
        {
            grain.Deactivate(new(
                DeactivationReasonCode.ApplicationError,
                $"The transactional state '{name}' may be outdated. {failure.Message}"));
        }
    }

    private OrleansException Refusal() => new(
        $"The transactional state '{name}' of grain {grain.GrainId} may be outdated, and must be read again. Repeat " +
        $"the call. {_failure?.Message}");

    private sealed record Batch(
        string? ETag,
        TransactionalStateMetaData Metadata,
        List<PendingTransactionState<T>>? Prepared,
        long? CommitUpTo,
        long? AbortAfter);
}
