using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Newtonsoft.Json.Linq;

namespace CasPaxos.Orleans.Storage;

/// <summary>What JSON does not tell about a type: whether its names are members or keys, and if order counts.</summary>
internal sealed class JsonContract
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, JsonContract> Contracts = [];
    private static readonly ConcurrentDictionary<string, Type?> Types = [];

    private readonly Lazy<Dictionary<string, Member>> _members;
    private readonly HashSet<string> _removed;
    private readonly JsonDerivedTypeAttribute[] _derived;
    private readonly string _discriminator;

    private JsonContract(Type type)
    {
        Type = type;
        ItemType = FindItemType(type);
        IsUnordered = new[] { typeof(ISet<>), typeof(IReadOnlySet<>), typeof(ConcurrentBag<>) }
            .Append(typeof(System.Collections.Immutable.IImmutableSet<>))
            .Any(set => ArgumentsOf(type, set) is not null) || ValueTypeOf(type) is not null;
        _members = new(FindMembers);
        _derived = [.. type.GetCustomAttributes<JsonDerivedTypeAttribute>()];
        _discriminator = type.GetCustomAttribute<JsonPolymorphicAttribute>()?.TypeDiscriminatorPropertyName ?? "$type";
        _removed = type.GetCustomAttributes<RemovedMembersAttribute>().SelectMany(static one => one.Names)
            .Select(WithoutSeparators).ToHashSet(StringComparer.OrdinalIgnoreCase);
    }

    public Type Type { get; }

    /// <summary>The type of a collection's items or a dictionary's values; null if the type has members.</summary>
    public Type? ItemType { get; }

    public bool IsUnordered { get; }

    public static JsonContract Of(Type type) =>
        Contracts.GetOrAdd(type, static type => new(Nullable.GetUnderlyingType(type) ?? type));

    /// <summary>Finds a type in the assemblies that are loaded. A stored name never makes it load one.</summary>
    public static Type? FindType(string name) => Types.GetOrAdd(name, static name =>
    {
        try
        {
            return Type.GetType(
                name,
                static wanted => Array.Find(
                    AppDomain.CurrentDomain.GetAssemblies(), one => one.GetName().Name == wanted.Name),
                typeResolver: null);
        }
        catch (Exception failure) when (failure is ArgumentException or IOException or TypeLoadException)
        {
            return null;
        }
    });

    /// <summary>Returns the member that has a name under any of the usual naming policies.</summary>
    public Member? Find(string name) => _members.Value.GetValueOrDefault(WithoutSeparators(name));

    /// <summary>True if the application has said that a stored member may go.</summary>
    public bool IsRemoved(string name) => _removed.Contains(WithoutSeparators(name));

    /// <summary>Returns the class that a discriminator of System.Text.Json stands for; null for none.</summary>
    public Type? FindDerived(JsonElement value) => _derived is [] || value.ValueKind != JsonValueKind.Object
        ? null
        : value.EnumerateObject().Take(2).Where(one => one.NameEquals(_discriminator))
            .Select(one => Array.Find(_derived, derived => $"{derived.TypeDiscriminator}" == $"{one.Value}"))
            .FirstOrDefault()?.DerivedType;

    private static string WithoutSeparators(string name) =>
        name.Replace("_", "", StringComparison.Ordinal).Replace("-", "", StringComparison.Ordinal);

    private static Type? FindItemType(Type type)
    {
        // The names in untyped JSON may be data, like the keys of a dictionary.
        if (type == typeof(object) || type == typeof(JsonElement) || type == typeof(JsonDocument)
            || type.IsAssignableTo(typeof(JsonNode)) || type.IsAssignableTo(typeof(JToken)))
        {
            return typeof(object);
        }

        return type == typeof(string) || !type.IsAssignableTo(typeof(IEnumerable))
            ? null
            : ValueTypeOf(type) ?? ArgumentsOf(type, typeof(IEnumerable<>))?[0] ?? typeof(object);
    }

    private static Type? ValueTypeOf(Type type) =>
        (ArgumentsOf(type, typeof(IDictionary<,>)) ?? ArgumentsOf(type, typeof(IReadOnlyDictionary<,>)))?[1];

    private static Type[]? ArgumentsOf(Type type, Type definition) => type.GetInterfaces().Prepend(type)
        .FirstOrDefault(one => one.IsGenericType && one.GetGenericTypeDefinition() == definition)?.GenericTypeArguments;

    private static IEnumerable<string> NamesOf(MemberInfo member) => new[]
    {
        member.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name,
        member.GetCustomAttribute<Newtonsoft.Json.JsonPropertyAttribute>()?.PropertyName,
        member.GetCustomAttribute<DataMemberAttribute>()?.Name,
        member.Name,
    }.OfType<string>();

    private static IEnumerable<MemberInfo> MembersOf(Type? type) => type is null
        ? []
        : [.. type.GetProperties(Declared), .. type.GetFields(Declared), .. MembersOf(type.BaseType)];

    private Dictionary<string, Member> FindMembers()
    {
        var derived = _derived.Select(static one => one.DerivedType);
        var members = new Dictionary<string, Member>(StringComparer.OrdinalIgnoreCase);
        foreach (var info in derived.Prepend(Type).SelectMany(MembersOf))
        {
            var member = info is PropertyInfo property
                ? new Member(property.PropertyType, IsComputed(property))
                : new Member(((FieldInfo)info).FieldType, IsComputed: false);
            foreach (var name in NamesOf(info))
            {
                members.TryAdd(WithoutSeparators(name), member);
            }
        }

        return members;
    }

    /// <summary>A getter that only shows a field of the same name holds data, and computes nothing.</summary>
    private static bool IsComputed(PropertyInfo property) =>
        property is { SetMethod: null, GetMethod: { IsAbstract: false } getter }
        && !getter.IsDefined(typeof(CompilerGeneratedAttribute))
        && !property.DeclaringType!.GetFields(Declared)
            .Any(field => WithoutSeparators(field.Name).Equals(property.Name, StringComparison.OrdinalIgnoreCase));

    internal sealed record Member(Type Type, bool IsComputed);
}

