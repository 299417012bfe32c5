using System.Collections.Concurrent;
using System.Reflection;
using System.Text;
using System.Text.RegularExpressions;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Contract = Newtonsoft.Json.Serialization.JsonContract;

namespace CasPaxos.Orleans.Storage;

/// <summary>How the values of a type are stored as JSON.</summary>
internal closed class JsonShape
{
    protected JsonShape(Type type, JsonShapes shapes)
    {
        Type = type;
        Name = JsonShapes.NameOf(type);
        Utf8Name = Encoding.UTF8.GetBytes(Name);
        IsAllowed = shapes.IsAllowed(Name);
    }

    public Type Type { get; }

    /// <summary>The value of <c>$type</c>.</summary>
    public string Name { get; }

    public byte[] Utf8Name { get; }

    /// <summary>False if Orleans refuses the name in a read.</summary>
    public bool IsAllowed { get; }
}

/// <summary>A number, a text or a time, which <see cref="ScalarText"/> stores exactly.</summary>
internal sealed class ScalarShape(Type type, JsonShapes shapes) : JsonShape(type, shapes);

/// <summary>A type that Newtonsoft writes and reads, with Orleans' settings.</summary>
internal sealed class ForeignShape(Type type, JsonShapes shapes) : JsonShape(type, shapes)
{
    /// <summary>That of the type's attribute, or one of Orleans.</summary>
    public JsonConverter? Converter { get; init; }

    /// <summary>False if the type's own code chooses what is stored, so that a read only has to succeed.</summary>
    public bool IsCompared { get; init; }
}

/// <summary>A member, an item or the state itself, as a read sees it before it looks at the value.</summary>
/// <param name="Declared">The declared type.</param>
/// <param name="Shapes">The shapes of the silo.</param>
internal sealed record JsonPlace(Type Declared, JsonShapes Shapes)
{
    public JsonShape Shape => field ??= Shapes.Of(Declared);

    /// <summary>What the attributes of the member or the collection ask for.</summary>
    public JsonConverter? OwnConverter { get; init; }

    public TypeNameHandling Names { get; init; } = TypeNameHandling.All;

    public JsonConverter? ItemConverter { get; init; }

    public TypeNameHandling? ItemNames { get; init; }

    public JsonConverter? Converter => OwnConverter ?? (Shape as ForeignShape)?.Converter;

    /// <summary>Applies the attributes of this place to a place within its value.</summary>
    public JsonPlace Enter(JsonPlace inner) => ItemConverter is null && ItemNames is null
        ? inner
        : inner with { OwnConverter = inner.OwnConverter ?? ItemConverter, Names = ItemNames ?? inner.Names };

    public bool WantsName(JsonShape shape, TypeNameHandling kind) =>
        Names.HasFlag(kind) || (Names.HasFlag(TypeNameHandling.Auto) && shape != Shape);
}

/// <summary>
/// Derives the shapes from Newtonsoft's contracts, so that names, attributes and constructors count as they do for
/// Orleans. Thread-safe.
/// </summary>
internal sealed partial class JsonShapes(JsonSerializerSettings settings) : DefaultContractResolver
{
    private readonly ConcurrentDictionary<Type, JsonShape> _shapes = [];
    private readonly ConcurrentDictionary<Type, JsonPlace> _places = [];
    private readonly ConcurrentDictionary<string, JsonShape> _named = [];

    public JsonSerializerSettings Settings => settings;

    public void Run(IList<SerializationCallback> callbacks, object value)
    {
        for (var index = 0; index < callbacks.Count; index++)
        {
            callbacks[index](value, settings.Context);
        }
    }

    /// <summary>Returns the name that Newtonsoft writes.</summary>
    public static string NameOf(Type type) =>
        $"{AssemblyDetails().Replace(type.FullName ?? type.Name, "")}, {type.Assembly.GetName().Name}";

