using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Records;

namespace CasPaxos.Simulation;

/// <summary>Describes messages, records and answers in a few words, for traces and transcripts.</summary>
internal static class Describe
{
    public static string Request(AcceptorRequest request) => request switch
    {
        AcceptorRequest.Prepare prepare => $"prepare {prepare.Ballot}",
        AcceptorRequest.Accept accept =>
            $"accept {accept.Ballot} {Value(accept.Value)}{(accept.Next.IsZero ? "" : $", next {accept.Next}")}",
        AcceptorRequest.Read => "read",
        AcceptorRequest.Erase erase => $"erase {erase.Accepted} of version {erase.Version}",
        _ => request.ToString(),
    } + $" (epoch {request.Epoch})";

    public static string Reply(AcceptorReply reply) => reply switch
    {
        AcceptorReply.Promised promised =>
            $"promised, has {Held(promised.AcceptedBallot, promised.Value, promised.VersionFloor)}",
        AcceptorReply.Report report => $"reports {Held(report.AcceptedBallot, report.Value, report.VersionFloor)}",
        AcceptorReply.Summary summary =>
            $"{(summary.IsPromise ? "promised, has" : "reports")} {summary.AcceptedBallot}, without its value",
        AcceptorReply.Accepted accepted => $"accepted, promises {accepted.Promise}",
        AcceptorReply.Refused refused => $"refused for {refused.Winner}, accepted at most {refused.AcceptedBallot}",
        AcceptorReply.Erased => "erased",
        AcceptorReply.Fenced fenced => $"fenced, serves epoch {fenced.Epoch}",
        AcceptorReply.Behind behind => $"behind, serves epoch {behind.Epoch}",
        _ => reply.ToString(),
    };

    public static string Value(ReadOnlyMemory<byte> value)
    {
        try
        {
            return value.IsEmpty ? "nothing" : Record(RecordCodec.Decode(value));
        }
        catch (RecordFormatException)
        {
            return "[damaged]";
        }
    }

    public static string Record(RegisterRecord record)
    {
        var last = record.Recent.Ids.IsEmpty ? "no change" : $"{record.Recent.Ids[^1]}"[..8];
        var creation = $"{record.CreationId:N}"[..8];
        var content = record.IsTombstone ? "absent" : Payload(record.Payload);
        var finalized = string.Concat(record.Recent.Finalized.Select(
            one => $", {$"{one.Id}"[..8]} finalized at {one.Version}"));
        return $"[{record.Version}-{creation} {content} by {last}{finalized}]";
    }

    public static string Position(Position position) => ETag(new ETag(position.CreationId, position.Version));

    public static string ETag(ETag etag) => etag.IsAbsent ? "absent" : $"{etag.Version}-{etag.CreationId:N}"[..^24];

    public static string Change(Change change) => change switch
    {
        CasPaxos.Changes.Change.Put put => $"put {Payload(put.Payload)}",
        CasPaxos.Changes.Change.Create create => $"create {Payload(create.Payload)}",
        CasPaxos.Changes.Change.CompareAndSwap swap => $"swap {ETag(swap.Expected)} for {Payload(swap.Payload)}",
        CasPaxos.Changes.Change.Delete delete =>
            $"delete{(delete.Expected is { } expected ? $" {ETag(expected)}" : "")}",
        CasPaxos.Changes.Change.Increment increment => $"increment by {increment.By}",
        CasPaxos.Changes.Change.Append append => $"append {Payload(append.Bytes)}",
        CasPaxos.Changes.Change.Custom custom => $"{custom.Name} {Payload(custom.Arguments)}",
        CasPaxos.Changes.Change.SealedRead => "sealed read",
        _ => "read",
    };

    public static string Outcome(Outcome outcome) => outcome switch
    {
        CasPaxos.Outcome.Applied applied =>
            $"applied{(applied.Recovered ? " before" : "")} as {ETag(applied.ETag)}, now {Snapshot(applied.Current)}",
        CasPaxos.Outcome.Refused refused =>
            $"refused{(refused.Recovered ? " before" : "")} ({refused.Reason}), now {Snapshot(refused.Current)}",
        CasPaxos.Outcome.Unknown unknown => $"unknown since {Position(unknown.RetryPosition)}: {unknown.Reason}",
        CasPaxos.Outcome.Unavailable unavailable => $"unavailable: {unavailable.Reason}",
        CasPaxos.Outcome.Faulted faulted => $"faulted: {faulted.Exception.Message}",
        _ => outcome.ToString(),
    };

    private static string Held(Ballot accepted, ReadOnlyMemory<byte> value, long versionFloor) =>
        !accepted.IsZero ? $"{accepted} {Value(value)}"
        : versionFloor == 0 ? "nothing"
        : $"nothing, floor at version {versionFloor}";

    private static string Snapshot(Snapshot snapshot) =>
        snapshot.Exists ? $"{ETag(snapshot.ETag)} {Payload(snapshot.Payload)}" : "absent";

    private static string Payload(ReadOnlyMemory<byte> payload) => System.Text.Encoding.UTF8.GetString(payload.Span);
}
