using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using Google.Protobuf;

namespace CasPaxos.Grpc.Wire;

/// <summary>Converts requests for pages, and the digests of pages.</summary>
internal static class WireScans
{
    public static Scan ToWire(this ScanRequest request, Guid incarnation)
    {
        var scan = new Scan
        {
            Incarnation = incarnation.ToWire(),
            Epoch = request.Epoch,
            Prefix = ByteString.CopyFromUtf8(request.Prefix),
            Limit = request.Limit,
            WithValues = request.WithValues,
            MayBeSparse = request.MayBeSparse,
            InPieces = true,
        };
        scan.After = request.After?.ToWire() ?? scan.After;
        scan.Through = request.Through?.ToWire() ?? scan.Through;
        return scan;
    }

    /// <exception cref="MalformedException">The request is invalid.</exception>
    public static ScanRequest ToRequest(this Scan scan)
    {
        WireValues.CheckCount(scan.Limit, 1, 10_000, "rows asked for");
        WireValues.CheckCount(scan.Prefix.Length, 0, RegisterKey.BytesMax, "bytes in a prefix");
        if (!System.Text.Unicode.Utf8.IsValid(scan.Prefix.Span))
        {
            throw new MalformedException("A prefix is not valid UTF-8.");
        }

        return new ScanRequest(
            scan.Epoch, scan.Prefix.ToStringUtf8(), scan.After.IsEmpty ? null : scan.After.ToKey(), scan.Limit)
        {
            Through = scan.Through.IsEmpty ? null : scan.Through.ToKey(),
            WithValues = scan.WithValues,
            MayBeSparse = scan.MayBeSparse,
        };
    }

    public static Digest ToWire(this PageDigest page) => new()
    {
        Hash = page.Hash,
        Next = page.Next?.ToWire() ?? ByteString.Empty,
        Count = page.Count,
        Plain = page.IsPlain,
        Registers = page.Tally.Registers,
        ValueBytes = page.Tally.ValueBytes,
        Deleted = page.Tally.Deleted,
        Rows = page.Tally.Rows,
        Bytes = page.Tally.Bytes,
    };

    /// <exception cref="MalformedException">The digest is missing or invalid.</exception>
    public static PageDigest ToDigest(this Digest? digest) => digest is null
        ? throw new MalformedException("The node did not return a digest.")
        : new PageDigest
        {
            Hash = digest.Hash,
            Next = digest.Next.IsEmpty ? null : digest.Next.ToKey(),
            Count = digest.Count,
            IsPlain = digest.Plain,
            Tally = new RowTally(digest.Registers, digest.ValueBytes, digest.Deleted, digest.Rows, digest.Bytes),
        };
}
