using CasPaxos.Acceptors;

namespace CasPaxos.Orleans.Wire;

/// <summary>
/// The kind of reply in an <see cref="AcceptorReplyMessage"/>. Zero is invalid, so that there is no default.
/// </summary>
internal enum ReplyKind : byte
{
    Promised = 1,
    Accepted,
    Refused,
    Report,
    Erased,
    Kept,
    Fenced,

    /// <summary>
    /// No answer. It always means that the request may have taken effect: another copy of the message may have, even if
    /// this one has not.
    /// </summary>
    Failed,

    Behind,
    Denied,
}

/// <summary>The reply of an acceptor grain to one request.</summary>
/// <remarks>A summary has the length of the whole value. Only silos that have asked for one get one.</remarks>
[GenerateSerializer, Immutable, Alias("caspaxos.AcceptorReply")]
internal readonly record struct AcceptorReplyMessage(
    [property: Id(0)] ReplyKind Kind,
    [property: Id(1)] BallotMessage Ballot,
    [property: Id(2)] byte[]? Value,
    [property: Id(3)] string? Reason,
    [property: Id(4)] long VersionFloor = 0,
    [property: Id(5)] BallotMessage AcceptedBallot = default,
    [property: Id(6)] int WholeLength = 0)
{
    public static AcceptorReplyMessage From(AcceptorReply reply) => reply switch
    {
        AcceptorReply.Promised promised => new(
            ReplyKind.Promised,
            BallotMessage.From(promised.AcceptedBallot),
            WireBytes.Of(promised.Value),
            null,
            promised.VersionFloor),
        AcceptorReply.Accepted accepted => Plain(ReplyKind.Accepted, accepted.Promise),
        AcceptorReply.Refused refused => Plain(ReplyKind.Refused, refused.Winner) with
        {
            AcceptedBallot = BallotMessage.From(refused.AcceptedBallot),
        },
        AcceptorReply.Report report => new(
            ReplyKind.Report,
            BallotMessage.From(report.AcceptedBallot),
            WireBytes.Of(report.Value),
            null,
            report.VersionFloor),
        AcceptorReply.Summary summary => new(
            summary.IsPromise ? ReplyKind.Promised : ReplyKind.Report,
            BallotMessage.From(summary.AcceptedBallot),
            WireBytes.Of(summary.Head),
            null,
            WholeLength: summary.Length),
        AcceptorReply.Erased => Plain(ReplyKind.Erased, CasPaxos.Ballot.Zero),
        AcceptorReply.Kept kept => Plain(ReplyKind.Kept, kept.AcceptedBallot),
        AcceptorReply.Fenced fenced => new(ReplyKind.Fenced, new BallotMessage(fenced.Epoch, Guid.Empty), null, null),
        AcceptorReply.Behind behind => new(ReplyKind.Behind, new BallotMessage(behind.Epoch, Guid.Empty), null, null),
        AcceptorReply.Denied denied => new(ReplyKind.Denied, default, null, denied.Reason),
        AcceptorReply.Failed failed => new(ReplyKind.Failed, default, null, failed.Reason),
    };

    public AcceptorReply ToReply() => Kind switch
    {
        ReplyKind.Promised or ReplyKind.Report when WholeLength > 0 =>
            new AcceptorReply.Summary(Kind == ReplyKind.Promised, Ballot.ToBallot(), Value, WholeLength),
        ReplyKind.Promised => new AcceptorReply.Promised(Ballot.ToBallot(), Value, VersionFloor),
        ReplyKind.Accepted => new AcceptorReply.Accepted(Ballot.ToBallot()),
        ReplyKind.Refused => new AcceptorReply.Refused(Ballot.ToBallot(), AcceptedBallot.ToBallot()),
        ReplyKind.Report => new AcceptorReply.Report(Ballot.ToBallot(), Value, VersionFloor),
        ReplyKind.Erased => new AcceptorReply.Erased(),
        ReplyKind.Kept => new AcceptorReply.Kept(Ballot.ToBallot()),
        ReplyKind.Fenced => new AcceptorReply.Fenced(Ballot.Counter),
        ReplyKind.Behind => new AcceptorReply.Behind(Ballot.Counter),
        ReplyKind.Denied => new AcceptorReply.Denied(Reason ?? ""),
        ReplyKind.Failed => new AcceptorReply.Failed(MayHaveTakenEffect: true, Reason ?? ""),
        _ => new AcceptorReply.Failed(MayHaveTakenEffect: true, $"No reply has the number {(int)Kind}."),
    };

    private static AcceptorReplyMessage Plain(ReplyKind kind, Ballot ballot) =>
        new(kind, BallotMessage.From(ballot), null, null);
}
