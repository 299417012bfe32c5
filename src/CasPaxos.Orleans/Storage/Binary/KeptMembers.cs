using System.Text;
using Orleans.Serialization.Session;
using Orleans.Serialization.WireProtocol;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// The members of one binary state that this build does not have. Each write puts them back, so that a rollback loses
/// nothing of a newer build.
/// </summary>
internal sealed class KeptMembers
{
    private readonly ShapeComparison _read;
    private readonly WireNodes _asRead;
    private readonly HashSet<WireTypeName?> _storedNames;

    /// <param name="read">The stored record, compared with this build.</param>
    /// <param name="objects">The objects that were read from it, by the positions of their fields.</param>
    public KeptMembers(ShapeComparison read, ReferencedObjectCollection objects)
    {
        _read = read;
        var fields = read.Root!.Flatten();
        var instances = new Dictionary<int, object>();
        foreach (var field in fields.Where(static one => one.Kind is WireKind.Fields or WireKind.Bytes))
        {
            if (objects.TryGetReferencedObject((uint)field.Position) is { } value)
            {
                instances[field.Position] = value;
            }
        }

        _storedNames = [.. fields.Select(static one => one.Type)];
        _asRead = new(read, instances);
        Unknown = new(_asRead.Root);
    }

    public UnknownMembers Unknown { get; }

    /// <summary>Returns the objects of a state that was just written, by the positions of their fields.</summary>
    public Dictionary<int, object> Locate(object state, ReferencedObjectCollection written)
    {
        var objects = new Dictionary<int, object>();
        var originals = Unknown.AsRead.Originals;
        foreach (var value in StateGraph.ObjectsOf(state).Union(originals, ReferenceEqualityComparer.Instance))
        {
            if (written.GetOrAddReference(value!, out var position))
            {
                objects[(int)position] = value!;
            }
        }

        return objects;
    }

    /// <summary>Adds the members to a record that this build has just written.</summary>
    /// <param name="record">The record.</param>
    /// <param name="written">Its fields and types, which this method changes.</param>
    /// <param name="objects">The objects of the state, by the positions of their fields.</param>
    /// <exception cref="InvalidDataException">A value would be lost.</exception>
    public GrainStateRecord AddTo(GrainStateRecord record, ShapeComparison written, Dictionary<int, object> objects)
    {
        if (written.Root is null || written.Problems.Count > 0
            || (written.Declared != _read.Declared && RootTypeOf(written) != RootTypeOf(_read)))
        {
            Unknown.RequireEmpty("the state now has another type");
            return record;
        }

        var typeNumbers = written.Root.Flatten().Select(one => FindTypeNumber(one, written)).OfType<int>().ToList();
        var nodes = new WireNodes(written, objects);
        var now = Unknown.Follow(nodes.Root);
        now.Items.ForEach(item => Insert(item, nodes.FieldOf(item), written));
        var writer = new WireWriter(written.Root, FindPresentFields(now, nodes));
        if (now.Items.SelectMany(FieldsOf).Any(RefersToType) || typeNumbers.Exists(
            number => writer.Named.ElementAtOrDefault(number - 1) is not { } name
                || name.Number != number || _storedNames.Contains(name)))
        {
            UnknownMembers.RequireEmpty(now.Items, "the state contains a System.Type");
            return record;
        }

        var lines = writer.Named
            .Select(name => (_storedNames.Contains(name) ? _read : written).Shape.Resolve(name, ShapeType.Unknown))
            .Prepend(written.Shape.Root).Select(ShapeLine.Write);
        Unknown.Accept(now);
        return record with { Payload = writer.ToArray(), Shape = Encoding.UTF8.GetBytes(string.Join('\n', lines)) };
    }

    private static Type? RootTypeOf(ShapeComparison state) =>
        state.Objects.GetValueOrDefault(state.Root!).Present?.Runtime;

    /// <summary>A value of <see cref="Type"/> may be the number of a named type, and such numbers change.</summary>
    private static int? FindTypeNumber(WireField field, ShapeComparison state) =>
        field.Groups is [[{ Id: 0, Number: (ulong)SchemaType.Referenced }, { Id: 2, Kind: WireKind.Number } number]]
        && !state.Objects.ContainsKey(field)
            ? (int)number.Number
            : null;

    private static IEnumerable<UnknownField> FieldsOf(PayloadItem item) => item.Unknown!.Cast<UnknownField>();

    private static void Insert(PayloadItem item, WireField owner, ShapeComparison written)
    {
        var type = written.Objects[owner].Stored;
        foreach (var (_, index, field, member, _) in FieldsOf(item))
        {
            var group = owner.Groups[index];
            group.Insert(group.FindLastIndex(one => one.Id <= field.Id) + 1, field);
            if (type.Find(index, field.Id) is null)
            {
                type.Groups[index].Add(member);
            }
        }
    }

    private bool RefersToType(UnknownField unknown) =>
        unknown.Field.Content.Flatten().Exists(one => FindTypeNumber(one.Content, _read) is not null);

    /// <summary>An unknown member may refer to an object of a known one, and must then show its edits.</summary>
    private Dictionary<WireField, WireField> FindPresentFields(PayloadTree now, WireNodes nodes) => Unknown.AsRead.Items
        .Where(static one => one.Instance is not null)
        .Join(
            now.Items,
            static was => was.Instance,
            static same => same.Instance,
            (was, same) => (Stored: _asRead.FieldOf(was), Present: nodes.FieldOf(same)),
            ReferenceEqualityComparer.Instance)
        .DistinctBy(static pair => pair.Stored).ToDictionary();
}
