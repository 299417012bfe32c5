using System.Buffers.Binary;
using CasPaxos.Sqlite.Files;

namespace CasPaxos.Sqlite.Reading;

/// <summary>
/// Names the next pages of a walk through the tree of the keys. They lie all over the file, so the system cannot read
/// ahead. A wrong guess costs only a read (rule D1). Not safe for concurrent use.
/// </summary>
/// <param name="fetch">Gets the numbers of pages that will soon be read.</param>
internal sealed class KeyReadAhead(Action<uint[]> fetch)
{
    private const int WindowMax = 16;
    private const int ParentsMax = 8;

    // Offsets in an interior page.
    private const int CountAt = 3, LastChildAt = 8, CellsAt = 12;

    private readonly List<Parent> _parents = []; // The one that was read last is the last.

    /// <summary>Returns the children of an interior page, in the order of their keys. It takes any bytes.</summary>
    public static uint[] ChildrenOf(ReadOnlySpan<byte> page)
    {
        var cells = Math.Min(BinaryPrimitives.ReadUInt16BigEndian(page[CountAt..]), (page.Length - CellsAt) / 2);
        var children = new uint[cells + 1];
        for (var i = 0; i < children.Length; i++)
        {
            var at = i < cells ? BinaryPrimitives.ReadUInt16BigEndian(page[(CellsAt + (2 * i))..]) : LastChildAt;
            children[i] = BinaryPrimitives.ReadUInt32BigEndian(page[Math.Min(at, page.Length - sizeof(uint))..]);
        }

        return children;
    }

    /// <summary>Gets each page that the walk reads, with its number, or with 0 if it comes from the log.</summary>
    public void Observe(uint number, ReadOnlySpan<byte> page)
    {
        if ((PageKind)page[0] == PageKind.IndexLeaf)
        {
            if (_parents.FindLast(one => one.Children.Contains(number))?.Visit(number) is [_, ..] next)
            {
                fetch(next);
            }
        }
        else if ((PageKind)page[0] == PageKind.IndexInterior)
        {
            // Each transaction of a walk reads the same parents again.
            var children = ChildrenOf(page);
            var parent = _parents.Find(one => one.Children.SequenceEqual(children)) ?? new(children);
            _parents.Remove(parent);
            _parents.Add(parent);
            _parents.RemoveRange(0, Math.Max(0, _parents.Count - ParentsMax));
        }
    }

    private sealed class Parent(uint[] children)
    {
        private int _last = -1;
        private int _window;
        private int _fetched;

        public uint[] Children => children;

        /// <summary>The window grows with each neighbour, so a short listing reads little in vain.</summary>
        public uint[] Visit(uint number)
        {
            var at = Array.IndexOf(children, number);
            if (at <= _last && at > _last - WindowMax)
            {
                return []; // A step lists its keys, and then reads them again.
            }

            (_window, _fetched) = at - _last is 1 or 2 ? (Math.Min(2 * (_window + 1), WindowMax), _fetched) : (0, 0);
            var first = Math.Max(at + 1, _fetched);
            (_last, _fetched) = (at, Math.Min(at + 1 + _window, children.Length));
            return children[first.._fetched];
        }
    }
}
