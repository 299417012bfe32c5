using System.Collections;
using Orleans.Transactions.Abstractions;
using static CasPaxos.Orleans.Guarding.DrainInternals;

namespace CasPaxos.Orleans.Guarding;

/// <summary>The transactions that Orleans has at one state. Only the activation's scheduler uses it.</summary>
internal sealed class QueueView(string name, object queue)
{
    private static readonly Type? Managers = Type.GetType(Registry)?.MakeGenericType(typeof(ITransactionManager));

    private readonly object _lock = Read(queue, "RWLock")!;

    public string Name => name;

    /// <summary>True if a transaction has been asked to commit here, and has not ended.</summary>
    private bool IsCommitting => Read(Read(queue, "commitQueue")!, "Count") is > 0;

    /// <summary>True if a transaction commits, has the lock, or waits for it.</summary>
    public bool IsBusy =>
        IsCommitting || (Holders is { } holders && (holders.Count > 0 || Read(holders, "Next") is not null));

    private IDictionary? Holders => (IDictionary?)Read(_lock, "currentGroup");

    /// <summary>Leaves out a state whose manager the application has replaced.</summary>
    public static List<QueueView> AllOf(IGrainContext grain) =>
        Missing is [] && grain.GetComponent(Managers!) is Dictionary<string, Func<ITransactionManager>> managers
            ? [.. from manager in managers
                  let found = Read(manager.Value(), "queue")
                  where found is not null && Read(found, "RWLock") is not null
                  select new QueueView(manager.Key, found)]
            : [];

    public bool Commits(Guid transaction) => Read(Read(queue, "commitQueue")!, "Elements") is IEnumerable records
        && records.Cast<object>().Any(record => transaction.Equals(Read(record, "TransactionId")));

    public bool IsLockedBy(Guid transaction) => Holders?.Contains(transaction) == true;

    /// <summary>Fails the calls that wait for the lock, as Orleans does after a failed write.</summary>
    public void AbortWaiters() => Call(_lock, "AbortQueuedTransactions");
}
