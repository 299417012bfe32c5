using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Proposers;

namespace CasPaxos.Registers;

/// <summary>
/// What watches, changes of the members and the tools of operators need from a client: single slots and rounds, and the
/// cluster's own registers.
/// </summary>
#pragma warning disable CA1001 // The semaphore needs no disposal, because its wait handle is never used.
internal sealed class SlotAccess(RegisterClient client)
#pragma warning restore CA1001
{
    /// <summary>After a gap, all watches read at once. They must not fill the queues of the slots.</summary>
    private readonly SemaphoreSlim _peeks = new(256);

    /// <summary>Reads or changes any register, also one of the <see cref="SystemKeys"/>.</summary>
    /// <exception cref="RegisterException">The change was neither applied nor refused.</exception>
    public async Task<(Snapshot Current, RefusalReason? Refusal)> ExecuteOrThrowAsync(
        RegisterKey key, Change change, CancellationToken cancellationToken) =>
        client.AnswerOrThrow(key, await client.ExecuteAnyAsync(key, change, timeout: null, cancellationToken));

    /// <summary>
    /// Reads a register in one round (rule 13). If no quorum agrees, the outcome is unavailable. An ordinary read would
    /// then send a prepare, which takes the ballot away from the register's writer.
    /// </summary>
    public async Task<Outcome> PeekAsync(RegisterKey key)
    {
        await _peeks.WaitAsync();
        try
        {
            var (peek, first) = (NewSoleOperation(key), default(long?));
            peek.MaySend = send => send.Attempt == (first ??= send.Attempt);
            return await peek.RunAsync(RegisterClient.NewOperation(new Change.Read()), client.Options.Timeout);
        }
        finally
        {
            _peeks.Release();
        }
    }

    public SoleOperation NewSoleOperation(RegisterKey key)
    {
        SystemKeys.Refuse(key);
        return new(key, client.NewProposer(key, client.Configuration), client.StripeOf(key), client.RunningTime);
    }

    /// <summary>Sends one request to one slot. A failure is a reply too.</summary>
    public Task<AcceptorReply> AskAsync(
        RegisterKey key, Configuration configuration, int slot, AcceptorRequest request)
    {
        var reply = new AwaitedReply();
        client.StripeOf(key).Send(key, new Effect.Send(slot, Attempt: 0, request, configuration), reply);
        return reply.Task;
    }

    /// <summary>Writes the record of a register again, under a joint configuration (rule 18).</summary>
    public Task<RewriteResult> RewriteAsync(
        RegisterKey key,
        Configuration joint,
        bool acceptsLoss,
        GrowingTimeout timeout,
        CancellationToken stop,
        SlotSet mustHold = default) =>
        timeout.TryAsync(phaseTimeout =>
            RunAsync(key, NewRewriter(key, joint, phaseTimeout, acceptsLoss, mustHold: mustHold), stop));

    /// <summary>Gives the record of a register at least this version (rule 30).</summary>
    public Task<RewriteResult> RaiseVersionAsync(
        RegisterKey key, long version, bool onlyDeleted, GrowingTimeout timeout, CancellationToken stop) =>
        timeout.TryAsync(phaseTimeout => RunAsync(
            key,
            NewRewriter(key, client.Configuration, phaseTimeout, versionMin: version, raisesOnlyDeleted: onlyDeleted),
            stop));

    public Rewriter NewRewriter(
        RegisterKey key,
        Configuration configuration,
        TimeSpan? phaseTimeout = null,
        bool acceptsLoss = false,
        long versionMin = 0,
        SlotSet mustHold = default,
        bool raisesOnlyDeleted = false)
    {
        var settings = client.Options.Proposer with
        {
            PhaseTimeout = phaseTimeout ?? client.Options.Proposer.PhaseTimeout,
        };
        return new(key, new ProposerId(Surroundings.NewGuid()), client.Microseconds(), configuration, settings)
        {
            AcceptsLoss = acceptsLoss,
            VersionMin = versionMin,
            RaisesOnlyDeleted = raisesOnlyDeleted,
            MustHold = mustHold,
        };
    }

    private async Task<RewriteResult> RunAsync(RegisterKey key, Rewriter rewriter, CancellationToken stop)
    {
        using var host = new TaskHost(key, rewriter, client.StripeOf(key), client.RunningTime);
        return ((Effect.Rewrite)await host.RunAsync().WaitAsync(stop)).Result;
    }

    private sealed class AwaitedReply()
        : TaskCompletionSource<AcceptorReply>(TaskCreationOptions.RunContinuationsAsynchronously), IReplyTarget
    {
        public void Receive(int slot, long attempt, AcceptorReply reply) => TrySetResult(reply);
    }
}
