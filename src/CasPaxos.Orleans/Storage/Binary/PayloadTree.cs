using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace CasPaxos.Orleans.Storage;

/// <summary>The items of a payload that was just read or written, as this build sees them.</summary>
internal sealed class PayloadTree
{
    private readonly ShapeComparison _payload;
    private readonly Dictionary<int, object> _instances;
    private readonly bool _isRead;
    private readonly Dictionary<WireField, Fingerprint> _prints = [];
    private readonly Dictionary<int, int> _holders = [];
    private readonly Dictionary<object, int> _origins;

    /// <summary>The known members that were read. A new member would make each item differ from its copy.</summary>
    private readonly Dictionary<Type, HashSet<(int, long)>> _compared;

    /// <param name="payload">The fields and their types.</param>
    /// <param name="instances">The objects and texts, by the positions of their fields.</param>
    /// <param name="read">For a written payload, the tree of the one that was read.</param>
    /// <param name="root">The outermost field, if it is not that of the payload.</param>
    public PayloadTree(
        ShapeComparison payload, Dictionary<int, object> instances, PayloadTree? read = null, WireField? root = null)
    {
        (_payload, _instances, _isRead) = (payload, instances, read is null);
        _origins = read?._origins ?? new(ReferenceEqualityComparer.Instance);
        _compared = read?._compared ?? [];
        Visit(root ?? payload.Root!, parent: null, place: null);
    }

    /// <summary>A parent comes before its children.</summary>
    public List<PayloadItem> Items { get; } = [];

    /// <summary>The objects and texts that the read has created.</summary>
    public IEnumerable<object> Originals => _origins.Keys;

    public static UInt128 Combine(params ReadOnlySpan<UInt128> parts) => HashOf(MemoryMarshal.AsBytes(parts));

    /// <summary>Returns a hash of a field's content that needs no types.</summary>
    public static UInt128 HashOf(WireField field) => field.Content.Groups.Count == 0
        ? HashOfHead(field.Content)
        : Combine([.. field.Content.Flatten().Select(one => one == field.Content ? HashOfHead(one) : Combine(
            HashOfHead(one.Content),
            (ulong)one.Id,
            (uint)(one.Target is { Groups.Count: > 0 } shared ? shared.Position : 0)))]);

    /// <summary>Returns the tree that an item would have if it were the whole state.</summary>
    public PayloadTree Below(PayloadItem item) => new(_payload, _instances, this, item.Field);

    /// <summary>True if a member has an instance from the read, and nothing but a key has that instance too.</summary>
    public bool IsOnlyHolder(PayloadMember member) => _holders.GetValueOrDefault(member.Print.Origin) == 1;

    private static UInt128 HashOf(ReadOnlySpan<byte> bytes) =>
        bytes.IsEmpty ? 0 : MemoryMarshal.Read<UInt128>(SHA256.HashData(bytes));

    private static UInt128 HashOfHead(WireField field) => Combine(
        (uint)field.Kind,
        field.Number,
        HashOf(field.Bytes.Span),
        HashOf(MemoryMarshal.AsBytes(field.Type is { } type ? type.Text.AsSpan() : default)),
        (uint)field.Groups.Sum(static group => group.Count));

    private static List<WireField> ListEntries(WireField field, ShapeType type, out bool hasKeys)
    {
        var layout = WireCollection.Find((type.BaseCollection ?? type).Name);
        hasKeys = layout?.Arity == 2;
        return layout?.TryList(field.Groups[0]) ?? [];
    }

    /// <summary>An empty <see cref="Guid"/> and a decimal 0 have bytes.</summary>
    private static bool IsUnset(WireField field) =>
        field.IsEmpty || (field.Content.Kind == WireKind.Bytes && !field.Content.Bytes.Span.ContainsAnyExcept((byte)0));

    private Fingerprint Visit(WireField field, PayloadItem? parent, object? place, bool isKey = false)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        var content = field.Content;
        if (!_prints.TryGetValue(content, out var print))
        {
            print = _prints[content] = _payload.Objects.TryGetValue(content, out var types)
                ? VisitItem(content, types.Present, parent, place)
                : VisitValue(content);
        }

