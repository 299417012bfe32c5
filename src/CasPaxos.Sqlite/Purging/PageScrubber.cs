using System.Buffers.Binary;
using System.Collections;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Purging;

/// <summary>
/// Knows which bytes of a page SQLite uses (https://sqlite.org/fileformat2.html). All others may be left from deleted
/// rows: free pages, the gaps in the pages of trees, and the end of a row's last page. It does no I/O.
/// </summary>
/// <param name="read">Returns a page of one unchanging state of the file. The first page is 1.</param>
internal sealed class PageScrubber(Func<uint, byte[]> read)
{
    public const uint MapDistance = (Usable / MapEntryBytes) + 1; // A pointer map, and the pages that it describes.

    // The kinds of pages in a pointer map.
    public const byte Root = 1, Free = 2, FirstOverflow = 3, LaterOverflow = 4, Tree = 5;

    private const int Usable = LogFormat.PageBytes - CheckedFiles.ReservedBytes;
    private const int MapEntryBytes = 5;
    private const uint LockPage = ((1 << 30) / LogFormat.PageBytes) + 1; // SQLite never uses it.
    private const int OverflowBytes = Usable - sizeof(uint);
    private const int TrunkHeadBytes = 8;
    private const int LeavesMax = (Usable - TrunkHeadBytes) / sizeof(uint);

    // The first byte of a tree's page.
    private const byte InnerIndex = (byte)PageKind.IndexInterior, InnerTable = (byte)PageKind.TableInterior;
    private const byte IndexLeaf = (byte)PageKind.IndexLeaf, TableLeaf = (byte)PageKind.TableLeaf;

    private readonly Dictionary<uint, byte[]> _checked = [];
    private FreeList? _free;

    /// <summary>The number of pages in the file.</summary>
    public uint Count => NumberAt(ReadChecked(1), 28);

    /// <summary>Returns where the pointer maps describe a page. The offset is negative for a map itself.</summary>
    public static (uint Map, int Offset) FindEntry(uint number)
    {
        var place = (number - 2) % MapDistance;
        return (number - place, MapEntryBytes * ((int)place - 1));
    }

    /// <summary>Returns the first further page of each row that does not fit into a page of a tree.</summary>
    public static List<uint> ListOverflows(uint number, byte[] page) =>
        [.. ListCells(number, page).Select(static cell => cell.Overflow).Where(static first => first != 0)];

    /// <summary>Returns a page with zeros in all unused bytes, and without a checksum; null if it has them.</summary>
    /// <exception cref="StoreException">The page is damaged. A new checksum would hide that.</exception>
    public byte[]? Scrub(uint number)
    {
        if (number is 1 or LockPage || (number - 2) % MapDistance == 0)
        {
            return null; // These never hold rows.
        }

        var (use, _) = FindUse(number);
        var isUnused = use == Free && IsFreeLeaf(number);
        var (page, clean) = (isUnused ? read(number) : ReadChecked(number), new byte[LogFormat.PageBytes]);
        IEnumerable<(int Offset, int Length)> used = use switch
        {
            Free when isUnused => [],
            Free => [(0, TrunkHeadBytes + (sizeof(uint) * (int)NumberAt(page, 4)))],
            Root or Tree => ListUsed(number, page),
            FirstOverflow or LaterOverflow => [(0, NumberAt(page, 0) == 0 ? FindEndOfRow(number) : Usable)],
            _ => throw Damaged(number),
        };
        foreach (var (offset, length) in used)
        {
            (offset + length <= Usable ? page : throw Damaged(number)).AsSpan(offset, length)
                .CopyTo(clean.AsSpan(offset));
        }

        return page.AsSpan(0, Usable).SequenceEqual(clean.AsSpan(0, Usable)) ? null : clean;
    }

    private static uint NumberAt(byte[] page, int offset) => BinaryPrimitives.ReadUInt32BigEndian(page.AsSpan(offset));

    private static int ShortAt(byte[] page, int offset) => BinaryPrimitives.ReadUInt16BigEndian(page.AsSpan(offset));

    private static StoreException Damaged(uint number) =>
        StoreException.Damaged($"page {number} of its file is damaged, so the file cannot be purged.");

    private static int HeadBytesOf(byte[] page) => page[0] is InnerIndex or InnerTable ? 12 : 8;

    /// <summary>The page must add up, so that a wrong idea of a cell's length can never cut a row.</summary>
    private static List<(int Offset, int Length)> ListUsed(uint number, byte[] page)
    {
        var cells = ListCells(number, page);
        var used = cells.ConvertAll(static cell => (cell.Offset, cell.Length));
        var sum = ShortAt(page, 5) + page[7] + cells.Sum(static cell => cell.Length);
        for (var block = ShortAt(page, 1); block != 0 && sum <= Usable; block = ShortAt(page, block))
        {
            sum += Math.Max(ShortAt(page, block + 2), 1);
            used.Add((block, sizeof(uint)));
        }

        used.Add((0, HeadBytesOf(page) + (sizeof(ushort) * cells.Count)));
        return sum == Usable ? used : throw Damaged(number);
    }

