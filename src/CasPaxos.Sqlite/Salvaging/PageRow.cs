using System.Buffers.Binary;
using System.Text;

namespace CasPaxos.Sqlite.Salvaging;

/// <summary>
/// A row in a page of SQLite (https://sqlite.org/fileformat2.html#record_format). Only its form is known to be right.
/// Its content has a checksum of its own.
/// </summary>
internal sealed class PageRow
{
    private const int Usable = SurvivingPages.UsableBytes;
    private const int ColumnsMax = 16;

    // The first byte of a page. A table without row ids is an index, and has rows in its inner pages too.
    private const byte InnerIndex = (byte)Files.PageKind.IndexInterior;
    private const byte IndexLeaf = (byte)Files.PageKind.IndexLeaf;
    private const byte TableLeaf = (byte)Files.PageKind.TableLeaf;

    // The types of columns. From FirstBlob on, even ones are bytes, odd ones are texts, and both include the length.
    private const int Zero = 8;
    private const int One = 9;
    private const int FirstBlob = 12;

    private readonly long[] _types;
    private readonly byte[] _payload;

    private PageRow(long? id, long[] types, byte[] payload) => (RowId, _types, _payload) = (id, types, payload);

    /// <summary>The row id; null in a table without row ids.</summary>
    public long? RowId { get; }

    /// <summary>
    /// A letter for each column: n for a number, i for 16 bytes, b for other bytes, t for a text, and - for null.
    /// </summary>
    public string Form => string.Create(_types.Length, _types, static (form, types) =>
    {
        for (var i = 0; i < types.Length; i++)
        {
            form[i] = types[i] switch
            {
                0 => '-',
                < FirstBlob => 'n',
                FirstBlob + 32 => 'i',
                var type => type % 2 == 0 ? 'b' : 't',
            };
        }
    });

    /// <summary>Finds the rows of a page. In a damaged page, a row may begin at any byte.</summary>
    /// <param name="page">The page.</param>
    /// <param name="pages">The store, for rows that continue in other pages.</param>
    public static IEnumerable<PageRow> FindAll(SurvivingPage page, SurvivingPages pages)
    {
        var bytes = page.Bytes;
        if (!page.IsIntact)
        {
            return bytes.AsSpan().ContainsAnyExcept((byte)0)
                ? ((bool[])[false, true]).SelectMany(hasId =>
                    Enumerable.Range(0, Usable).Select(offset => Read(bytes, offset, hasId, pages))).OfType<PageRow>()
                : [];
        }

        var child = bytes[0] == InnerIndex ? sizeof(uint) : 0; // Its number is in the header, and before each row.
        var count = bytes[0] is InnerIndex or IndexLeaf or TableLeaf ? Math.Min(ShortAt(3), (Usable - 12) / 2) : 0;
        return Enumerable.Range(0, count)
            .Select(cell => Read(bytes, ShortAt(8 + child + (2 * cell)) + child, bytes[0] == TableLeaf, pages))
            .OfType<PageRow>();

        int ShortAt(int offset) => BinaryPrimitives.ReadUInt16BigEndian(bytes.AsSpan(offset));
    }

    /// <summary>Adds the ids of the rows in a page, if it is a leaf of a table. Any other bytes add any ids.</summary>
    public static void FindIds(ReadOnlySpan<byte> page, List<long> ids)
    {
        var count = page[0] == TableLeaf ? BinaryPrimitives.ReadUInt16BigEndian(page[3..]) : 0;
        for (var at = 8; at < Math.Min(8 + (2 * count), Usable); at += 2)
        {
            var cell = page[Math.Min(Usable, (int)BinaryPrimitives.ReadUInt16BigEndian(page[at..]))..];
            _ = TakeNumber(ref cell); // The size of the row.
            ids.Add(TakeNumber(ref cell));
        }
    }

    /// <summary>Reads a column with bytes.</summary>
    public ReadOnlyMemory<byte> Bytes(int column)
    {
        var offset = (int)_payload[0];
        for (var i = 0; i < column; i++)
        {
            offset += (int)LengthOf(_types[i]);
        }

        return _payload.AsMemory(offset, (int)LengthOf(_types[column]));
    }

