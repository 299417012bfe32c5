using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Copies;

/// <summary>
/// Stands for the next rows of a store, so that equal copies need not travel. Stores with the same rows have equal
/// digests, whatever their promises are.
/// </summary>
internal sealed record PageDigest
{
    /// <summary>A digest ends after the row with which its values reach this size.</summary>
    private const int BytesMax = 4 * ScanRequest.ValueBytesMax;

    /// <summary>The SHA-256 of the keys, ballots and heads. A head has the checksums of its whole value.</summary>
    public string Hash { get; init; } = "";

    /// <summary>The key after which the next page begins; null if this is the last one.</summary>
    public RegisterKey? Next { get; init; }

    /// <summary>The number of all rows.</summary>
    public int Count { get; init; }

    /// <summary>False if a row is damaged, or needs a check that one store cannot make.</summary>
    public bool IsPlain { get; init; }

    public RowTally Tally { get; init; }

    /// <summary>Reads and checks the rows. Where they end depends only on their contents, unless it is late.</summary>
    /// <param name="request">The rows.</param>
    /// <param name="scan">Reads a page of the store.</param>
    /// <param name="counterLimit">See <see cref="Ballot.CounterLimit"/>.</param>
    /// <param name="isLate">Ends the digest early. It then differs from the others, and the rows are compared.</param>
    public static async Task<PageDigest> OfAsync(
        ScanRequest request, Func<ScanRequest, Task<ScanPage>> scan, long counterLimit, Func<bool> isLate)
    {
        var hashed = new ArrayBufferWriter<byte>();
        var (count, bytes, isPlain, tally, last) = (0, 0L, true, default(RowTally), request.After);
        while (true)
        {
            var page = await scan(request with { After = last, Limit = request.Limit - count, WithValues = true });
            var taken = 0;
            for (; taken < page.Rows.Count && bytes < BytesMax; taken++)
            {
                var row = page.Rows[taken];
                var record = RegisterCopies.FindDamage(row, new(row.Key), counterLimit) == CopyState.Current
                    && !row.AcceptedBallot.IsZero
                        ? RegisterCopies.TryDecode(row.Value)
                        : null;
                isPlain &= record is not null && MissingParts.FindManifest(row.Key, record.View) is null;
                tally = record is null ? tally : tally.With(row, record);
                Write(row, hashed);
                (bytes, last) = (bytes + row.Value.Length, row.Key);
            }

            count += taken;
            var isLast = page.Complete && taken == page.Rows.Count;
            if (isLast || count == request.Limit || bytes >= BytesMax || isLate())
            {
                var hash = Convert.ToHexString(SHA256.HashData(hashed.WrittenSpan));
                var next = isLast ? null : last;
                return new PageDigest { Hash = hash, Next = next, Count = count, IsPlain = isPlain, Tally = tally };
            }
        }
    }

    private static void Write(ScannedRow row, ArrayBufferWriter<byte> hashed)
    {
        var head = row.Value.Span[..Math.Min(row.Value.Length, RecordHead.BytesMax)];
        var numbers = hashed.GetSpan(32);
        BinaryPrimitives.WriteInt32LittleEndian(numbers, Encoding.UTF8.GetByteCount(row.Key.Text));
        BinaryPrimitives.WriteInt32LittleEndian(numbers[4..], row.Value.Length);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[8..], row.AcceptedBallot.Counter);
        row.AcceptedBallot.Proposer.Value.TryWriteBytes(numbers[16..]);
        hashed.Advance(32);
        Encoding.UTF8.GetBytes(row.Key.Text, hashed);
        hashed.Write(head);
    }
}

/// <summary>What some rows add to a <see cref="VerificationReport"/>.</summary>
/// <param name="Registers">The registers of users that have a value.</param>
/// <param name="ValueBytes">The size of the values, with their parts.</param>
/// <param name="Deleted">The tombstones.</param>
/// <param name="Rows">The rows with a value or a tombstone.</param>
/// <param name="Bytes">The size of their records.</param>
internal readonly record struct RowTally(long Registers, long ValueBytes, long Deleted, long Rows, long Bytes)
{
    public RowTally With(ScannedRow row, RegisterRecord record) => SystemKeys.IsOwn(row.Key) ? this : new(
        Registers + (record.IsTombstone || SystemKeys.Contains(row.Key) ? 0 : 1),
        ValueBytes + record.Payload.Length,
        Deleted + (record.IsTombstone ? 1 : 0),
        Rows + 1,
        Bytes + row.Value.Length);
}
