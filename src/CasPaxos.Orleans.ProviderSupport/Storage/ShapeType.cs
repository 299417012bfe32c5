namespace CasPaxos.Orleans.Storage;

internal enum ShapeKind
{
    /// <summary>Nothing is known of the layout, for example because the type has a codec of its own.</summary>
    Unknown,

    /// <summary>Each value names its own type. A stored shape has <see cref="Unknown"/> in this place.</summary>
    Abstract,

    /// <summary>Null, or a value of the only argument. A stored shape has the argument in this place.</summary>
    Nullable,

    /// <summary>One of the <see cref="WireValues"/>, or an enum.</summary>
    Value,

    /// <summary>One of the <see cref="WireCollection"/>s. The arguments are the item, or the key and value.</summary>
    Collection,

    /// <summary>A class, record, struct or tuple.</summary>
    Members,

    /// <summary>One of the arguments. Format 1 lists the arguments of most generic types without a link.</summary>
    OneOf,
}

internal sealed record ShapeMember(long Id, string Name, ShapeType Type)
{
    public static ShapeMember Unnamed(long id) => new(id, $"#{id}", ShapeType.Unknown);
}

/// <summary>
/// How the binary serializer lays out a type. Types can form cycles, so each is created first and filled afterwards.
/// </summary>
internal sealed class ShapeType
{
    public static readonly ShapeType Unknown = new();

    public ShapeKind Kind { get; set; }

    /// <summary>The name of a value or collection in .NET, without the namespace.</summary>
    public string Name { get; set; } = "?";

    /// <summary>The type of this build; null in a stored shape.</summary>
    public Type? Runtime { get; init; }

    public bool IsFirstFormat { get; init; }

    public ShapeType[] Arguments { get; set; } = [];

    /// <summary>The members, in the groups of <see cref="WireField.Groups"/>.</summary>
    public List<List<ShapeMember>> Groups { get; set; } = [];

    /// <summary>The collection from which a class derives. Its items fill the first group.</summary>
    public ShapeType? BaseCollection { get; set; }

    /// <summary>The constants of an enum.</summary>
    public OrderedDictionary<string, Int128> Constants { get; } = [];

    /// <summary>The derived types that have a well-known id, which a payload has in place of their name.</summary>
    public SortedDictionary<uint, ShapeType> Derived { get; } = [];

    public ShapeMember? Find(int group, long id)
    {
        foreach (var member in group < Groups.Count ? Groups[group] : [])
        {
            if (member.Id == id)
            {
                return member;
            }
        }

        return null;
    }

    /// <summary>Makes this a type of .NET or Orleans. It stays unknown if the name is not a common one.</summary>
    public ShapeType Become(string name, params ShapeType[] arguments)
    {
        if (WireValues.Knows(name))
        {
            (Kind, Name) = (ShapeKind.Value, name);
        }
        else if (WireCollection.Find(name) is { } collection)
        {
            (Kind, Name) = (ShapeKind.Collection, name);
            Arguments = [.. arguments.Concat([Unknown, Unknown]).Take(collection.Arity)];
        }
        else if (name == "KeyValuePair`2" && arguments is [var key, var value])
        {
            Kind = ShapeKind.Members;
            Groups = [[new(0, "Key", key), new(1, "Value", value)]];
        }
        else if (name.Split('`') is ["Tuple" or "ValueTuple", _])
        {
            Kind = ShapeKind.Members;
            Groups = [[.. arguments.Select((one, i) => new ShapeMember(i + 1, i == 7 ? "Rest" : $"Item{i + 1}", one))]];
        }

        return this;
    }

    /// <summary>Returns the types of a <see cref="ShapeKind.OneOf"/> that can have written a field.</summary>
    public ShapeType[] ListCandidates(WireField field) => Array.FindAll(Arguments, one => one.Kind switch
    {
        ShapeKind.Value => WireValues.TryDecode(field, one.Name) is not null,
        ShapeKind.Collection => field.Groups is [var fields] && WireCollection.TryListStored(one, fields) is not null,
        ShapeKind.Members => one.CanHaveWritten(field.Groups),
        _ => false,
    });

    /// <summary>Format 1 lists too many parameters for a derived record. These are in an inner group.</summary>
    private bool CanHaveWritten(IReadOnlyList<List<WireField>> groups) => groups.Count == Groups.Count
        && groups[0].Count == Groups[0].Count && groups[^1].Count == Groups[^1].Count
        && groups.Index().All(group => group.Item.TrueForAll(
            field => Find(group.Index, field.Id)?.Type.CanHold(field) == true));

    private bool CanHold(WireField field) => field.IsNull || Kind switch
    {
        ShapeKind.Value => field.Content.Kind == WireKind.Fields || WireValues.TryDecode(field.Content, Name) != null,
        ShapeKind.Collection => field.Content.Kind == WireKind.Fields,
        _ => true,
    };
}