    private static List<Cell> ListCells(uint number, byte[] page) =>
        page[0] is InnerIndex or InnerTable or IndexLeaf or TableLeaf
            ? [.. Enumerable.Range(0, ShortAt(page, 3))
                .Select(index => ReadCell(page, ShortAt(page, HeadBytesOf(page) + (sizeof(ushort) * index))))]
            : throw Damaged(number);

    private static Cell ReadCell(byte[] page, int offset)
    {
        var end = offset + (page[0] is InnerIndex or InnerTable ? sizeof(uint) : 0);
        var length = page[0] == InnerTable ? 0 : TakeNumber(page, ref end);
        _ = page[0] is InnerTable or TableLeaf ? TakeNumber(page, ref end) : 0; // The row id.
        var most = page[0] == TableLeaf ? Usable - 35 : ((Usable - 12) * 64 / 255) - 23;
        if (length <= most)
        {
            return new Cell(offset, Math.Max(end + (int)length - offset, sizeof(uint)), Overflow: 0, Rest: 0);
        }

        const int Least = ((Usable - 12) * 32 / 255) - 23;
        var local = Least + (int)((length - Least) % OverflowBytes);
        local = local <= most ? local : Least;
        return new Cell(offset, end + local + sizeof(uint) - offset, NumberAt(page, end + local), length - local);
    }

    /// <summary>Reads seven bits from each byte, but all eight from the ninth.</summary>
    private static long TakeNumber(byte[] page, ref int offset)
    {
        var number = 0L;
        for (var i = 0; i < 8; i++)
        {
            number = (number << 7) | (page[offset] & 0x7FL);
            if (page[offset++] < 0x80)
            {
                return number;
            }
        }

        return (number << 8) | page[offset++];
    }

    /// <summary>A wrong entry of a pointer map must not erase a page, so the list of free pages has to agree.</summary>
    /// <returns>False for a trunk.</returns>
    private bool IsFreeLeaf(uint number)
    {
        _free ??= ReadFreeList();
        var isLeaf = _free.Leaves[(int)number];
        return isLeaf != _free.Trunks.Contains(number) ? isLeaf : throw Damaged(number);
    }

    private FreeList ReadFreeList()
    {
        var count = Count;
        var free = new FreeList([], new BitArray(checked((int)count + 1)));
        for (var next = NumberAt(ReadChecked(1), 32); next != 0; next = NumberAt(ReadChecked(next), 0))
        {
            var trunk = next <= count && free.Trunks.Add(next) ? ReadChecked(next) : throw Damaged(next);
            var leaves = NumberAt(trunk, 4) <= LeavesMax ? (int)NumberAt(trunk, 4) : throw Damaged(next);
            for (var i = 0; i < leaves; i++)
            {
                var leaf = NumberAt(trunk, TrunkHeadBytes + (sizeof(uint) * i));
                free.Leaves.Set(leaf <= count ? (int)leaf : throw Damaged(next), true);
            }
        }

        return free;
    }

    /// <summary>Only the cell of a row knows how much of its last page it fills.</summary>
    private int FindEndOfRow(uint last)
    {
        var (first, before) = (last, 0L);
        for (; FindUse(first) is (LaterOverflow, var previous) && before < Count; before++)
        {
            first = previous;
        }

        var owner = FindUse(first).Parent;
        var rest = ListCells(owner, ReadChecked(owner)).Find(cell => cell.Overflow == first).Rest
            - (before * OverflowBytes);
        return rest is > 0 and <= OverflowBytes ? sizeof(uint) + (int)rest : throw Damaged(last);
    }

    private (byte Use, uint Parent) FindUse(uint number)
    {
        var (place, offset) = FindEntry(number);
        var map = ReadChecked(place);
        return (map[offset], NumberAt(map, offset + 1));
    }

    private byte[] ReadChecked(uint number)
    {
        if (!_checked.TryGetValue(number, out var page))
        {
            page = read(number);
            _checked[number] = CheckedFiles.HasChecksum(page, LogFormat.OffsetOfPage(number))
                ? page
                : throw Damaged(number);
        }

        return page;
    }

    /// <param name="Trunks">The free pages that list the other free pages.</param>
    /// <param name="Leaves">These others, by number.</param>
    private sealed record FreeList(HashSet<uint> Trunks, BitArray Leaves);

    /// <param name="Offset">Where it begins in its page.</param>
    /// <param name="Length">Its bytes in that page.</param>
    /// <param name="Overflow">The first of its further pages; 0 for none.</param>
    /// <param name="Rest">Its bytes in these pages.</param>
    private readonly record struct Cell(int Offset, int Length, uint Overflow, long Rest);
}
