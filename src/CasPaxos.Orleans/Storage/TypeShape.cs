using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using Orleans.Serialization;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// What Orleans' binary serializer stores of a type, and of the types that its members declare. In doubt, it counts a
/// member as not stored.
/// </summary>
internal sealed class TypeShape
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>A generic type can declare ever larger ones.</summary>
    private const int TypesMax = 1000;

    private static readonly Type[] Lists =
        [typeof(List<>), typeof(HashSet<>), typeof(Queue<>), typeof(ImmutableArray<>)];

    private readonly Serializer _serializer;
    private readonly List<Type> _types = [];

    public TypeShape(Type type, Serializer serializer)
    {
        _serializer = serializer;
        IndexOf(type);
        var texts = new List<string>();
        while (texts.Count < Math.Min(_types.Count, TypesMax))
        {
            texts.Add(Describe(_types[texts.Count]));
        }

        Doubt ??= _types.Count > TypesMax ? type.Name : null;
        Line = Encoding.UTF8.GetBytes(string.Join(' ', texts));
    }

    /// <summary>The type's line in a shape (see <see cref="BinaryStateText"/>).</summary>
    public byte[] Line { get; }

    /// <summary>Names a member or a type that the serializer may not store; null if it stores all.</summary>
    public string? Doubt { get; private set; }

    public static bool IsOfFramework(Type type) => StateLayout.IsLibrary(type)
        || type.IsAssignableTo(typeof(GrainReference))
        || ProductOf(type) == ProductOf(typeof(GrainId));

    /// <summary>The name of an application's assembly may begin with "Orleans." too.</summary>
    private static string? ProductOf(Type type) =>
        type.Assembly.GetCustomAttribute<AssemblyProductAttribute>()?.Product;

    private static uint? IdOf(MemberInfo member) =>
        member.GetCustomAttribute<IdAttribute>(inherit: false)?.Id;

    private static string NameOf(MemberInfo member) => member.Name.TrimStart('<').Split('>')[0];

    /// <summary>Only a record has this method, and only the compiler can write it.</summary>
    private static bool IsRecord(Type type) =>
        type.GetMethod("op_Equality", [type, type])?.IsDefined(typeof(CompilerGeneratedAttribute)) == true;

    /// <summary>Marks a cache. JSON stores a property whatever the attributes of its hidden field say.</summary>
    private static bool IsLeftOut(MemberInfo? member) => member?.Name is not ['<', ..]
        && member?.GetCustomAttributes(inherit: false)
            .Any(static one => one is NonSerializedAttribute or Newtonsoft.Json.JsonIgnoreAttribute) == true;

    private int IndexOf(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        type = type.IsEnum ? type.GetEnumUnderlyingType() : type;
        _types.AddRange(_types.Contains(type) ? [] : [type]);
        return _types.IndexOf(type);
    }

    private string Describe(Type type)
    {
        if (type.IsInterface || !IsOfFramework(type))
        {
            // The payload names the type of an object if that is not the declared one.
            return type.IsInterface || type.IsAbstract ? "?" : DescribeOwn(type);
        }

        var inner = Array.ConvertAll(type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments, IndexOf);
        var definition = type.IsGenericType ? type.GetGenericTypeDefinition() : type;
        return type == typeof(byte[]) ? type.Name
            : type.IsSZArray || Lists.Contains(definition) ? $"[{inner[0]}"
            : definition == typeof(Dictionary<,>) ? $"{{{inner[0]},{inner[1]}"
            : type.IsDefined(typeof(GenerateSerializerAttribute)) ? Join(ListGroups(type))
            : type.Name;
    }

    private string DescribeOwn(Type type)
    {
        var groups = ListGroups(type);
        Doubt ??= AreWritten(type, groups) ? null : type.Name;
        return Join(groups);
    }

    private string Join(List<List<Member>> groups) => "=" + string.Join(
        ';', groups.Select(group => string.Join(',', group.Select(one => $"{one.Id}:{one.Name}:{IndexOf(one.Type)}"))));

    /// <summary>Lists the members in the groups of <see cref="WireField"/>, those of the base types first.</summary>
    private List<List<Member>> ListGroups(Type level)
    {
        var groups = level.BaseType is { } parent && parent != typeof(object) && parent != typeof(ValueType)
            ? ListGroups(parent)
            : [];

        // A base type such as List<T> stores items that no member declares.
        Array.ForEach(level.GenericTypeArguments, argument => IndexOf(argument));
        var members = level.GetFields(Declared).Select(static field => ((MemberInfo)field, field.FieldType))
            .Concat(level.GetProperties(Declared).Select(static one => ((MemberInfo)one, one.PropertyType)))
            .Where(static one => IdOf(one.Item1) is not null)
            .Select(static one => new Member(IdOf(one.Item1)!.Value, NameOf(one.Item1), one.Item2)).ToList();
        var parameters = level.GetMethods(Declared)
            .Where(static one => one.Name == "Deconstruct" && one.IsDefined(typeof(CompilerGeneratedAttribute)))
            .SelectMany(static one => one.GetParameters())
            .Select(static one => new Member((uint)one.Position, one.Name!, one.ParameterType.GetElementType()!))
            .Where(one => !members.Exists(member => member.Name == one.Name)).ToList();
        var lost = level.GetFields(Declared).FirstOrDefault(field =>
            !members.Concat(parameters).Any(one => one.Name == NameOf(field))
            && !IsLeftOut(field)
            && !IsLeftOut(Array.Find(level.GetProperties(Declared), one => one.Name == NameOf(field))));
        Doubt ??= lost is null || IsOfFramework(level) ? null : $"{level.Name}.{NameOf(lost)}";
        return [.. groups, .. IsRecord(level) ? [parameters] : new List<List<Member>>(), members];
    }

    /// <summary>
    /// Asks the serializer itself, because its rules are those of a source generator that can change.
    /// </summary>
    private bool AreWritten(Type type, List<List<Member>> groups)
    {
        try
        {
            var written = WireField.Parse(_serializer.SerializeToArray(RuntimeHelpers.GetUninitializedObject(type)));
            return written.Groups.Select(static one => one.Count).SequenceEqual(groups.Select(static one => one.Count));
        }
#pragma warning disable CA1031 // A property of an empty object may throw anything.
        catch (Exception)
#pragma warning restore CA1031
        {
            return false;
        }
    }

    private sealed record Member(uint Id, string Name, Type Type);
}
