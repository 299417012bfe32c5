using System.Reflection;
using Newtonsoft.Json.Serialization;

namespace CasPaxos.Orleans.Storage;

/// <summary>A class or struct that is stored member by member.</summary>
internal sealed class ObjectShape : JsonShape
{
    private readonly Dictionary<string, int> _exact = [];
    private readonly Dictionary<string, int> _anyCase = new(StringComparer.OrdinalIgnoreCase);

    public ObjectShape(JsonObjectContract contract, JsonMember[] members, JsonShapes shapes)
        : base(contract.UnderlyingType, shapes)
    {
        Contract = contract;
        Members = members;
        foreach (var (index, member) in members.Index())
        {
            _exact.TryAdd(member.Name, index);
            _exact.TryAdd(member.EmptyName, index);
            _anyCase.TryAdd(member.Name, index);
        }

        // A class without the getter has stored the field under its own name.
        foreach (var (index, member) in members.Index())
        {
            if (member is { Field: { } field, Set: not null })
            {
                _anyCase.TryAdd(field.Name, index);
            }
        }
    }

    public JsonObjectContract Contract { get; }

    /// <summary>In the order of writing and reading.</summary>
    public JsonMember[] Members { get; }

    /// <summary>The constructor that a read calls; null if Orleans finds none.</summary>
    public ObjectConstructor<object>? Creator { get; init; }

    /// <summary>The fields that no member restores, such as caches.</summary>
    public FieldInfo[] UnstoredFields { get; init; } = [];

    public bool HasParameters { get; init; }

    /// <summary>True if a read runs code that may change a value or refuse it, so a write must be read back.</summary>
    public bool HasDoubt { get; init; }

    /// <summary>Returns the index of the member that has a stored name; -1 if there is none.</summary>
    public int IndexOf(string name) =>
        _exact.TryGetValue(name, out var index) ? index : _anyCase.GetValueOrDefault(name, -1);

    /// <summary>True for a stored member that this build lacks, and has not given up on purpose.</summary>
    public bool IsUnknown(string name) => IndexOf(name) < 0 && Contract.ExtensionDataSetter is null
        && Contract.Properties.GetClosestMatchProperty(name) is null && !JsonContract.Of(Type).IsRemoved(name);
}
