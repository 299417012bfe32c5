using System.Collections.Concurrent;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>A hash of what a type stores: its base type, its fields, their types and ids, or its constants.</summary>
internal static class TypeShape
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, long> Shapes = [];
    private static readonly ConcurrentDictionary<string, Type?> Types = [];

    /// <summary>Returns a name without the version of the assembly, which changes with each release.</summary>
    public static string NameOf(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";

    public static long Of(Type type) => Shapes.GetOrAdd(type, Compute);

    /// <returns>Null if the type no longer exists.</returns>
    public static long? Find(string name) =>
        Types.GetOrAdd(name, static name => Type.GetType(name)) is { } type ? Of(type) : null;

    private static long Compute(Type type)
    {
        var members = type.IsEnum
            ? type.GetFields(Declared | BindingFlags.Static).Select(one => $"{one.Name}={one.GetRawConstantValue()}")
            : type.GetMembers(Declared | BindingFlags.Instance).OrderBy(one => one.MetadataToken).Select(Describe);
        var text = string.Join(';', members.OfType<string>().Prepend($"{type.BaseType}"));
        return BitConverter.ToInt64(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
    }

    private static string? Describe(MemberInfo member) => (member, member.GetCustomAttribute<IdAttribute>()) switch
    {
        (FieldInfo field, var id) => $"{field.FieldType} {field.Name} {id?.Id}",
        (PropertyInfo, { } id) => $"{member.Name} {id.Id}",
        _ => null,
    };
}
