using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Sqlite.Storage;

/// <summary>Work for the writer of a store.</summary>
internal abstract class StoreJob
{
    /// <summary>The requests that it decides; none for other work.</summary>
    public virtual IReadOnlyList<AcceptorCall> Batch => [];

    /// <summary>The registers whose rows it reads.</summary>
    public virtual IEnumerable<RegisterKey> Keys => Batch.Select(static call => call.Key);

    /// <summary>True while it must stay in the queue, because its rows are being fetched.</summary>
    public bool IsHeld { get; set; }

    /// <summary>The size of the values that it brings.</summary>
    public long Bytes { get; protected init; }

    /// <summary>True for a batch of prepares, which usually writes nothing.</summary>
    public bool OnlyPromises { get; protected init; }

    public abstract void Run(StoreTransaction transaction);

    /// <summary>Gives the result to the caller. All that the job has written or seen must be durable.</summary>
    public abstract void Complete();

    /// <summary>Runs after the commit, and before the next transaction. All changes wait while it blocks.</summary>
    public virtual void Follow(StoreTransaction transaction)
    {
    }

    /// <summary>Has no effect if the job is complete.</summary>
    public abstract void Fail(StoreException reason);
}

/// <summary>A job with a result.</summary>
internal abstract class StoreJob<T> : StoreJob
{
    private readonly TaskCompletionSource<T> _end = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private T _result = default!;

    public Task<T> Task => _end.Task;

    public override void Run(StoreTransaction transaction) => _result = Work(transaction);

    public override void Complete() => _end.TrySetResult(_result);

    public override void Fail(StoreException reason) => _end.TrySetException(reason);

    protected abstract T Work(StoreTransaction transaction);
}

/// <summary>Runs an action that may write to any table.</summary>
internal sealed class ActionJob<T>(Func<StoreTransaction, T> work) : StoreJob<T>
{
    protected override T Work(StoreTransaction transaction)
    {
        transaction.BeginWriting();
        return work(transaction);
    }
}

/// <summary>Decides the prepares, accepts or erasures of a batch.</summary>
internal sealed class BatchJob : StoreJob<AcceptorReply[]>
{
    public BatchJob(IReadOnlyList<AcceptorCall> batch)
    {
        (Batch, OnlyPromises) = (batch, true);
        for (var i = 0; i < batch.Count; i++)
        {
            OnlyPromises &= batch[i].Request is AcceptorRequest.Prepare;
            Bytes += batch[i].Request is AcceptorRequest.Accept accept ? accept.Value.Length : 0;
        }
    }

    public override IReadOnlyList<AcceptorCall> Batch { get; }

    /// <inheritdoc cref="SqliteAcceptorOptions.WritesPromises"/>
    public bool WritesPromises { get; init; }

    /// <summary>True if the replies depend on a change of rows, floors or the ceiling in the same commit.</summary>
    public bool HasChanged { get; private set; }

    protected override AcceptorReply[] Work(StoreTransaction transaction)
    {
        var (replies, now) = (new AcceptorReply[Batch.Count], TimeProvider.System.GetUtcNow());
        for (var i = 0; i < replies.Length; i++)
        {
            var (key, request) = Batch[i];
            replies[i] = Acceptor.FindImplausible(request, now) is { } implausible
                ? new AcceptorReply.Denied(implausible)
                : transaction.Decide(key, request, WritesPromises ? long.MinValue : Ballot.CounterAt(now));
        }

        HasChanged = transaction.HasChanges;
        return replies;
    }
}
