using CasPaxos.Logs.Rules;
using CasPaxos.Registers;

namespace CasPaxos.Logs.Formats;

/// <summary>The entries of a batch, compressed together. Sizes and offsets still count the unpacked bytes.</summary>
/// <remarks>
/// Format: a length that no entry can have, so that earlier releases refuse it; the format; and the output of
/// <see cref="Packing"/>.
/// </remarks>
internal static class PackedEntries
{
    private const byte Format = 1;

    /// <summary>A reader unpacks a batch again for each page of it.</summary>
    private const int BytesMax = 16 * 1024 * 1024;

    private static ReadOnlySpan<byte> Mark => [0xFF, 0xFF, 0xFF, 0xFF, 0x7F];

    /// <summary>Returns the entries themselves if packing is not worth it.</summary>
    public static ReadOnlyMemory<byte> Pack(ReadOnlyMemory<byte> entries)
    {
        if (entries.Length > BytesMax || Packing.TryPack(entries.Span, room: Mark.Length + 1) is not { } packed)
        {
            return entries;
        }

        Mark.CopyTo(packed);
        packed[Mark.Length] = Format;
        return packed;
    }

    /// <summary>Returns the entries of a batch, whether they are packed or not.</summary>
    /// <exception cref="FormatException">The bytes are damaged, or have another format.</exception>
    public static ReadOnlyMemory<byte> Open(Batch batch, ReadOnlyMemory<byte> content)
    {
        if (!content.Span.StartsWith(Mark))
        {
            return content;
        }

        new ByteReader(content[Mark.Length..]).RequireFormat(Format);
        var bytesMax = Math.Min(BytesMax, batch.Bytes + ((long)Mark.Length * batch.Count));
        var entries = Packing.TryUnpack(content.Span[(Mark.Length + 1)..], bytesMax);
        ByteReader.Require(entries is not null, "A compressed batch is damaged.");
        return entries;
    }
}
