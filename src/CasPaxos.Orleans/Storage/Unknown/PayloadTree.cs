using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace CasPaxos.Orleans.Storage;

/// <summary>The items of a payload that was just read or written, with what tells them apart.</summary>
internal sealed class PayloadTree
{
    private readonly bool _isRead;
    private readonly Dictionary<PayloadNode, Fingerprint> _prints = [];
    private readonly Dictionary<int, int> _holders = [];
    private readonly Dictionary<object, int> _origins;

    /// <summary>The known members that were read. A new member would make each item differ from its copy.</summary>
    private readonly Dictionary<Type, HashSet<(int, long)>> _compared;

    /// <param name="root">The outermost value.</param>
    /// <param name="read">For a written payload, the tree of the one that was read.</param>
    public PayloadTree(PayloadNode root, PayloadTree? read = null)
    {
        _isRead = read is null;
        _origins = read?._origins ?? new(ReferenceEqualityComparer.Instance);
        _compared = read?._compared ?? [];
        Visit(root, parent: null, place: null);
    }

    /// <summary>A parent comes before its children.</summary>
    public List<PayloadItem> Items { get; } = [];

    /// <summary>The objects and texts that the read has created.</summary>
    public IEnumerable<object> Originals => _origins.Keys;

    public static UInt128 Combine(params ReadOnlySpan<UInt128> parts) => HashOf(MemoryMarshal.AsBytes(parts));

    public static UInt128 HashOf(ReadOnlySpan<byte> bytes) =>
        bytes.IsEmpty ? 0 : MemoryMarshal.Read<UInt128>(SHA256.HashData(bytes));

    /// <summary>Returns the tree that an item would have if it were the whole state.</summary>
    public PayloadTree Below(PayloadItem item) => new(item.Node, this);

    /// <summary>True if a member has an instance from the read, and nothing but a key has that instance too.</summary>
    public bool IsOnlyHolder(PayloadMember member) => _holders.GetValueOrDefault(member.Print.Origin) == 1;

    private Fingerprint Visit(PayloadNode node, PayloadItem? parent, object? place, bool isKey = false)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (!_prints.TryGetValue(node, out var print))
        {
            print = _prints[node] = node.Type is null ? VisitValue(node) : VisitItem(node, parent, place);
        }

        if (print.Origin > 0 && !isKey)
        {
            _holders[print.Origin] = _holders.GetValueOrDefault(print.Origin) + 1;
        }

        return print;
    }

    private Fingerprint VisitValue(PayloadNode node)
    {
        var origin = OriginOf(node);
        return new(node.Hash, origin > 0 ? (uint)origin : node.Hash, origin);
    }

    private Fingerprint VisitItem(PayloadNode node, PayloadItem? parent, object? place)
    {
        var item = new PayloadItem(node, node.Type!)
        {
            Parent = parent,
            Place = place,
            Instance = node.Type!.IsValueType ? null : node.Instance,
            IsContainer = node.IsCollection || node.Type.Assembly == typeof(ValueTuple).Assembly,
        };
        Items.Add(item);
        parent?.Children.Add(item);

        // All empty arrays of a type are one object, and so are empty immutable collections.
        var origin = item.Instance is null || (node.IsCollection && node.Entries is []) ? 0 : OriginOf(node);
        _prints[node] = new(0, (uint)origin, origin); // For a cycle.

        var parts = node.HasKeys ? VisitPairs(item) : node.Entries.ConvertAll(one => Visit(one, item, place: null));
        VisitMembers(item);
        foreach (var member in item.Members.Where(static one => !one.IsEmpty))
        {
            var slot = Combine((uint)member.Slot.Group, (ulong)member.Slot.Id);
            parts.AddRange(new(slot, slot), member.Print);
        }

        item.Print = new(
            Combine([.. parts.Select(static one => one.Value)]), Combine([.. parts.Select(static one => one.Exact)]));
        return item.Print with { Exact = origin > 0 ? (uint)origin : item.Print.Exact, Origin = origin };
    }

    private List<Fingerprint> VisitPairs(PayloadItem dictionary)
    {
        var parts = new List<Fingerprint>();
        foreach (var pair in dictionary.Node.Entries.Chunk(2))
        {
            // Keys are matched like the items of a set.
            var key = Visit(pair[0], dictionary, place: null, isKey: true);
            parts.AddRange(key, Visit(pair[1], dictionary, key.Value));
        }

        return parts;
    }

    private void VisitMembers(PayloadItem item)
    {
        if (_isRead)
        {
            _compared.TryAdd(item.Type, []);
        }

        var compared = _compared.GetValueOrDefault(item.Type);
        foreach (var (slot, name, type, value, isEmpty) in item.Node.Members)
        {
            var member = new PayloadMember(slot, type, Visit(value, item, slot), isEmpty);
            if (_isRead)
            {
                compared!.Add(slot);
            }

            if (compared?.Contains(slot) != false)
            {
                Add(item, member, name);
            }
        }
    }

    private static void Add(PayloadItem item, PayloadMember member, string name)
    {
        item.Members.Add(member);
        if (!member.IsEmpty
            && (GeneratedMembers.AreAlike(name, "Id") || GeneratedMembers.AreAlike(name, $"{item.Type.Name}Id")))
        {
            item.Id ??= member.Print.Value;
        }
    }

    private int OriginOf(PayloadNode node)
    {
        if (node.Instance is null or ValueType)
        {
            return 0;
        }

        if (_isRead)
        {
            _origins.TryAdd(node.Instance, node.Position);
        }

        return _origins.GetValueOrDefault(node.Instance);
    }
}
