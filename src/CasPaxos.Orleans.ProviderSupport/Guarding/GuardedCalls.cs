using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Guarding;

/// <summary>
/// Takes the calls of Orleans' commit protocol for one activation with guarded states, and passes them on to Orleans'
/// own extensions. Unlike a call filter, it costs other calls nothing. Only the activation's scheduler uses it.
/// </summary>
/// <param name="grain">The activation.</param>
/// <param name="overdue">T7: ends all waits. A deactivating grain stays until its running calls have ended.</param>
internal sealed class GuardedCalls(IGrainContext grain, Task overdue)
    : ITransactionalResourceExtension, ITransactionManagerExtension
{
    /// <summary>No lock has these counts. So Orleans releases the transaction's lock, and aborts it.</summary>
    private static readonly AccessCounter Impossible = new() { Reads = -1, Writes = -1 };

    private readonly Dictionary<string, IGuardedState> _states = new(1, StringComparer.Ordinal);

    internal Task Overdue => overdue;

    // These are made at their first use, because they need what Orleans registers for each state.
    private ITransactionalResourceExtension Resource => field ??= Extension<ITransactionalResourceExtension>();

    private ITransactionManagerExtension Manager => field ??= Extension<ITransactionManagerExtension>();

    internal static GuardedCalls Of(IGrainContext grain, GuardedGrains silo)
    {
        if (grain.GetComponent<ITransactionManagerExtension>() is not GuardedCalls calls)
        {
            var drain = new GuardedDrain(grain);
            silo.Add(grain, drain);
            calls = new(grain, drain.Overdue);
            grain.SetComponent<ITransactionManagerExtension>(calls);
            grain.SetComponent<ITransactionalResourceExtension>(calls);
        }

        return calls;
    }

    internal void Add(string name, IGuardedState state) => _states[name] = state;

    public Task<TransactionalStatus> CommitReadOnly(string name, Guid id, AccessCounter count, DateTime time) =>
        CommitReadOnly(name, id, count, time, CancellationToken.None);

    public async Task<TransactionalStatus> CommitReadOnly(
        string name, Guid id, AccessCounter count, DateTime time, CancellationToken stop)
    {
        var status = Resource.CommitReadOnly(name, id, count, time, stop);

        // An exception would put the transaction in doubt, although it has changed nothing.
        return await EndsInTimeAsync(status) ? await status : TransactionalStatus.ParticipantResponseTimeout;
    }

    public Task Abort(string name, Guid id) => Abort(name, id, CancellationToken.None);

    public Task Abort(string name, Guid id, CancellationToken stop) => LimitAsync(Resource.Abort(name, id, stop));

    public Task Cancel(string name, Guid id, DateTime time, TransactionalStatus status) =>
        Cancel(name, id, time, status, CancellationToken.None);

    public Task Cancel(string name, Guid id, DateTime time, TransactionalStatus status, CancellationToken stop) =>
        _states.TryGetValue(name, out var state) && !state.Ledger.MayCancel(id)
            ? Task.CompletedTask
            : LimitAsync(Resource.Cancel(name, id, time, status, stop));

    public Task Confirm(string name, Guid id, DateTime time) => Confirm(name, id, time, CancellationToken.None);

    public Task Confirm(string name, Guid id, DateTime time, CancellationToken stop) =>
        _states.TryGetValue(name, out var state)
            ? LimitAsync(ConfirmAsync(state, name, id, time).WaitAsync(stop))
            : Resource.Confirm(name, id, time, stop);

    public Task Prepare(string name, Guid id, AccessCounter count, DateTime time, ParticipantId coordinator) =>
        Prepare(name, id, count, time, coordinator, CancellationToken.None);

    public Task Prepare(
        string name, Guid id, AccessCounter count, DateTime time, ParticipantId coordinator, CancellationToken stop) =>
        overdue.IsCompleted ? Resource.Prepare(name, id, Impossible, time, coordinator, stop)
        : count.Writes > 0 && _states.TryGetValue(name, out var state) && state.Ledger.IsRecovering
            ? PrepareLaterAsync(state, count, later => Resource.Prepare(name, id, later, time, coordinator, stop))
            : Resource.Prepare(name, id, count, time, coordinator, stop);

    public Task<TransactionalStatus> PrepareAndCommit(
        string name, Guid id, AccessCounter count, DateTime time, List<ParticipantId> writers, int participants) =>
        PrepareAndCommit(name, id, count, time, writers, participants, CancellationToken.None);

    public Task<TransactionalStatus> PrepareAndCommit(
        string name,
        Guid id,
        AccessCounter count,
        DateTime time,
        List<ParticipantId> writers,
        int participants,
        CancellationToken stop)
    {
        if (!_states.TryGetValue(name, out var state))
        {
            return Manager.PrepareAndCommit(name, id, count, time, writers, participants, stop);
        }

        var claimed = !overdue.IsCompleted && state.Ledger.Claim(time, id) ? count : Impossible;
        return DecideAsync(
            state, name, id, time, Manager.PrepareAndCommit(name, id, claimed, time, writers, participants, stop));
    }

    public Task Prepared(string name, Guid id, DateTime time, ParticipantId voter, TransactionalStatus vote) =>
        Prepared(name, id, time, voter, vote, CancellationToken.None);

    public Task Prepared(
        string name, Guid id, DateTime time, ParticipantId voter, TransactionalStatus vote, CancellationToken stop) =>
        _states.TryGetValue(name, out var state) && !state.Ledger.Claim(time, id)
            ? Task.CompletedTask
            : LimitAsync(Manager.Prepared(name, id, time, voter, vote, stop));

    public Task Ping(string name, Guid id, DateTime time, ParticipantId asker) =>
        Ping(name, id, time, asker, CancellationToken.None);

    public Task Ping(string name, Guid id, DateTime time, ParticipantId asker, CancellationToken stop) =>
        CoordinatorQuestions.FindState(name) is { } asked ? AnswerEarlyAsync(asked, id, time, asker, stop)
        : !_states.TryGetValue(name, out var state) ? Manager.Ping(name, id, time, asker, stop)
        : state.Ledger.WillTell(id) ? Task.CompletedTask
        : LimitAsync(AnswerAsync(state, name, id, time, asker));

    /// <summary>T12: a transaction that still has its lock here has not lost its coordinator, and may go on.</summary>
    private Task AnswerEarlyAsync(string name, Guid id, DateTime time, ParticipantId asker, CancellationToken stop) =>
        _states.ContainsKey(name) && !QueueView.AllOf(grain).Exists(queue => queue.Name == name && queue.IsLockedBy(id))
            ? Ping(name, id, time, asker, stop)
            : Task.CompletedTask;

    private async Task ConfirmAsync(IGuardedState state, string name, Guid id, DateTime time)
    {
        state.Ledger.BeginConfirm(id);
        try
        {
            // Without a token, because the write goes on after a cancellation, and T8 must last as long.
            await Resource.Confirm(name, id, time, CancellationToken.None);
        }
        finally
        {
            state.Ledger.EndConfirm(id);
        }

        if (state.Ledger.JudgeConfirm(id, time) == Confirmation.Rewrite)
        {
            await state.RewriteAsync();
        }

        if (state.Ledger.JudgeConfirm(id, time) == Confirmation.Refuse)
        {
            throw new OrleansException(
                $"The state '{name}' of grain {grain.GrainId} has not stored the confirmation of transaction {id}.");
        }
    }

    /// <summary>T3: the transaction keeps its lock while it waits, so it waits no longer than a lock lasts.</summary>
    private async Task PrepareLaterAsync(IGuardedState state, AccessCounter count, Func<AccessCounter, Task> prepare)
    {
        await ((Task)Task.WhenAny(state.Recovered, overdue).WaitAsync(Options<TransactionalStateOptions>().LockTimeout))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        await prepare(state.Ledger.IsRecovering ? Impossible : count);
    }

    private async Task<TransactionalStatus> DecideAsync(
        IGuardedState state, string name, Guid id, DateTime time, Task<TransactionalStatus> decision)
    {
        state.Ledger.BeginCommit(id);
        try
        {
            if (await EndsInTimeAsync(decision))
            {
                return await decision;
            }

            // After a vote against it, Orleans tells the caller and the participants that it is aborted.
            if (state.Ledger.IsUndecided(time) && !state.IsCommitter)
            {
                var self = new ParticipantId(name, grain.GrainReference, ParticipantId.Role.Manager);
                Manager.Prepared(name, id, time, self, TransactionalStatus.CascadingAbort, CancellationToken.None)
                    .Ignore();
            }

            return await decision.WaitAsync(Options<SiloMessagingOptions>().ResponseTimeout);
        }
        finally
        {
            state.Ledger.EndCommit(id);
        }
    }

    /// <summary>
    /// T4: takes the transaction's lock here and in every other activation, and only then lets Orleans answer.
    /// </summary>
    private async Task AnswerAsync(IGuardedState state, string name, Guid id, DateTime time, ParticipantId asker)
    {
        // Abort would release the lock too, but a committer does not have that call.
        await Manager.PrepareAndCommit(name, id, Impossible, time, [], 1, CancellationToken.None);
        await state.RewriteAsync();
        await Manager.Ping(name, id, time, asker, CancellationToken.None);
    }

    private async Task LimitAsync(Task call)
    {
        if (!await EndsInTimeAsync(call))
        {
            throw new OrleansException($"Grain {grain.GrainId} is deactivating, and no longer waits for this call.");
        }

        await call;
    }

    private async ValueTask<bool> EndsInTimeAsync(Task call)
    {
        if (call.IsCompleted || await Task.WhenAny(call, overdue) == call)
        {
            return true;
        }

        call.Ignore();
        return call.IsCompleted;
    }

    private T Extension<T>() => (T)grain.ActivationServices.GetRequiredKeyedService<IGrainExtension>(typeof(T));

    private T Options<T>()
        where T : class => grain.ActivationServices.GetRequiredService<IOptions<T>>().Value;
}
