using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace CasPaxos.Registers;

/// <summary>
/// Refuses types from which JSON would silently lose data: members that are not written, or that are written but not
/// read back. Each type is checked once, when its metadata is made. Values of derived types are checked when they are
/// written.
/// </summary>
/// <remarks>
/// If a private field is behind a property with other logic, only <see cref="JsonComparison"/> can detect its loss.
/// Such a type is refused only if none of its members can be read back. Members with <see cref="JsonIgnoreAttribute"/>
/// and types with their own converter are the application's decision.
/// </remarks>
internal static class JsonLosses
{
    private const BindingFlags Public = BindingFlags.Public | BindingFlags.Instance;
    private const BindingFlags Any = Public | BindingFlags.NonPublic;

    /// <summary>The web defaults for JSON, plus public fields, which tuples consist of.</summary>
    public static readonly JsonSerializerOptions Default = new(JsonSerializerDefaults.Web)
    {
        IncludeFields = true,
        TypeInfoResolver = ReflectedJson.Resolver.WithAddedModifier(JsonComparers.Keep),
    };

    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Checked = new();

    /// <summary>
    /// Returns the same options with the check. The result for given options is always the same object, because
    /// metadata is made only once.
    /// </summary>
    public static JsonSerializerOptions Refuse(JsonSerializerOptions options) =>
        Checked.GetValue(options, static plain => new JsonSerializerOptions(plain)
        {
            TypeInfoResolver = (plain.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver())
                .WithAddedModifier(Check).WithAddedModifier(JsonStacks.Watch),
        });

    /// <summary>Explains why a value is not written that JSON has failed to read back.</summary>
    public static NotSupportedException Unreadable(Type type, RegisterKey key, Exception failure) => new(
        $"Nothing was written to register '{key}', because JSON could not read this value of type '{type}' again. " +
        "Give each class a public constructor without parameters, or mark one with [JsonConstructor] and name its " +
        "parameters like the properties. Use lists or arrays for collections. Alternatively, give the register " +
        $"another IRegisterSerializer. The reader says: {failure.Message}",
        failure);

    public static NotSupportedException Lossy(Type type, string reason) => new(
        $"JSON would lose data of type '{type}': {reason}. Alternatively, give the register another " +
        "IRegisterSerializer.");

    public static bool IsRead(JsonPropertyInfo property) =>
        property.Set is not null
        || property.AssociatedParameter is not null
        || (property.ObjectCreationHandling ?? property.Options.PreferredObjectCreationHandling)
            is JsonObjectCreationHandling.Populate;

    private static void Check(JsonTypeInfo info)
    {
        if (info.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary)
        {
            CheckCollection(info.Type);
        }
        else if (info.Kind is JsonTypeInfoKind.Object && info.PolymorphismOptions is null)
        {
            CheckObject(info);
            if (!info.Type.IsSealed)
            {
                info.OnSerializing += value => CheckExact(value, info.Type);
            }
        }
    }

    private static void CheckObject(JsonTypeInfo info)
    {
        var type = info.Type;
        if (type.IsAbstract)
        {
            throw Lossy(type, "it is abstract and cannot be created when read; name its types with [JsonDerivedType]");
        }

        var written = info.Properties.ToLookup(property => (property.AttributeProvider as MemberInfo)?.Name);
        var lost = StoredMembers(type).FirstOrDefault(member => !written[member.Name].Any(IsRead));
        if (lost is not null)
        {
            throw Lossy(
                type,
                lost is FieldInfo && !written.Contains(lost.Name)
                    ? $"its field '{lost.Name}' is not written; set JsonSerializerOptions.IncludeFields"
                    : $"its member '{lost.Name}' is written, but cannot be set when it is read; give it a public " +
                        "setter, a constructor parameter, or [JsonInclude]; or [JsonIgnore] if it may be lost");
        }

        if (!info.Properties.Any(IsRead) && type.GetFields(Any).Length > 0)
        {
            throw Lossy(type, "it has state that cannot be set when it is read; give it a JsonConverter");
        }
    }

    /// <summary>JSON contains the elements of a collection, but not its other members.</summary>
    private static void CheckCollection(Type type)
    {
        for (var level = type; level is { Namespace: var space } && space?.StartsWith("System", default) != true;)
        {
            if (StoredMembers(level).FirstOrDefault(member => member.DeclaringType == level) is { } lost)
            {
                throw Lossy(type, $"only its elements are written, but not its member '{lost.Name}'");
            }

            level = level.BaseType;
        }
    }

    private static void CheckExact(object value, Type type)
    {
        if (value.GetType() != type)
        {
            throw Lossy(
                value.GetType(),
                $"it would be written and read as its base type '{type}'; name it there with [JsonDerivedType]");
        }
    }

    /// <summary>
    /// Returns public fields, and public properties that store a value. Computed properties are left out.
    /// </summary>
    private static IEnumerable<MemberInfo> StoredMembers(Type type) =>
        type.GetFields(Public).AsEnumerable<MemberInfo>()
            .Concat(type.GetProperties(Public).Where(property =>
                property.GetMethod is { IsPublic: true }
                && property.DeclaringType!.GetField($"<{property.Name}>k__BackingField", Any) is not null))
            .Where(member => member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition != JsonIgnoreCondition.Always);
}
