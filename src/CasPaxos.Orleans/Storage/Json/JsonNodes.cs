using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace CasPaxos.Orleans.Storage;

/// <summary>A property of a stored JSON object that its class lacks.</summary>
internal sealed record UnknownProperty(JsonProperty Property, MemberProblem Loss) : UnknownMember(Loss)
{
    public override bool IsEmpty => JsonNodes.IsUnset(Property.Value);

    public override UInt128 Hash => PayloadTree.HashOf(JsonMarshal.GetRawUtf8Value(Property.Value));
}

/// <summary>Walks a JSON payload beside the state that it was read into or written from.</summary>
/// <param name="shapes">The shapes of the silo.</param>
/// <param name="payload">The payload.</param>
/// <param name="objects">The objects of a read, by their ids; null for a write.</param>
internal sealed class JsonNodes(JsonShapes shapes, JsonPayload payload, IReadOnlyDictionary<string, object?>? objects)
{
    private readonly Dictionary<int, PayloadNode> _nodes = [];

    public static bool IsUnset(JsonElement json) => JsonScalars.IsDefault(json) || (JsonHead.Of(json) is var head
        && (head.Values?.GetArrayLength() == 0 || (json.ValueKind == JsonValueKind.Object
            && head is { Values: null, Reference: null } && json.GetPropertyCount() == head.Count)));

    /// <param name="json">A value of the payload.</param>
    /// <param name="value">The same in the state; null if it is not known.</param>
    public PayloadNode Visit(JsonElement json, object? value)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        json = payload.Resolve(json);
        var position = payload.PositionOf(json);
        if (_nodes.TryGetValue(position, out var known))
        {
            return known;
        }

        var head = JsonHead.Of(json);
        value = head.Id is { } id ? objects?.GetValueOrDefault(id) ?? value : value;
        var node = new PayloadNode(position) { Instance = value is "" ? null : value };
        _nodes[position] = node;
        switch (value is null ? null : shapes.Of(value.GetType()))
        {
            case ObjectShape shape when json.ValueKind == JsonValueKind.Object && head.Values is null:
                VisitMembers(node, json, head, shape, value!);
                break;
            case CollectionShape shape when head.Values is not null
                || (shape.Keys is not null && json.ValueKind == JsonValueKind.Object):
                VisitEntries(node, json, head, shape, value!);
                break;
            default:
                node.Hash = PayloadTree.HashOf(MemoryMarshal.AsBytes(JsonScalars.SortKey(json).AsSpan()));
                break;
        }

        return node;
    }

    private void VisitMembers(PayloadNode node, JsonElement json, JsonHead head, ObjectShape shape, object value)
    {
        node.Type = shape.Type;
        var unknown = new List<UnknownMember>();
        foreach (var property in json.EnumerateObject().Skip(head.Count))
        {
            var name = ScalarText.NameOf(property);
            var index = shape.IndexOf(name);
            if (index >= 0 && shape.Members[index] is { Get: not null } member
                && (!member.IsComputed || member.IsReused))
            {
                // A converter knows its own members.
                var inner = member.Place.Converter is null ? StateReader.TryGet(value, member) : null;
                if (!member.IsComputed || member.CanFill(inner))
                {
                    var child = Visit(property.Value, inner);
                    node.Members.Add(new((0, index), name, member.Place.Declared, child, IsUnset(property.Value)));
                }
            }
            else if (objects is not null && shape.IsUnknown(name))
            {
                var shown = JsonSite.MayBeMember(name) ? name : "[]";
                unknown.Add(new UnknownProperty(property, MemberProblem.Dropped(MemberLoss.NameOf(shape.Type), shown)));
            }
        }

        node.Unknown = [.. unknown];
    }

    private void VisitEntries(PayloadNode node, JsonElement json, JsonHead head, CollectionShape shape, object value)
    {
        node.Type = shape.Type;
        node.IsCollection = true;
        node.HasKeys = shape.Keys is not null;
        if (head.Values is { } values)
        {
            var items = shape.Items.List(value).ToList();
            foreach (var (index, one) in values.EnumerateArray().Index())
            {
                var (key, item) = items.ElementAtOrDefault(index);
                node.Entries.AddRange(node.HasKeys
                    ? [Visit(one.GetProperty("Key"u8), key), Visit(one.GetProperty("Value"u8), item)]
                    : [Visit(one, item)]);
            }

            return;
        }

        var byName = shape.Items.List(value).ToLookup(one => shape.Keys!.Write(one.Key!), static one => one.Value);
        foreach (var property in json.EnumerateObject().Skip(head.Count))
        {
            var name = ScalarText.NameOf(property);
            var key = new PayloadNode(0) { Hash = PayloadTree.HashOf(MemoryMarshal.AsBytes(name.AsSpan())) };
            node.Entries.AddRange(key, Visit(property.Value, byName[name].FirstOrDefault()));
        }
    }
}
