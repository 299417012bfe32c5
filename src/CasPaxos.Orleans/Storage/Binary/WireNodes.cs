using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace CasPaxos.Orleans.Storage;

/// <summary>The values of a binary payload that was just read or written, as this build sees them.</summary>
internal sealed class WireNodes
{
    private readonly ShapeComparison _payload;
    private readonly Dictionary<int, object> _instances;
    private readonly ILookup<WireField, UnknownField> _unknown;
    private readonly Dictionary<WireField, PayloadNode> _nodes = [];
    private readonly Dictionary<PayloadNode, WireField> _fields = [];

    /// <param name="payload">The fields and their types.</param>
    /// <param name="instances">The objects and texts, by the positions of their fields.</param>
    public WireNodes(ShapeComparison payload, Dictionary<int, object> instances)
    {
        _payload = payload;
        _instances = instances;
        _unknown = payload.UnknownFields.ToLookup(static one => one.Owner);
        Root = Visit(payload.Root!.Content);
    }

    public PayloadNode Root { get; }

    /// <summary>Returns a hash of a field's content that needs no types.</summary>
    public static UInt128 HashOf(WireField field) => field.Content.Groups.Count == 0
        ? HashOfHead(field.Content)
        : PayloadTree.Combine([.. field.Content.Flatten().Select(one => one == field.Content
            ? HashOfHead(one)
            : PayloadTree.Combine(
                HashOfHead(one.Content),
                (ulong)one.Id,
                (uint)(one.Target is { Groups.Count: > 0 } shared ? shared.Position : 0)))]);

    public WireField FieldOf(PayloadItem item) => _fields[item.Node];

    private static UInt128 HashOfHead(WireField field) => PayloadTree.Combine(
        (uint)field.Kind,
        field.Number,
        PayloadTree.HashOf(field.Bytes.Span),
        PayloadTree.HashOf(MemoryMarshal.AsBytes(field.Type is { } type ? type.Text.AsSpan() : default)),
        (uint)field.Groups.Sum(static group => group.Count));

    /// <summary>An empty <see cref="Guid"/> and a decimal 0 have bytes.</summary>
    private static bool IsUnset(WireField field) =>
        field.IsEmpty || (field.Content.Kind == WireKind.Bytes && !field.Content.Bytes.Span.ContainsAnyExcept((byte)0));

    private PayloadNode Visit(WireField field)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (_nodes.TryGetValue(field, out var known))
        {
            return known;
        }

        var type = _payload.Objects.GetValueOrDefault(field).Present;
        var node = new PayloadNode(field.Position)
        {
            Instance = type is null && field.Bytes.IsEmpty ? null : _instances.GetValueOrDefault(field.Position),
            Type = type?.Runtime,
            Hash = type is null ? HashOf(field) : 0,
        };
        _nodes[field] = node;
        if (type is not null)
        {
            _fields[node] = field;
            VisitParts(node, field, type);
        }

        return node;
    }

    private void VisitParts(PayloadNode node, WireField field, ShapeType type)
    {
        var layout = WireCollection.Find((type.BaseCollection ?? type).Name);
        node.IsCollection = type.Kind == ShapeKind.Collection;
        node.HasKeys = layout?.Arity == 2;
        node.Unknown = [.. _unknown[field]];
        node.Entries.AddRange((layout?.TryList(field.Groups[0]) ?? []).Select(one => Visit(one.Content)));
        foreach (var (index, group) in field.Groups.Index())
        {
            foreach (var one in group)
            {
                if (type.Find(index, one.Id) is { } member)
                {
                    node.Members.Add(
                        new((index, one.Id), member.Name, member.Type.Runtime, Visit(one.Content), IsUnset(one)));
                }
            }
        }
    }
}
