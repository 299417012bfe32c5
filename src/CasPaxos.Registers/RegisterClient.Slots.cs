using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Proposers;

namespace CasPaxos.Registers;

// What changes of the members and the tools of operators need: single slots, and the cluster's own registers.
public sealed partial class RegisterClient
{
    /// <summary>After a gap, all watches read at once. They must not fill the queues of the slots.</summary>
    private readonly SemaphoreSlim _peeks = new(256);

    /// <summary>
    /// Raised when a proposer learns of a new chosen record. Handlers must be fast and must not throw.
    /// </summary>
    internal event Action<RegisterKey, RegisterRecord>? Chosen
    {
        add => _hosts.Chosen += value;
        remove => _hosts.Chosen -= value;
    }

    internal OperationCounter Counter { get; }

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

    /// <summary>
    /// Reads a register in one round (rule 13). If no quorum agrees, the outcome is unavailable. An ordinary read would
    /// then send a prepare, which takes the ballot away from the register's writer.
    /// </summary>
    internal async Task<Outcome> PeekAsync(RegisterKey key)
    {
        await _peeks.WaitAsync();
        try
        {
            var (peek, first) = (NewSoleOperation(key), default(long?));
            peek.MaySend = send => send.Attempt == (first ??= send.Attempt);
            return await peek.RunAsync(NewOperation(new Change.Read()), _options.Timeout);
        }
        finally
        {
            _peeks.Release();
        }
    }

    internal SoleOperation NewSoleOperation(RegisterKey key)
    {
        SystemKeys.Refuse(key);
        return new(key, NewProposer(key, Configuration), ShardOf(key), _time);
    }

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

    /// <summary>Gives the record of a register at least this version (rule 30).</summary>
    internal async Task<RewriteResult> RaiseVersionAsync(RegisterKey key, long version, CancellationToken cancellation)
    {
        var rewriter = new Rewriter(key, new(Guid.NewGuid()), Microseconds(), Configuration, _options.Proposer)
        {
            VersionMin = version,
        };
        using var host = new TaskHost(key, rewriter, ShardOf(key), _time);
        return ((Effect.Rewrite)await host.RunAsync().WaitAsync(cancellation)).Result;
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