/// <summary>Where a JSON value is in its state, and the type as which this build sees it.</summary>
internal sealed record JsonSite(JsonContract Contract, JsonSite? Outer, string Step, bool IsComputed)
{
    private const int NameLengthMax = 100;

    public JsonSite(Type root)
        : this(JsonContract.Of(root), Outer: null, Step: "", IsComputed: false)
    {
    }

    public string Path => MemberLoss.Join(Outer?.Path ?? "", Step);

    public JsonSite Item => new(JsonContract.Of(Contract.ItemType ?? typeof(object)), this, "[]", IsComputed);

    /// <summary>Returns the place of an object's property. The path shows its name only if that is no key.</summary>
    public JsonSite Enter(string name)
    {
        if (Contract.ItemType is not null)
        {
            return Item;
        }

        var member = Contract.Find(name);
        return member is null && !MayBeMember(name) ? Item : new(
            JsonContract.Of(member?.Type ?? typeof(object)),
            FindOutermostOfType(),
            name,
            IsComputed || member is { IsComputed: true });
    }

    /// <summary>False for a name that is rather a key of a dictionary, and so must not be logged.</summary>
    public static bool MayBeMember(string name) => name.Length is > 0 and <= NameLengthMax && !char.IsDigit(name[0])
        && name.All(static one => char.IsLetterOrDigit(one) || one is '_' or '$' or '<' or '>');

    /// <summary>All levels of a tree share one path, so the number of paths does not grow with the data.</summary>
    private JsonSite FindOutermostOfType()
    {
        for (var site = Outer; site is not null; site = site.Outer)
        {
            if (site.Contract == Contract)
            {
                return site;
            }
        }

        return this;
    }
}
