using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Orleans.Wire;

/// <summary>
/// The kind of request in an <see cref="AcceptorCallMessage"/>. Zero is invalid, so that there is no default.
/// </summary>
internal enum RequestKind : byte
{
    Prepare = 1,
    Accept,
    Read,
    Erase,
}

/// <summary>A batch of requests to an acceptor grain, all with the same lane and epoch.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.AcceptorBatch")]
internal sealed class AcceptorBatch
{
    /// <summary>
    /// The slot's incarnation. Only silos with database access know it, and all others are refused. It also ensures
    /// that no acceptor of another database answers by mistake (rule 5).
    /// </summary>
    [Id(0)]
    public Guid Incarnation { get; init; }

    [Id(1)]
    public long Epoch { get; init; }

    [Id(2)]
    public AcceptorCallMessage[] Calls { get; init; } = [];

    public static AcceptorBatch From(Guid incarnation, IReadOnlyList<AcceptorCall> calls)
    {
        var messages = new AcceptorCallMessage[calls.Count];
        for (var i = 0; i < messages.Length; i++)
        {
            messages[i] = AcceptorCallMessage.From(calls[i]);
        }

        return new AcceptorBatch { Incarnation = incarnation, Epoch = calls[0].Request.Epoch, Calls = messages };
    }
}

/// <summary>One request to an acceptor grain.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.AcceptorCall")]
internal readonly record struct AcceptorCallMessage(
    [property: Id(0)] RequestKind Kind,
    [property: Id(1)] string Key,
    [property: Id(2)] BallotMessage Ballot,
    [property: Id(3)] ReadOnlyMemory<byte> Value,
    [property: Id(4)] BallotMessage Next,
    [property: Id(5)] long Version,
    [property: Id(6)] bool AllowsSummary = false)
{
    public static AcceptorCallMessage From(AcceptorCall call) => call.Request switch
    {
        AcceptorRequest.Prepare(_, var ballot) { AllowsSummary: var allows } =>
            new(RequestKind.Prepare, call.Key.Text, BallotMessage.From(ballot), null, default, 0, allows),
        AcceptorRequest.Accept accept => new(
            RequestKind.Accept,
            call.Key.Text,
            BallotMessage.From(accept.Ballot),
            accept.Value,
            BallotMessage.From(accept.Next),
            0),
        AcceptorRequest.Read read =>
            new(RequestKind.Read, call.Key.Text, default, null, default, 0, read.AllowsSummary),
        AcceptorRequest.Erase erase =>
            new(RequestKind.Erase, call.Key.Text, BallotMessage.From(erase.Accepted), null, default, erase.Version),
    };

    /// <summary>Converts the message to a call.</summary>
    /// <exception cref="ArgumentException">The message is invalid: the sender has another version.</exception>
    public AcceptorCall ToCall(long epoch) => new(new RegisterKey(Key), Kind switch
    {
        RequestKind.Prepare => new AcceptorRequest.Prepare(epoch, Ballot.ToBallot()) { AllowsSummary = AllowsSummary },
        RequestKind.Accept => new AcceptorRequest.Accept(epoch, Ballot.ToBallot(), Value, Next.ToBallot()),
        RequestKind.Read => new AcceptorRequest.Read(epoch) { AllowsSummary = AllowsSummary },
        RequestKind.Erase => new AcceptorRequest.Erase(epoch, Ballot.ToBallot(), Version),
        _ => throw new ArgumentException($"No request has the number {(int)Kind}."),
    });
}

/// <summary>A ballot on the wire.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.Ballot")]
internal readonly record struct BallotMessage([property: Id(0)] long Counter, [property: Id(1)] Guid Proposer)
{
    public static BallotMessage From(Ballot ballot) => new(ballot.Counter, ballot.Proposer.Value);

    public Ballot ToBallot() => new(Counter, new ProposerId(Proposer));
}