    /// <summary>True for a converter of Orleans or Newtonsoft that is known to read what it writes.</summary>
    public static bool IsTrusted(JsonConverter? converter) => converter is not null
        && (converter.GetType() == typeof(Newtonsoft.Json.Converters.StringEnumConverter)
            || StateLayout.IsOfOrleans(converter.GetType()));

    public JsonShape Of(Type type) => _shapes.GetOrAdd(type, static (type, shapes) => shapes.Create(type), this);

    /// <summary>Returns a place without attributes.</summary>
    public JsonPlace PlaceOf(Type type) => _places.GetOrAdd(type, static (type, shapes) => new(type, shapes), this);

    /// <exception cref="JsonSerializationException">The type does not exist, or Orleans does not allow it.</exception>
    public JsonShape Bind(string name) =>
        _named.GetOrAdd(name, static (name, shapes) => shapes.Of(shapes.BindToType(name)), this);

    public bool IsAllowed(string name)
    {
        try
        {
            BindToType(name);
            return true;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return false;
        }
    }

    /// <summary>True if Orleans' own serializer reads a text as a type.</summary>
    public bool CanOrleansRead(string json, Type type)
    {
        try
        {
            JsonConvert.DeserializeObject(json, type, settings);
            return true;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return false;
        }
    }

    /// <summary>Returns a serializer for foreign values, which shares the ids of objects with its caller.</summary>
    public JsonSerializer NewSerializer(IReferenceResolver references)
    {
        var serializer = JsonSerializer.Create(settings);
        serializer.ReferenceResolver = references;
        return serializer;
    }

    /// <summary>Applies Newtonsoft's attributes to a member that its contract leaves out.</summary>
    public JsonProperty Describe(MemberInfo member) => CreateProperty(member, MemberSerialization.OptOut);

    /// <summary>The name of a generic type has these for its arguments, but the serializer writes none.</summary>
    [GeneratedRegex(@", (Version|Culture|PublicKeyToken)=[^,\]]*")]
    private static partial Regex AssemblyDetails();

    private static bool HasCallbacks(Contract contract) => contract.OnSerializingCallbacks.Count
        + contract.OnSerializedCallbacks.Count + contract.OnDeserializingCallbacks.Count
        + contract.OnDeserializedCallbacks.Count > 0;

    private Type BindToType(string name)
    {
        var comma = name.IndexOf(',', name.LastIndexOf(']') + 1);
        return comma < 0
            ? settings.SerializationBinder!.BindToType(null, name)
            : settings.SerializationBinder!.BindToType(name[(comma + 1)..].Trim(), name[..comma].Trim());
    }

    private JsonShape Create(Type type)
    {
        var plain = Nullable.GetUnderlyingType(type) ?? type;
        if (plain != type && Of(plain) is var inner and not ForeignShape)
        {
            return inner;
        }

        var contract = ResolveContract(type);
        var converter = contract.Converter ?? settings.Converters.FirstOrDefault(one => one.CanConvert(type));
        var isPair = type.IsGenericType && type.GetGenericTypeDefinition() == typeof(KeyValuePair<,>);
        var hasOwnCode = converter is not null || (contract.InternalConverter is not null && !isPair)
            || contract is JsonISerializableContract || (StateLayout.IsOfOrleans(plain) && !plain.IsGenericType);
        JsonShape? shape = contract switch
        {
            _ when converter is null && ScalarText.Has(type) => new ScalarShape(type, this),
            _ when hasOwnCode || plain != type || contract.OnErrorCallbacks.Count > 0 => null,
            JsonObjectContract { MissingMemberHandling: not MissingMemberHandling.Error } members =>
                StoredMembers.Describe(members, this),
            JsonArrayContract { IsMultidimensionalArray: false } or JsonDictionaryContract
                when StateLayout.IsLibrary(type) || !HasCallbacks(contract) =>
                CollectionShape.Describe((JsonContainerContract)contract, this),
            _ => null,
        };
        return shape ?? new ForeignShape(type, this) { Converter = converter, IsCompared = !hasOwnCode };
    }
}
