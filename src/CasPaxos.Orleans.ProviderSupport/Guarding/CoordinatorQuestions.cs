using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Guarding;

/// <summary>
/// T12: asks the coordinators of one state's prepared transactions after the death of a silo. Orleans would wait for
/// its next <c>Ping</c>. Apart from <see cref="OnDeath"/>, only the activation's scheduler uses it.
/// </summary>
/// <remarks>
/// A participant does not know its coordinator's silo, so the coordinator may be alive. Without the guard, that one
/// could answer "aborted", and then commit. So the question names no state that it knows, and only activates it.
/// </remarks>
/// <param name="grain">The activation.</param>
/// <param name="name">The state.</param>
/// <param name="isStored">True while the prepare record of a transaction is stored.</param>
internal sealed class CoordinatorQuestions(IGrainContext grain, string name, Func<Guid, bool> isStored) : IDeathListener
{
    /// <summary>Comes before the name of the coordinator's state. It is sent between silos.</summary>
    private const string Mark = "caspaxos-early-question:";

    private readonly List<(Guid Id, DateTime Time, ParticipantId Coordinator)> _prepared = [];
    private volatile bool _waits;

    /// <summary>Returns the state for which a <c>Ping</c> is such a question; null if it is one of Orleans.</summary>
    public static string? FindState(string asked) =>
        asked.StartsWith(Mark, StringComparison.Ordinal) ? asked[Mark.Length..] : null;

    /// <summary>Call it after each read and write, with the prepare records that this has found or added.</summary>
    public void Note<T>(IEnumerable<PendingTransactionState<T>> records)
        where T : class, new()
    {
        foreach (var record in records)
        {
            if (record.TransactionManager.Reference is not null)
            {
                _prepared.Add((Guid.Parse(record.TransactionId), record.TimeStamp, record.TransactionManager));
            }
        }

        _prepared.RemoveAll(one => !isStored(one.Id));
        _waits = _prepared.Count > 0;
    }

    public void OnDeath()
    {
        if (_waits)
        {
            grain.Scheduler.QueueAction(() => Detached.Start(AskAsync).Ignore());
        }
    }

    private Task AskAsync()
    {
        // The record of an aborted transaction can stay stored, and blocks nothing.
        var queue = QueueView.AllOf(grain).Find(one => one.Name == name);
        var self = new ParticipantId(name, grain.GrainReference, ParticipantId.Role.Resource);
        return Task.WhenAll(
            from one in _prepared.DistinctBy(static one => one.Id).ToList()
            where queue?.Commits(one.Id) == true
            select one.Coordinator.Reference.AsReference<ITransactionManagerExtension>()
                .Ping(Mark + one.Coordinator.Name, one.Id, one.Time, self, CancellationToken.None));
    }
}
