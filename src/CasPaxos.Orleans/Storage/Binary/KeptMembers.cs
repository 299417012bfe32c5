using System.Runtime.CompilerServices;
using System.Text;
using Orleans.Serialization.Session;
using Orleans.Serialization.WireProtocol;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// The stored members of one state that this build does not have. Each write puts them back, so that a rollback loses
/// nothing of a newer build.
/// </summary>
/// <remarks>
/// The members of the state itself stay with the state. Those of an inner item stay with that item, or with what
/// <see cref="ItemMatcher"/> finds to be its copy. Any other item that is gone counts as deleted.
/// </remarks>
internal sealed class KeptMembers
{
    private readonly ShapeComparison _read;
    private readonly PayloadTree _asRead;
    private readonly HashSet<WireTypeName?> _storedNames;
    private readonly HashSet<Type> _ownerTypes;

    /// <summary>The members of each object that the state has had. It may leave the state and return later.</summary>
    private readonly ConditionalWeakTable<object, UnknownField[]> _byObject = [];

    /// <summary>The state at its last read or write.</summary>
    private PayloadTree _last;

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
        _ownerTypes = [.. read.UnknownFields.Select(one => read.Objects[one.Owner].Present.Runtime!)];
        _last = _asRead = new(read, instances);
        var unknown = read.UnknownFields.ToLookup(static one => one.Owner);
        _asRead.Items.ForEach(item => Remember(item, [.. unknown[item.Field]]));
    }

    public IEnumerable<MemberProblem> Members => _read.UnknownFields.Select(static one => one.Loss);

    /// <summary>The members that the last write has deleted with an item, while it added one of that type.</summary>
    public IReadOnlyList<MemberProblem> Replaced { get; private set; } = [];

    /// <summary>Returns the objects of a state that was just written, by the positions of their fields.</summary>
    public Dictionary<int, object> Locate(object state, ReferencedObjectCollection written)
    {
        var objects = new Dictionary<int, object>();
        foreach (var value in StateGraph.ObjectsOf(state).Union(_asRead.Originals, ReferenceEqualityComparer.Instance))
        {
            if (written.GetOrAddReference(value!, out var position))
            {
                objects[(int)position] = value!;
            }
        }

        return objects;
    }

    /// <summary>Refuses a write that cannot keep the members, unless they are all empty.</summary>
    /// <exception cref="InvalidDataException">A member has a value.</exception>
    public void RequireEmpty(string cause) => RequireEmpty(_last.Items, cause);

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
            RequireEmpty("the state now has another type");
            return record;
        }

        var typeNumbers = written.Root.Flatten().Select(one => FindTypeNumber(one, written)).OfType<int>().ToList();
        var now = new PayloadTree(written, objects, _asRead);
        PassOn(now);
        now.Items.ForEach(item => Insert(item, written.Objects[item.Field].Stored));
        var writer = new WireWriter(written.Root, FindPresentFields(now));
        if (now.Items.SelectMany(static one => one.Unknown!).Any(RefersToType) || typeNumbers.Exists(
            number => writer.Named.ElementAtOrDefault(number - 1) is not { } name
                || name.Number != number || _storedNames.Contains(name)))
        {
            RequireEmpty(now.Items, "the state contains a System.Type");
            return record;
        }

        var lines = writer.Named
            .Select(name => (_storedNames.Contains(name) ? _read : written).Shape.Resolve(name, ShapeType.Unknown))
            .Prepend(written.Shape.Root).Select(ShapeLine.Write);
        _last = now;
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

    private static IEnumerable<MemberProblem> ListValues(IEnumerable<PayloadItem> items) => items
        .SelectMany(static one => one.Unknown!).Where(static one => !one.Field.IsEmpty).Select(static one => one.Loss);

    private static void RequireEmpty(List<PayloadItem> items, string cause)
    {
        if (ListValues(items).FirstOrDefault() is { } lost)
        {
            throw new InvalidDataException($"{lost} This write cannot keep it, because {cause}.");
        }
    }

    private static void Insert(PayloadItem owner, ShapeType type)
    {
        foreach (var (_, index, field, member, _) in owner.Unknown!)
        {
            var group = owner.Field.Groups[index];
            group.Insert(group.FindLastIndex(one => one.Id <= field.Id) + 1, field);
            if (type.Find(index, field.Id) is null)
            {
                type.Groups[index].Add(member);
            }
        }
    }

    private bool RefersToType(UnknownField unknown) =>
        unknown.Field.Content.Flatten().Exists(one => FindTypeNumber(one.Content, _read) is not null);

    private void Remember(PayloadItem item, UnknownField[] fields)
    {
        item.Unknown = item.Instance is not null && _ownerTypes.Contains(item.Type)
            ? _byObject.GetOrAdd(item.Instance, fields)
            : fields;
    }

    /// <summary>Gives each item the members that it had before, itself or as its original.</summary>
    private void PassOn(PayloadTree now)
    {
        var matcher = new ItemMatcher(_last, now);
        var copied = FindInTransactions(now);
        now.Items.ForEach(item => Remember(
            item, copied.GetValueOrDefault(item.Field) ?? matcher.PartnerOf(item)?.Unknown ?? []));

        var kept = now.Items.Select(static one => one.Unknown).ToHashSet();
        var added = now.Items.Where(one => matcher.PartnerOf(one) is null).Select(static one => one.Type).ToHashSet();
        var replaced = _last.Items.Where(
            one => !kept.Contains(one.Unknown) && (one.Parent is null || added.Contains(one.Type)));
        Replaced = [.. ListValues(replaced).Distinct()];
    }

    /// <summary>Each transaction edits a deep copy of the latest state, which is stored beside that one.</summary>
    private Dictionary<WireField, UnknownField[]> FindInTransactions(PayloadTree now)
    {
        var found = new Dictionary<WireField, UnknownField[]>();
        var former = _last.Items.FindAll(static one => one.IsTransactionalState);
        if (former is not [.., var latest])
        {
            return found;
        }

        var unknown = _last.Items.ToDictionary(static one => one.Field, static one => one.Unknown!);
        foreach (var copy in now.Items.Where(
            one => one.IsTransactionalState && !former.Exists(was => ItemMatcher.AreSameObject(was, one))))
        {
            var tree = now.Below(copy);
            var matcher = new ItemMatcher(_last.Below(latest), tree);
            foreach (var item in tree.Items)
            {
                found[item.Field] = matcher.PartnerOf(item) is { } was ? unknown[was.Field] : [];
            }
        }

        return found;
    }

    /// <summary>An unknown member may refer to an object of a known one, and must then show its edits.</summary>
    private Dictionary<WireField, WireField> FindPresentFields(PayloadTree now) => _asRead.Items
        .Where(static one => one.Instance is not null)
        .Join(
            now.Items,
            static was => was.Instance,
            static same => same.Instance,
            static (was, same) => (Stored: was.Field, Present: same.Field),
            ReferenceEqualityComparer.Instance)
        .DistinctBy(static pair => pair.Stored).ToDictionary();
}
