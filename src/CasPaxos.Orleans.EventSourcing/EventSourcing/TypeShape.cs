using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>A hash of what a type stores: its base type, its fields, their types and ids, or its constants.</summary>
internal static class TypeShape
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>
    /// Up to release 0.5, a negative constant had the sign of the writer's culture. These are the signs of ICU and
    /// Windows, which this process may not have.
    /// </summary>
    private static readonly string[] MinusSigns =
    [
        "\u2212", "\u061C-", "\u200E-", "\u200F-", "\u200E\u2212", "\u200F\u2212", "\u200E-\u200E", "\u200F-\u200F",
    ];

    private static readonly ConcurrentDictionary<(Type Type, string Minus), long> Shapes = [];
    private static readonly ConcurrentDictionary<string, Type?> Types = [];

    /// <summary>Returns a name without the version of the assembly, which changes with each release.</summary>
    public static string NameOf(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";

    public static long Of(Type type) => Of(type, "-");

    /// <summary>True if a type still exists, and has the shape that was stored for it.</summary>
    public static bool Matches(string name, long stored) =>
        Types.GetOrAdd(name, static name => Type.GetType(name)) is { } type
        && (Of(type) == stored
            || MinusSigns.Append(NumberFormatInfo.CurrentInfo.NegativeSign).Any(minus => Of(type, minus) == stored));

    private static long Of(Type type, string minus) =>
        Shapes.GetOrAdd((type, minus), static key => Compute(key.Type, new() { NegativeSign = key.Minus }));

    private static long Compute(Type type, NumberFormatInfo numbers)
    {
        var members = type.IsEnum
            ? type.GetFields(Declared | BindingFlags.Static)
                .Select(one => string.Create(numbers, $"{one.Name}={one.GetRawConstantValue()}"))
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