    /// <summary>Reads a column with a number.</summary>
    public long Number(int column)
    {
        var bytes = Bytes(column).Span;
        long number = bytes.IsEmpty ? _types[column] - Zero : (sbyte)bytes[0];
        for (var i = 1; i < bytes.Length; i++)
        {
            number = (number << 8) | bytes[i];
        }

        return number;
    }

    /// <summary>Reads a column with 16 bytes.</summary>
    public Guid Id(int column) => new(Bytes(column).Span, bigEndian: true);

    /// <summary>Reads a column with a text or null.</summary>
    public string? Text(int column) => _types[column] == 0 ? null : Encoding.UTF8.GetString(Bytes(column).Span);

    /// <returns>Null if no row begins there.</returns>
    private static PageRow? Read(byte[] page, int offset, bool hasId, SurvivingPages pages)
    {
        ReadOnlySpan<byte> cell = page.AsSpan(0, Usable)[Math.Min(offset, Usable)..];
        var length = TakeNumber(ref cell);
        long? id = hasId ? TakeNumber(ref cell) : null;
        if (length < 2 || length > Math.Min(Array.MaxLength, (pages.Count + 1L) * Usable)
            || ReadTypes(cell, length) is not { } types)
        {
            return null;
        }

        var local = LocalBytes((int)length, hasId);
        if (local + (local < length ? sizeof(uint) : 0) > cell.Length)
        {
            return null;
        }

        var payload = new byte[length];
        cell[..local].CopyTo(payload);
        var link = cell[local..];
        for (var rest = payload.AsSpan(local); !rest.IsEmpty;)
        {
            var next = BinaryPrimitives.ReadUInt32BigEndian(link);
            if (next == 0)
            {
                break; // The rest stays zero, and the row fails its checksum.
            }

            link = pages.Read(next).Bytes;
            var part = link.Slice(sizeof(uint), Math.Min(rest.Length, Usable - sizeof(uint)));
            part.CopyTo(rest);
            rest = rest[part.Length..];
        }

        return new PageRow(id, types, payload);
    }

    /// <summary>Reads the header of a row; null unless its columns add up to the length of the row.</summary>
    private static long[]? ReadTypes(ReadOnlySpan<byte> cell, long length)
    {
        if (cell.IsEmpty || cell[0] is < 2 or > 0x7F || cell[0] > cell.Length)
        {
            return null;
        }

        Span<long> types = stackalloc long[ColumnsMax];
        var (count, total) = (0, (long)cell[0]);
        for (var header = cell[1..cell[0]]; !header.IsEmpty; count++)
        {
            var type = TakeNumber(ref header);
            if (count == ColumnsMax || type is < 0 or > uint.MaxValue)
            {
                return null;
            }

            types[count] = type;
            total += LengthOf(type);
        }

        return total == length ? types[..count].ToArray() : null;
    }

    /// <summary>Returns how much of a row SQLite keeps in its own page.</summary>
    private static int LocalBytes(int length, bool hasId)
    {
        const int Least = ((Usable - 12) * 32 / 255) - 23;
        var most = hasId ? Usable - 35 : ((Usable - 12) * 64 / 255) - 23;
        var fitting = Least + ((length - Least) % (Usable - sizeof(uint)));
        return length <= most ? length : fitting <= most ? fitting : Least;
    }

    private static long LengthOf(long type) => type switch
    {
        >= FirstBlob => (type - FirstBlob) / 2,
        Zero or One => 0,
        <= 4 => type,
        5 => 6,
        _ => 8,
    };

    /// <summary>Reads a number of 1 to 9 bytes; -1 if the bytes end before it does.</summary>
    private static long TakeNumber(ref ReadOnlySpan<byte> bytes)
    {
        var number = 0L;
        for (var i = 0; i < bytes.Length; i++)
        {
            var part = bytes[i];
            number = i == 8 ? (number << 8) | part : (number << 7) | (byte)(part & 0x7F);
            if (i == 8 || part < 0x80)
            {
                bytes = bytes[(i + 1)..];
                return number;
            }
        }

        bytes = default;
        return -1;
    }
}
