using System.Text;
using Orleans.Serialization.Session;
using Orleans.Serialization.WireProtocol;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// The stored members of one state that this build does not have. Each write puts them back, so that a rollback loses
/// nothing of a newer build. If it is not certain where a value belongs, the write is refused.
/// </summary>
/// <remarks>
/// The members of the state itself stay with the state. Those of an inner object stay with that object, by its
/// identity. An object that is gone counts as deleted, unless a new object of its type may be its copy.
/// </remarks>
internal sealed class KeptMembers
{
    private readonly ShapeComparison _read;
    private readonly Dictionary<int, object> _objectsRead = [];
    private readonly HashSet<WireField> _deleted = [];
    private readonly HashSet<WireTypeName?> _storedNames;

    /// <summary>A member that shares an object with the known members, so it cannot stand alone.</summary>
    private readonly UnknownField? _entangled;

    private HashSet<object> _familiar;

    /// <param name="read">The stored record, compared with this build.</param>
    /// <param name="objects">The objects that were read from it, by the positions of their fields.</param>
    public KeptMembers(ShapeComparison read, ReferencedObjectCollection objects)
    {
        _read = read;
        foreach (var field in read.Objects.Keys)
        {
            if (objects.TryGetReferencedObject((uint)field.Position) is { } value)
            {
                _objectsRead[field.Position] = value;
            }
        }

        _familiar = new(_objectsRead.Values, ReferenceEqualityComparer.Instance);
        _storedNames = [.. read.Root!.Flatten().Select(static one => one.Type)];
        _entangled = read.UnknownFields.Find(unknown => unknown.Field.Flatten().Exists(
            one => read.Objects.TryGetValue(one.Content, out var shared) && !IsConstant(one.Content, shared.Present)));
    }

    public IEnumerable<MemberProblem> Members => _read.UnknownFields.Select(static one => one.Loss);

    /// <summary>Returns the objects of a state that was just written, by the positions of their fields.</summary>
    public static Dictionary<int, object> Locate(object state, ReferencedObjectCollection written)
    {
        var objects = new Dictionary<int, object>();
        foreach (var value in StateGraph.ObjectsOf(state))
        {
            if (written.GetOrAddReference(value, out var position))
            {
                objects[(int)position] = value;
            }
        }

        return objects;
    }

    /// <summary>Refuses a write that cannot keep the members, unless they are all empty.</summary>
    /// <exception cref="InvalidDataException">A member has a value.</exception>
    public void RequireEmpty(string cause) => RequireEmpty(_read.UnknownFields, cause);

    /// <summary>Adds the members to a record that this build has just written.</summary>
    /// <param name="record">The record.</param>
    /// <param name="written">Its fields and types, which this method changes.</param>
    /// <param name="objects">The objects of the state, by the positions of their fields.</param>
    /// <exception cref="InvalidDataException">A value would be lost.</exception>
    public GrainStateRecord AddTo(GrainStateRecord record, ShapeComparison written, Dictionary<int, object> objects)
    {
        if (written.Root is null || written.Problems.Count > 0 || RootTypeOf(written) != RootTypeOf(_read))
        {
            RequireEmpty("the state now has another type");
            return record;
        }

        if (_entangled is not null)
        {
            throw Refusal(_entangled, "it shares an object with other members");
        }

        if (RefersToTypes(_read) || RefersToTypes(written))
        {
            RequireEmpty("the state contains a System.Type");
            return record;
        }

        Insert(written, objects);
        var writer = new WireWriter(written.Root);
        var lines = writer.Named
            .Select(name => (_storedNames.Contains(name) ? _read : written).Shape.Resolve(name, ShapeType.Unknown))
            .Prepend(written.Shape.Root).Select(ShapeLine.Write);
        return record with { Payload = writer.ToArray(), Shape = Encoding.UTF8.GetBytes(string.Join('\n', lines)) };
    }

    /// <summary>All empty arrays of a type are one object, and so are empty immutable collections.</summary>
    private static bool IsConstant(WireField field, ShapeType type) =>
        (type.Runtime!.IsArray || StateLayout.Of(type.Runtime).IsImmutable)
        && WireCollection.TryListStored(type, field.Groups[0]) is [];

    private static Type? RootTypeOf(ShapeComparison state) =>
        state.Objects.GetValueOrDefault(state.Root!).Present?.Runtime;

    /// <summary>A value of <see cref="Type"/> may be the number of a named type, and these numbers change.</summary>
    private static bool RefersToTypes(ShapeComparison state) => state.Root!.Flatten().Exists(one =>
        one.Groups is [[{ Id: 0, Number: (ulong)SchemaType.Referenced }, { Id: 2, Kind: WireKind.Number }]]
        && !state.Objects.ContainsKey(one));

    private static InvalidDataException Refusal(UnknownField unknown, string cause) =>
        new($"{unknown.Loss} This write cannot keep it, because {cause}.");

    private static void RequireEmpty(IEnumerable<UnknownField> fields, string cause)
    {
        if (fields.FirstOrDefault(static one => !one.Field.IsEmpty) is { } lost)
        {
            throw Refusal(lost, cause);
        }
    }

    private static void Insert(IEnumerable<UnknownField> fields, WireField owner, ShapeType type)
    {
        foreach (var (_, index, field, member, _) in fields)
        {
            var group = owner.Groups[index];
            group.Insert(group.FindLastIndex(one => one.Id <= field.Id) + 1, field);
            if (type.Find(index, field.Id) is null)
            {
                type.Groups[index].Add(member);
            }
        }
    }

    private void Insert(ShapeComparison written, Dictionary<int, object> objects)
    {
        var places = new Dictionary<object, WireField>(ReferenceEqualityComparer.Instance);
        var newTypes = new HashSet<Type?>();
        foreach (var (field, types) in written.Objects)
        {
            if (objects.TryGetValue(field.Position, out var value) && value.GetType() == types.Present.Runtime)
            {
                places[value] = field;
            }

            if (value is null || !_familiar.Contains(value))
            {
                newTypes.Add(types.Present.Runtime);
            }
        }

        var deleted = new List<WireField>();
        var filled = new HashSet<WireField>();
        foreach (var fields in _read.UnknownFields.GroupBy(static one => one.Owner))
        {
            var place = _objectsRead.TryGetValue(fields.Key.Position, out var value)
                ? places.GetValueOrDefault(value)
                : null;
            if (place is null && fields.Key == _read.Root)
            {
                place = written.Root;
            }

            if (place is not null && filled.Add(place))
            {
                Insert(fields, place, written.Objects[place].Stored);
            }
            else if (place is not null
                || (!_deleted.Contains(fields.Key) && newTypes.Contains(_read.Objects[fields.Key].Present.Runtime)))
            {
                RequireEmpty(fields, "its object is a struct, or was replaced by one that may be a copy");
            }
            else
            {
                deleted.Add(fields.Key);
            }
        }

        _deleted.UnionWith(deleted);
        _familiar = new(objects.Values, ReferenceEqualityComparer.Instance);
    }
}
