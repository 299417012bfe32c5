using CasPaxos.Acceptors;

namespace CasPaxos.Orleans.Acceptors;

/// <summary>
/// Everything that an acceptor stores for one register, as one grain state. It is written whole, and its ETag protects
/// it from concurrent writes (rule 4). It has only plain properties, so that every serializer of a storage provider can
/// handle it.
/// </summary>
[GenerateSerializer, Alias("caspaxos.AcceptorRecord")]
internal class AcceptorRecord
{
    public const int FormatVersion = 2;

    /// <summary>0 if the record was never written, or if it was cleared from outside.</summary>
    [Id(0)]
    public int Format { get; set; }

    /// <summary>The whole key of the register. The id of the record contains only a hash of it.</summary>
    [Id(1)]
    public string? Key { get; set; }

    [Id(2)]
    public long Epoch { get; set; }

    [Id(3)]
    public long FloorCounter { get; set; }

    [Id(4)]
    public Guid FloorProposer { get; set; }

    /// <summary>The greatest version of an erased tombstone of this register (rule 19).</summary>
    [Id(5)]
    public long VersionFloor { get; set; }

    /// <summary>
    /// False if the register is erased. The record stays, because a grain storage has no floors for the whole slot:
    /// each erased register keeps its own floors.
    /// </summary>
    [Id(6)]
    public bool HasRow { get; set; }

    [Id(7)]
    public long PromisedCounter { get; set; }

    [Id(8)]
    public Guid PromisedProposer { get; set; }

    [Id(9)]
    public long AcceptedCounter { get; set; }

    [Id(10)]
    public Guid AcceptedProposer { get; set; }

    [Id(11)]
    public byte[]? Value { get; set; }

    public static AcceptorRecord From(RegisterKey key, AcceptorState state) => new()
    {
        Format = FormatVersion,
        Key = key.Text,
        Epoch = state.Epoch,
        FloorCounter = state.Floor.Counter,
        FloorProposer = state.Floor.Proposer.Value,
        VersionFloor = state.VersionFloor,
        HasRow = state.Row is not null,
        PromisedCounter = state.Row?.Promised.Counter ?? 0,
        PromisedProposer = state.Row?.Promised.Proposer.Value ?? Guid.Empty,
        AcceptedCounter = state.Row?.Accepted.Counter ?? 0,
        AcceptedProposer = state.Row?.Accepted.Proposer.Value ?? Guid.Empty,
        Value = state.Row?.Value.ToArray(),
    };

    /// <summary>Returns the state on which the acceptor rule decides.</summary>
    /// <param name="slot">
    /// What the storage keeps for the whole slot. The record may be of a newer epoch, if the slot has just changed.
    /// </param>
    public AcceptorState ToState(StoreState slot)
    {
        var state = slot.Of(HasRow
            ? new AcceptorRow(
                new Ballot(PromisedCounter, new ProposerId(PromisedProposer)),
                new Ballot(AcceptedCounter, new ProposerId(AcceptedProposer)),
                Value ?? [])
            : null);
        return state with
        {
            Epoch = Math.Max(state.Epoch, Epoch),
            Floor = Ballot.Max(state.Floor, new Ballot(FloorCounter, new ProposerId(FloorProposer))),
            VersionFloor = Math.Max(state.VersionFloor, VersionFloor),
        };
    }

    /// <summary>Explains why the record cannot be used for this register; null if it can.</summary>
    public string? FindProblem(RegisterKey key) => this switch
    {
        { Format: 0 } => "its record was cleared, so promises may be forgotten",
        { Format: not FormatVersion } => $"its record has format {Format}, this library reads {FormatVersion}",
        _ when Key != key.Text => "its record belongs to another register",
        _ => null,
    };
}
