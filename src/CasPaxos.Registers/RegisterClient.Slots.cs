using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Proposers;

namespace CasPaxos.Registers;

// What changes of the members and the tools of operators need: single slots, and the cluster's own registers.
public sealed partial class RegisterClient
{
    /// <summary>The limits of changes.</summary>
    internal ChangeCatalog Catalog => _catalog;

    /// <summary>Reads or changes any register, also one of the <see cref="SystemKeys"/>.</summary>
    /// <exception cref="RegisterException">The change was neither applied nor refused.</exception>
    internal async Task<(Snapshot Current, bool IsApplied)> DecideAsync(
        RegisterKey key, Change change, CancellationToken cancellationToken) =>
        await ExecuteAnyAsync(key, NewOperation(change), timeout: null, cancellationToken) switch
        {
            Outcome.Applied applied => (applied.Current, true),
            Outcome.Refused refused => (refused.Current, false),
            var failure => throw ToException(key, failure),
        };

    /// <summary>Sends one request to one slot. A failure is a reply too.</summary>
    internal Task<AcceptorReply> AskAsync(
        RegisterKey key, Configuration configuration, int slot, AcceptorRequest request)
    {
        var reply = new AwaitedReply();
        ShardOf(key).Send(key, new Effect.Send(slot, Attempt: 0, request, configuration), reply);
        return reply.Task;
    }

    /// <summary>Writes the record of a register again, under a joint configuration (rule 18).</summary>
    internal async Task<RewriteResult> RewriteAsync(
        RegisterKey key, Configuration joint, bool acceptsLoss, CancellationToken cancellationToken)
    {
        using var host = new TaskHost(key, NewRewriter(key, joint, acceptsLoss), ShardOf(key), _time);
        return ((Effect.Rewrite)await host.RunAsync().WaitAsync(cancellationToken)).Result;
    }

    internal Rewriter NewRewriter(RegisterKey key, Configuration configuration, bool acceptsLoss = false) =>
        new(key, new ProposerId(Guid.NewGuid()), Microseconds(), configuration, _options.Proposer)
        {
            AcceptsLoss = acceptsLoss,
        };

    private sealed class AwaitedReply()
        : TaskCompletionSource<AcceptorReply>(TaskCreationOptions.RunContinuationsAsynchronously), IReplyTarget
    {
        public void Receive(int slot, long attempt, AcceptorReply reply) => TrySetResult(reply);
    }
}
