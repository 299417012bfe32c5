using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>The code with which release 0.4 wrote shapes of format 1. Its mistakes must stay.</summary>
internal sealed class FirstShapes
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly Type[] Lists =
        [typeof(List<>), typeof(HashSet<>), typeof(Queue<>), typeof(ImmutableArray<>)];

    private readonly List<Type> _types = [];

    public static byte[] Of(IEnumerable<Type> types) => Encoding.UTF8.GetBytes(string.Join('\n', types.Select(LineOf)));

    private static string LineOf(Type type)
    {
        var shape = new FirstShapes();
        shape.IndexOf(type);
        var texts = new List<string>();
        while (texts.Count < shape._types.Count)
        {
            texts.Add(shape.Describe(shape._types[texts.Count]));
        }

        return string.Join(' ', texts);
    }

    private static uint? IdOf(MemberInfo member) =>
        member.GetCustomAttribute<IdAttribute>(inherit: false)?.Id;

    private static string NameOf(MemberInfo member) => member.Name.TrimStart('<').Split('>')[0];

    /// <summary>Only a record has this method, and only the compiler can write it.</summary>
    private static bool IsRecord(Type type) =>
        type.GetMethod("op_Equality", [type, type])?.IsDefined(typeof(CompilerGeneratedAttribute)) == true;

    private int IndexOf(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        type = type.IsEnum ? type.GetEnumUnderlyingType() : type;
        _types.AddRange(_types.Contains(type) ? [] : [type]);
        return _types.IndexOf(type);
    }

    private string Describe(Type type)
    {
        if (type.IsInterface || !TypeShape.IsOfFramework(type))
        {
            // The payload names the type of an object if that is not the declared one.
            return type.IsInterface || type.IsAbstract ? "?" : Join(ListGroups(type));
        }

        var inner = Array.ConvertAll(type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments, IndexOf);
        var definition = type.IsGenericType ? type.GetGenericTypeDefinition() : type;
        return type == typeof(byte[]) ? type.Name
            : type.IsSZArray || Lists.Contains(definition) ? $"[{inner[0]}"
            : definition == typeof(Dictionary<,>) ? $"{{{inner[0]},{inner[1]}"
            : type.IsDefined(typeof(GenerateSerializerAttribute)) ? Join(ListGroups(type))
            : type.Name;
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
        return [.. groups, .. IsRecord(level) ? [parameters] : new List<List<Member>>(), members];
    }

    private sealed record Member(uint Id, string Name, Type Type);
}
