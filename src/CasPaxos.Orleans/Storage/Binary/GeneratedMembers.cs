using System.Reflection;
using System.Runtime.CompilerServices;

namespace CasPaxos.Orleans.Storage;

/// <summary>The rules by which Orleans' source generator chooses the members of a type, and their ids.</summary>
internal static class GeneratedMembers
{
    public const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>Lists the base types, and then the type itself.</summary>
    public static List<Type> LevelsOf(Type? type) =>
        type is null || type == typeof(object) || type == typeof(ValueType) ? [] : [.. LevelsOf(type.BaseType), type];

    /// <summary>The hidden field of a property has the property's name.</summary>
    public static string NameOf(MemberInfo member) =>
        member.Name.Split('.')[^1].TrimStart('<').Split('>')[0];

    /// <summary>True for the names of a field, a property and a parameter that belong together.</summary>
    public static bool AreAlike(string left, string right) =>
        left.AsSpan().TrimStart('_').Equals(right.AsSpan().TrimStart('_'), StringComparison.OrdinalIgnoreCase);

    /// <summary>Lists the groups that a type adds to those of its base types.</summary>
    public static List<List<Member>> ListGroups(Type level)
    {
        if (level.IsDefined(typeof(SerializerTransparentAttribute), inherit: false))
        {
            return [];
        }

        var properties = level.GetProperties(Declared).Where(static one => one.GetMethod?.IsAbstract == false).ToList();
        var members = level.GetFields(Declared).Where(static one => !one.IsDefined(typeof(NonSerializedAttribute)))
            .Select(static one => (Info: (MemberInfo)one, Type: one.FieldType))
            .Concat(properties.Select(static one => (Info: (MemberInfo)one, Type: one.PropertyType)))
            .Where(static one => IdOf(one.Info) is not null)
            .Select(static one => new Member(IdOf(one.Info)!.Value, NameOf(one.Info), one.Type))
            .DistinctBy(static one => one.Id).OrderBy(static one => one.Id).ToList();
        if (FindParameters(level, properties) is not { } parameters)
        {
            return [members];
        }

        // A parameter that a derived record only passes on has no property at this level.
        var positional =
            from parameter in parameters
            from property in properties
            where AreAlike(property.Name, parameter.Name!) && property.PropertyType == parameter.ParameterType
                && !members.Exists(one => one.Name == property.Name)
            select new Member(IdOf(parameter) ?? (uint)parameter.Position, property.Name, property.PropertyType);
        return [[.. positional.OrderBy(static one => one.Id)], members];
    }

    /// <summary>True if a parameter has an id that is not its position.</summary>
    public static bool HasNumberedParameters(Type type) => LevelsOf(type)
        .SelectMany(static level => level.GetConstructors(Declared)).SelectMany(static one => one.GetParameters())
        .Any(static one => IdOf(one) is { } id && id != one.Position);

    public static bool IsByCompiler(MemberInfo? member) =>
        member?.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false) == true;

    private static uint? IdOf(ICustomAttributeProvider member) =>
        member.GetCustomAttributes(typeof(IdAttribute), inherit: false) is [IdAttribute one] ? one.Id : null;

    /// <returns>Null if the type has no group for the parameters of its constructor.</returns>
    private static ParameterInfo[]? FindParameters(Type level, List<PropertyInfo> properties)
    {
        var isRecord = IsByCompiler(level.GetMethod("op_Equality", [level, level]));
        var parameters = level.GetConstructors(Declared).Where(static one => !IsByCompiler(one))
            .OrderBy(static one => one.MetadataToken).Select(static one => one.GetParameters())
            .FirstOrDefault(list => isRecord || (list is not [] && list.All(parameter => properties.Exists(
                one => one.Name == parameter.Name && IsByCompiler(one.GetMethod) && IsByCompiler(one.SetMethod)))));
        var chosen = level.CustomAttributes
            .Where(static one => one.AttributeType == typeof(GenerateSerializerAttribute))
            .SelectMany(static one => one.NamedArguments)
            .Where(one => one.MemberName == nameof(GenerateSerializerAttribute.IncludePrimaryConstructorParameters))
            .Select(static one => one.TypedValue.Value as bool?).FirstOrDefault();
        return chosen ?? (isRecord || parameters is not null) ? parameters ?? [] : null;
    }

    internal sealed record Member(uint Id, string Name, Type Type);
}
