using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Records;

namespace CasPaxos.Reconfiguration;

/// <summary>
/// Creates registers by an accept alone, for the first restore of a cluster (rule 49). A prepare only learns what lower
/// ballots may have chosen, so the lowest ballot needs none. Acceptors decide as always: one that has promised anything
/// for the register refuses. Not safe for concurrent use.
/// </summary>
internal sealed class FirstLoad
{
    /// <summary>
    /// Proposers begin with a counter of 1 or more, and have random ids. Only the ballot that marks a
    /// <see cref="AcceptorRow.Lost"/> row is lower.
    /// </summary>
    public static readonly Ballot LowestBallot = new(1, new ProposerId(new Guid(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1)));

    private RegisterKey? _last;

    private FirstLoad(Configuration configuration) => Configuration = configuration;

    /// <summary>The only configuration in which the ballot is used (rule M4).</summary>
    public Configuration Configuration { get; }

    /// <summary>
    /// Call it when a compare-and-swap of the configuration register is known to be applied. The version floor never
    /// falls, so at most one process in the life of a cluster gets the ballot (rule 7).
    /// </summary>
    /// <param name="before">The configuration that the caller has replaced.</param>
    /// <param name="after">The one that it has written.</param>
    /// <returns>Null unless the caller has raised the version floor from 0.</returns>
    public static FirstLoad? Claim(Configuration before, Configuration after) =>
        before.Floors.Version == 0 && after.Floors.Version > 0 ? new FirstLoad(after) : null;

    /// <summary>Returns the request for all slots. After a failure, use an ordinary change.</summary>
    /// <param name="key">The register.</param>
    /// <param name="payload">Its value.</param>
    /// <param name="id">Random and new. It names the operation, and the creation.</param>
    /// <returns>Null unless the key is above all earlier ones, because a ballot names only one value.</returns>
    public AcceptorRequest.Accept? Offer(RegisterKey key, ReadOnlyMemory<byte> payload, Guid id)
    {
        if (key <= _last)
        {
            return null;
        }

        var version = Configuration.Floors.Version + 1;
        var record = new RegisterRecord(version, id, version, IsTombstone: false, payload, RecentOperations.None);
        var (bytes, _) = RecordCodec.Encode(record.Remember([new OperationId(id)], finalized: [], idsMin: 1));
        new ValueChecksum(key).Write(bytes.Span, LowestBallot);
        _last = key;
        return new AcceptorRequest.Accept(Configuration.Epoch, LowestBallot, bytes, Next: Ballot.Zero);
    }

    /// <summary>Returns true if a register is created, because these slots have accepted its request.</summary>
    public bool IsCreated(RegisterKey key, SlotSet accepted) => Configuration.For(key).IsAcceptQuorum(accepted);
}
