using System.Diagnostics;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Grpc.Wire;

/// <summary>Converts the calls and the answers of an acceptor to messages and back.</summary>
internal static class WireCalls
{
    /// <summary>The greatest number of calls in one request.</summary>
    public const int CallsMax = 4096;

    /// <summary>
    /// An upper limit for the size of a call or an answer in a message, without its key and its value, in bytes.
    /// </summary>
    public const int CallBytesMax = 128;

    public static Call ToWire(this AcceptorCall call)
    {
        var message = call.Request switch
        {
            AcceptorRequest.Prepare prepare =>
                new Call { Kind = Call.Types.Kind.Prepare, Ballot = prepare.Ballot.ToWire() },
            AcceptorRequest.Accept accept => new Call
            {
                Kind = Call.Types.Kind.Accept,
                Ballot = accept.Ballot.ToWire(),
                Value = accept.Value.ToWire(),
                Next = accept.Next.ToWire(),
            },
            AcceptorRequest.Read => new Call { Kind = Call.Types.Kind.Read },
            AcceptorRequest.Erase erase =>
                new Call { Kind = Call.Types.Kind.Erase, Ballot = erase.Accepted.ToWire(), Version = erase.Version },
        };
        message.Key = call.Key.ToWire();

        return message;
    }

    /// <summary>Converts a request to a batch.</summary>
    /// <exception cref="MalformedException">The request is invalid.</exception>
    public static AcceptorCall[] ToBatch(this Ask ask)
    {
        WireValues.CheckCount(ask.Calls.Count, 1, CallsMax, "calls in a request");
        var batch = new AcceptorCall[ask.Calls.Count];
        for (var i = 0; i < batch.Length; i++)
        {
            var call = ask.Calls[i];
            batch[i] = new AcceptorCall(call.Key.ToKey(), ToRequest(call, ask.Epoch));
            if (WireValues.LaneOf(batch[i].Request) != WireValues.LaneOf(batch[0].Request))
            {
                throw new MalformedException(
                    $"Calls 0 and {i} of a request have different lanes. Use one request for prepares and accepts, " +
                    "another one for reads, and another one for erasures.");
            }
        }

        return batch;
    }

    public static Answer ToWire(this AcceptorReply reply) => reply switch
    {
        AcceptorReply.Promised promised => Report(
            Answer.Types.Kind.Promised, promised.AcceptedBallot, promised.Value, promised.VersionFloor),
        AcceptorReply.Report report => Report(
            Answer.Types.Kind.Report, report.AcceptedBallot, report.Value, report.VersionFloor),
        AcceptorReply.Accepted accepted =>
            new() { Kind = Answer.Types.Kind.Accepted, Ballot = accepted.Promise.ToWire() },
        AcceptorReply.Refused refused => new()
        {
            Kind = Answer.Types.Kind.Refused,
            Ballot = refused.Winner.ToWire(),
            Accepted = refused.AcceptedBallot.ToWire(),
        },
        AcceptorReply.Erased => new() { Kind = Answer.Types.Kind.Erased },
        AcceptorReply.Kept kept => new() { Kind = Answer.Types.Kind.Kept, Accepted = kept.AcceptedBallot.ToWire() },
        AcceptorReply.Fenced fenced => new() { Kind = Answer.Types.Kind.Fenced, Epoch = fenced.Epoch },
        AcceptorReply.Behind behind => new() { Kind = Answer.Types.Kind.Behind, Epoch = behind.Epoch },
        AcceptorReply.Denied denied => new() { Kind = Answer.Types.Kind.Denied, Reason = denied.Reason },
        AcceptorReply.Failed failed => new()
        {
            Kind = Answer.Types.Kind.Failed,
            Reason = failed.Reason,
            MayHaveTakenEffect = failed.MayHaveTakenEffect,
        },
        AcceptorReply.Summary => throw new UnreachableException("No call over gRPC allows a summary."),
    };

    public static AcceptorReply ToReply(this Answer answer) => answer.Kind switch
    {
        Answer.Types.Kind.Promised => new AcceptorReply.Promised(
            answer.Accepted.ToBallot(), answer.Value.Memory, answer.Version),
        Answer.Types.Kind.Accepted => new AcceptorReply.Accepted(answer.Ballot.ToBallot()),
        Answer.Types.Kind.Refused => new AcceptorReply.Refused(answer.Ballot.ToBallot(), answer.Accepted.ToBallot()),
        Answer.Types.Kind.Report => new AcceptorReply.Report(
            answer.Accepted.ToBallot(), answer.Value.Memory, answer.Version),
        Answer.Types.Kind.Erased => new AcceptorReply.Erased(),
        Answer.Types.Kind.Kept => new AcceptorReply.Kept(answer.Accepted.ToBallot()),
        Answer.Types.Kind.Fenced => new AcceptorReply.Fenced(answer.Epoch),
        Answer.Types.Kind.Behind => new AcceptorReply.Behind(answer.Epoch),
        Answer.Types.Kind.Denied => new AcceptorReply.Denied(answer.Reason),
        Answer.Types.Kind.Failed => new AcceptorReply.Failed(answer.MayHaveTakenEffect, answer.Reason),
        _ => new AcceptorReply.Failed(MayHaveTakenEffect: true, $"An answer has the unknown kind {(int)answer.Kind}."),
    };

    public static Row ToWire(this ScannedRow row) => new()
    {
        Key = row.Key.ToWire(),
        Accepted = row.AcceptedBallot.ToWire(),
        Value = row.Value.ToWire(),
        Promised = row.Promised.ToWire(),
    };

    public static ScannedRow ToRow(this Row row) =>
        new(row.Key.ToKey(), row.Accepted.ToBallot(), row.Value.Memory, row.Promised.ToBallot());

    private static AcceptorRequest ToRequest(Call call, long epoch) => call.Kind switch
    {
        Call.Types.Kind.Prepare => new AcceptorRequest.Prepare(epoch, call.Ballot.ToBallot()),
        Call.Types.Kind.Accept => new AcceptorRequest.Accept(
            epoch, call.Ballot.ToBallot(), call.Value.Memory, call.Next.ToBallot()),
        Call.Types.Kind.Read => new AcceptorRequest.Read(epoch),
        Call.Types.Kind.Erase => new AcceptorRequest.Erase(epoch, call.Ballot.ToBallot(), call.Version),
        _ => throw new MalformedException($"A call has the unknown kind {(int)call.Kind}; 1 to 4 are allowed."),
    };

    private static Answer Report(
        Answer.Types.Kind kind, CasPaxos.Ballot accepted, ReadOnlyMemory<byte> value, long versionFloor) => new()
        {
            Kind = kind,
            Accepted = accepted.ToWire(),
            Value = value.ToWire(),
            Version = versionFloor,
        };
}
