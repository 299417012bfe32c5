using System.Buffers.Binary;
using System.Text;

namespace CasPaxos.Orleans.Admin;

/// <summary>The hasher of an ADO.NET storage. Its grains see only the rows that have its hashes.</summary>
internal enum StockHasher
{
    /// <summary>That of Orleans 7 and later.</summary>
    Default,

    /// <summary>That of <c>UseOrleans3CompatibleHasher</c>.</summary>
    Orleans3,

    /// <summary>One of the application, whose hashes prove nothing.</summary>
    Other,
}

/// <summary>Computes the hashes of Orleans' ADO.NET storage. Pure.</summary>
internal static class StockHash
{
    private const int BlockBytes = 12;

    /// <summary>Recognises a hasher by the hash that it has given to the name of a state.</summary>
    public static StockHasher Identify(string state, int hash)
    {
        var name = Encoding.UTF8.GetBytes(state);
        return hash == Of(name, StockHasher.Default) ? StockHasher.Default
            : hash == Of(name, StockHasher.Orleans3) ? StockHasher.Orleans3
            : StockHasher.Other;
    }

    public static int Of(ReadOnlySpan<byte> bytes, StockHasher hasher) =>
        unchecked((int)(hasher == StockHasher.Orleans3 ? Jenkins(bytes) : StableHash.ComputeHash(bytes)));

    /// <summary>Bob Jenkins' lookup2. Orleans has it only as an internal class of its ADO.NET package.</summary>
    private static uint Jenkins(ReadOnlySpan<byte> bytes)
    {
        const uint GoldenRatio = 0x9e3779b9;
        Span<uint> state = [GoldenRatio, GoldenRatio, 0];
        var rest = bytes;
        for (; rest.Length >= BlockBytes; rest = rest[BlockBytes..])
        {
            Absorb(state, rest);
        }

        // The last block is padded with zeros, and the lowest byte of its third word is left free for the length.
        Span<byte> last = stackalloc byte[BlockBytes];
        last.Clear();
        for (var i = 0; i < rest.Length; i++)
        {
            last[i < 8 ? i : i + 1] = rest[i];
        }

        state[2] = unchecked(state[2] + (uint)bytes.Length);
        Absorb(state, last);
        return state[2];
    }

    private static void Absorb(Span<uint> state, ReadOnlySpan<byte> block)
    {
        for (var i = 0; i < 3; i++)
        {
            state[i] = unchecked(state[i] + BinaryPrimitives.ReadUInt32LittleEndian(block[(4 * i)..]));
        }

        ReadOnlySpan<int> shifts = [13, 8, 13, 12, 16, 5, 3, 10, 15];
        for (var i = 0; i < shifts.Length; i++)
        {
            var before = state[(i + 2) % 3];
            var difference = unchecked(state[i % 3] - state[(i + 1) % 3] - before);
            state[i % 3] = difference ^ (i % 3 == 1 ? before << shifts[i] : before >> shifts[i]);
        }
    }
}
