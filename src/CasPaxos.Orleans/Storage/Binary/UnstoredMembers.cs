using System.Collections;
using System.Reflection;
using System.Runtime.Serialization;
using Newtonsoft.Json;
using static CasPaxos.Orleans.Storage.GeneratedMembers;

namespace CasPaxos.Orleans.Storage;

/// <summary>Finds members that the binary serializer leaves out, although the default one may store them.</summary>
/// <remarks>
/// A field that is marked as a cache counts too if the default serializer has another way to it, such as a property.
/// </remarks>
/// <param name="isNewtonsoft">True if the default serializer obeys Newtonsoft's attributes.</param>
internal sealed class UnstoredMembers(bool isNewtonsoft)
{
    /// <summary>Names the first such member in the types of a state; null if there is none.</summary>
    public string? Find(IReadOnlyList<Type> types)
    {
        var fields = types.SelectMany(ListUnstored).OfType<FieldInfo>().ToList();
        var found = fields.Find(field => !IsCache(field))
            ?? (fields is [] ? null : types.SelectMany(ListWaysToCaches).FirstOrDefault());
        return found is null or Type ? found?.Name : $"{found.DeclaringType!.Name}.{NameOf(found)}";
    }

    private static IEnumerable<MemberInfo> ListUnstored(Type type) =>
        from level in LevelsOf(type)
        where !TypeShape.IsOfFramework(level)
        let stored = ListGroups(level).SelectMany(static list => list).Select(static one => one.Name).ToHashSet()
        from member in level.GetMembers(Declared)
        where !stored.Contains(NameOf(member))
        select member;

    /// <summary>True if an attribute asks a JSON serializer to store or convert a member.</summary>
    private static bool IsRequested(MemberInfo member) => Attribute.GetCustomAttributes(member).Any(static one => one
        is JsonPropertyAttribute or JsonRequiredAttribute or JsonExtensionDataAttribute or JsonConverterAttribute
        or DataMemberAttribute or System.Text.Json.Serialization.JsonIncludeAttribute
        or System.Text.Json.Serialization.JsonConverterAttribute);

    /// <summary>JSON restores a property without a setter through a constructor, or by filling its object.</summary>
    private static bool CanBeFilled(Type type, PropertyInfo property) =>
        (!property.PropertyType.IsValueType && property.PropertyType != typeof(string))
        || type.GetConstructors(Declared).SelectMany(static one => one.GetParameters())
            .Any(one => AreAlike(one.Name ?? "", property.Name));

    private bool IsIgnored(MemberInfo? member) =>
        isNewtonsoft && member?.IsDefined(typeof(JsonIgnoreAttribute)) == true;

    /// <summary>JSON stores a property whatever the attributes of its hidden field say.</summary>
    private bool IsCache(FieldInfo field) => field.Name.StartsWith('<')
        ? IsIgnored(Array.Find(field.DeclaringType!.GetProperties(Declared), one => NameOf(one) == NameOf(field)))
        : IsIgnored(field) || (field.IsDefined(typeof(NonSerializedAttribute))
            && (isNewtonsoft || !field.IsPublic) && !IsRequested(field));

    private IEnumerable<MemberInfo> ListWaysToCaches(Type type)
    {
        var unstored = ListUnstored(type).ToList();
        var hasCache = unstored.OfType<FieldInfo>().Any();
        if (hasCache && (IsRequested(type) || type.IsAssignableTo(typeof(ISerializable))
            || type.IsAssignableTo(typeof(IEnumerable))))
        {
            return [type];
        }

        return unstored.OfType<PropertyInfo>().Where(property => !IsIgnored(property)
            && property.GetIndexParameters() is [] && (property.GetMethod?.IsPublic == true || IsRequested(property))
            && (property.CanWrite || CanBeFilled(type, property)));
    }
}
