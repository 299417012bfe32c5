using System.Buffers.Binary;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Purging;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Reading;

/// <summary>
/// Fetches what <c>incremental_vacuum</c> will read to remove the last pages of a file: the list of the free pages,
/// which it searches for each of them, the pages that move, and those that point to them. A wrong guess costs only a
/// read (rule D1). The pages are described in https://sqlite.org/fileformat2.html. For one use.
/// </summary>
/// <param name="read">Reads a page by its number. It may give any bytes.</param>
internal sealed class VacuumReadAhead(Action<uint, Span<byte>> read)
{
    private const int RemovedMax = 256;

    /// <summary>The step writes most of the fetched pages to the log, and the users' commit waits for that.</summary>
    private const int FetchedMax = 32;

    // Offsets in the first page, and in a trunk: a free page that lists others, its leaves.
    private const int CountAt = 28, FirstTrunkAt = 32, FreeCountAt = 36;
    private const int LeafCountAt = 4, LeavesAt = 8;

    private readonly Dictionary<uint, byte[]> _fetched = [];
    private readonly HashSet<uint> _moving = []; // The last pages that still need a free one to move into.
    private uint _count;

    /// <returns>For how many of the last pages it has fetched all that is needed; 1 or more.</returns>
    public int Run()
    {
        var first = new byte[LogFormat.PageBytes];
        read(1, first);
        _count = NumberAt(first, CountAt);
        var (removed, free) = (0, Math.Min(NumberAt(first, FreeCountAt), _count));
        for (; removed < Math.Min(RemovedMax, free) && _fetched.Count < FetchedMax; removed++)
        {
            FetchForMove(_count - (uint)removed);
        }

        WalkFreeList(NumberAt(first, FirstTrunkAt), free, removed);
        return Math.Max(1, removed);
    }

    private static uint NumberAt(byte[] page, int offset) => BinaryPrimitives.ReadUInt32BigEndian(page.AsSpan(offset));

    private static List<uint> LeavesOf(byte[] trunk) =>
    [
        .. Enumerable.Range(0, (int)Math.Min(NumberAt(trunk, LeafCountAt), (trunk.Length - LeavesAt) / sizeof(uint)))
            .Select(index => NumberAt(trunk, LeavesAt + (sizeof(uint) * index))),
    ];

    /// <summary>Returns the pages whose entries in the pointer maps name this one as their parent.</summary>
    private static List<uint> ListChildren(uint number, byte[] page, byte use)
    {
        try
        {
            return use != PageScrubber.Tree ? [NumberAt(page, 0)]
                : (PageKind)page[0] is PageKind.IndexInterior or PageKind.TableInterior
                    ? [.. KeyReadAhead.ChildrenOf(page), .. PageScrubber.ListOverflows(number, page)]
                    : PageScrubber.ListOverflows(number, page);
        }
        catch (Exception failure) when (failure is StoreException or IndexOutOfRangeException or ArgumentException)
        {
            return []; // The writer has changed it meanwhile.
        }
    }

    /// <summary>Free pages and pointer maps do not move.</summary>
    private void FetchForMove(uint number)
    {
        var (place, offset) = PageScrubber.FindEntry(number);
        if (offset >= 0 && Fetch(place) is { } map && map[offset] != PageScrubber.Free && Fetch(number) is { } page)
        {
            _moving.Add(number);
            Fetch(NumberAt(map, offset + 1));
            ListChildren(number, page, use: map[offset]).ForEach(FetchMapOf);
        }
    }

    private void WalkFreeList(uint trunk, uint free, int removed)
    {
        var (page, seen) = (new byte[LogFormat.PageBytes], new HashSet<uint>());

        // Rather too small: a free page that SQLite never takes would leave each guess one page short.
        var final = _count - free - Math.Min((free / (PageScrubber.MapDistance - 1)) + 3, _count - free);
        for (; IsInFile(trunk) && seen.Add(trunk); trunk = NumberAt(page, 0))
        {
            read(trunk, page);
            if (_moving.Count > 0 || trunk > _count - removed)
            {
                Rehearse(trunk, LeavesOf(page), final, removed);
            }
        }
    }

    /// <summary>
    /// Does to a copy of a trunk what SQLite will do, from the last page down. A free page leaves the list, and any
    /// other moves into the first free one below the final size of the file.
    /// </summary>
    private void Rehearse(uint trunk, List<uint> leaves, uint final, int removed)
    {
        for (var number = _count; number > _count - removed; number--)
        {
            if (!_moving.Contains(number))
            {
                trunk = Take(number, trunk, leaves);
            }
            else if ((trunk < final ? trunk : leaves.Find(leaf => leaf <= final)) is > 0 and var target)
            {
                _moving.Remove(number);
                FetchMapOf(target);
                trunk = Take(target, trunk, leaves);
            }
        }
    }

    /// <summary>Takes a free page as SQLite does. The first leaf replaces a trunk, and is read for that.</summary>
    /// <returns>The trunk afterwards; 0 for none.</returns>
    private uint Take(uint number, uint trunk, List<uint> leaves)
    {
        if (number == trunk)
        {
            trunk = leaves.FirstOrDefault();
            leaves.Remove(trunk);
            Fetch(trunk);
        }
        else if (leaves.IndexOf(number) is >= 0 and var index)
        {
            leaves[index] = leaves[^1];
            leaves.RemoveAt(leaves.Count - 1);
        }

        return trunk;
    }

    private bool IsInFile(uint number) => number > 1 && number <= _count;

    private void FetchMapOf(uint number) => Fetch(IsInFile(number) ? PageScrubber.FindEntry(number).Map : 0);

    private byte[]? Fetch(uint number)
    {
        if (!_fetched.TryGetValue(number, out var page) && IsInFile(number))
        {
            read(number, page = _fetched[number] = new byte[LogFormat.PageBytes]);
        }

        return page;
    }
}
