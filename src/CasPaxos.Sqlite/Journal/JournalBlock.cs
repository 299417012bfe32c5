using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using CasPaxos.Copies;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Journal;

/// <summary>
/// The stored form of changes: for each, the length of the key, the key and the ballot. The checksums of the store's
/// pages cover it.
/// </summary>
internal static class JournalBlock
{
    private const int Overhead = sizeof(ushort) + RegisterTable.BallotBytes;

    public static int BytesOf(RegisterKey key) => Overhead + Encoding.UTF8.GetByteCount(key.Text);

    public static ReadOnlyMemory<byte> Encode(IEnumerable<CopiedRow> changes)
    {
        var block = new ArrayBufferWriter<byte>();
        foreach (var change in changes)
        {
            RecentTable.WriteKey(block, change.Key);
            RegisterTable.Write(change.Accepted, block.GetSpan(RegisterTable.BallotBytes));
            block.Advance(RegisterTable.BallotBytes);
        }

        return block.WrittenMemory;
    }

    /// <summary>Returns the changes of a block; null if it is damaged.</summary>
    public static List<CopiedRow>? Decode(ReadOnlySpan<byte> block)
    {
        var changes = new List<CopiedRow>();
        while (block.Length > Overhead)
        {
            var length = BinaryPrimitives.ReadUInt16LittleEndian(block);
            if (block.Length < Overhead + length
                || !RegisterKey.TryFromUtf8(block.Slice(sizeof(ushort), length), out var key))
            {
                return null;
            }

            changes.Add(new CopiedRow(key, RegisterTable.ReadBallot(block[(sizeof(ushort) + length)..])));
            block = block[(Overhead + length)..];
        }

        return block.IsEmpty ? changes : null;
    }
}