        if (print.Origin > 0 && !isKey)
        {
            _holders[print.Origin] = _holders.GetValueOrDefault(print.Origin) + 1;
        }

        return print;
    }

    private Fingerprint VisitValue(WireField field)
    {
        var (value, origin) = (HashOf(field), field.Bytes.IsEmpty ? 0 : OriginOf(field));
        return new(value, origin > 0 ? (uint)origin : value, origin);
    }

    private Fingerprint VisitItem(WireField field, ShapeType type, PayloadItem? parent, object? place)
    {
        var item = new PayloadItem(field, type.Runtime!)
        {
            Parent = parent,
            Place = place,
            Instance = type.Runtime!.IsValueType ? null : _instances.GetValueOrDefault(field.Position),
            IsContainer = type.Kind == ShapeKind.Collection || type.Runtime.Assembly == typeof(ValueTuple).Assembly,
        };
        Items.Add(item);
        parent?.Children.Add(item);

        // All empty arrays of a type are one object, and so are empty immutable collections.
        var entries = ListEntries(field, type, out var hasKeys);
        var origin = item.Instance is null || (type.Kind == ShapeKind.Collection && entries is [])
            ? 0
            : OriginOf(field);
        _prints[field] = new(0, (uint)origin, origin); // For a cycle.

        var parts = hasKeys ? VisitPairs(item, entries) : entries.ConvertAll(one => Visit(one, item, place: null));
        VisitMembers(item, type);
        foreach (var member in item.Members.Where(static one => !one.IsEmpty))
        {
            var slot = Combine((uint)member.Slot.Group, (ulong)member.Slot.Id);
            parts.AddRange(new(slot, slot), member.Print);
        }

        item.Print = new(
            Combine([.. parts.Select(static one => one.Value)]), Combine([.. parts.Select(static one => one.Exact)]));
        return item.Print with { Exact = origin > 0 ? (uint)origin : item.Print.Exact, Origin = origin };
    }

    private List<Fingerprint> VisitPairs(PayloadItem dictionary, List<WireField> entries)
    {
        var parts = new List<Fingerprint>();
        foreach (var pair in entries.Chunk(2))
        {
            // Keys are matched like the items of a set.
            var key = Visit(pair[0], dictionary, place: null, isKey: true);
            parts.AddRange(key, Visit(pair[1], dictionary, key.Value));
        }

        return parts;
    }

    private void VisitMembers(PayloadItem item, ShapeType type)
    {
        if (_isRead)
        {
            _compared.TryAdd(item.Type, []);
        }

        var compared = _compared.GetValueOrDefault(item.Type);
        foreach (var (index, group) in item.Field.Groups.Index())
        {
            foreach (var field in group)
            {
                if (type.Find(index, field.Id) is not { } shape)
                {
                    continue;
                }

                var slot = (index, field.Id);
                var member = new PayloadMember(slot, shape, Visit(field, item, slot), IsUnset(field));
                if (_isRead)
                {
                    compared!.Add(slot);
                }

                if (compared?.Contains(slot) != false)
                {
                    Add(item, member);
                }
            }
        }
    }

    private static void Add(PayloadItem item, PayloadMember member)
    {
        item.Members.Add(member);
        if (!member.IsEmpty && (GeneratedMembers.AreAlike(member.Shape.Name, "Id")
            || GeneratedMembers.AreAlike(member.Shape.Name, $"{item.Type.Name}Id")))
        {
            item.Id ??= member.Print.Value;
        }
    }

    private int OriginOf(WireField field)
    {
        if (_instances.GetValueOrDefault(field.Position) is null or ValueType)
        {
            return 0;
        }

        var instance = _instances[field.Position];
        if (_isRead)
        {
            _origins.TryAdd(instance, field.Position);
        }

        return _origins.GetValueOrDefault(instance);
    }
}
