using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Journaling;

/// <summary>Adds the members to the contract of a class that System.Text.Json would lose.</summary>
internal static class JournalMembers
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>The stored members of each object that its class lacks. They may belong to a newer build.</summary>
    private static readonly ConditionalWeakTable<object, Dictionary<string, JsonElement>> Unknown = [];

    public static void Complete(JsonTypeInfo info)
    {
        if (info.Kind is not JsonTypeInfoKind.Object || Nullable.GetUnderlyingType(info.Type) is not null)
        {
            return;
        }

        for (var level = info.Type; level is not null; level = level.BaseType)
        {
            foreach (var member in level.GetMembers(Hidden).Where(IsStored))
            {
                AddHidden(info, member);
            }
        }

        foreach (var property in info.Properties.Where(static one => one is { Get: not null, Set: null }))
        {
            property.Set = FindSetter(property.AttributeProvider);
        }

        if (!info.Type.IsValueType && !info.Properties.Any(static one => one.IsExtensionData)
            && (info.UnmappedMemberHandling ?? info.Options.UnmappedMemberHandling) is JsonUnmappedMemberHandling.Skip)
        {
            CarryUnknown(info);
        }
    }

    /// <summary>The field of an automatic property is stored through that property.</summary>
    private static bool IsStored(MemberInfo member) => member is FieldInfo or PropertyInfo
        && member.IsDefined(typeof(IdAttribute)) && !member.IsDefined(typeof(JsonIgnoreAttribute))
        && !member.IsDefined(typeof(CompilerGeneratedAttribute));

    private static void AddHidden(JsonTypeInfo info, MemberInfo member)
    {
        if (info.Properties.Any(one => member.Equals(one.AttributeProvider) || one.Name == member.Name))
        {
            return;
        }

        var field = member as FieldInfo;
        var type = field?.FieldType ?? ((PropertyInfo)member).PropertyType;
        var property = info.CreateJsonPropertyInfo(type, member.Name);
        property.AttributeProvider = member;
        property.Get = field is not null ? field.GetValue : ((PropertyInfo)member).GetValue;
        info.Properties.Add(property);
    }

    /// <summary>Returns null for a computed member, and for one that the application excludes.</summary>
    private static Action<object, object?>? FindSetter(ICustomAttributeProvider? member) => member switch
    {
        MemberInfo one
            when one.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition is JsonIgnoreCondition.WhenReading => null,
        FieldInfo field => field.SetValue,
        PropertyInfo { SetMethod: not null } property => property.SetValue,
        PropertyInfo property =>
            FindSetter(property.DeclaringType!.GetField($"<{property.Name}>k__BackingField", Hidden)),
        _ => null,
    };

    private static void CarryUnknown(JsonTypeInfo info)
    {
        var property = info.CreateJsonPropertyInfo(typeof(Dictionary<string, JsonElement>), "(unknown members)");
        property.IsExtensionData = true;
        property.Get = static owner => Unknown.TryGetValue(owner, out var members) ? members : null;
        property.Set = static (owner, members) => Unknown.AddOrUpdate(owner, (Dictionary<string, JsonElement>)members!);
        info.Properties.Add(property);
        foreach (var name in info.Type.GetCustomAttributes<RemovedMembersAttribute>().SelectMany(one => one.Names))
        {
            info.OnDeserialized += owner => (property.Get(owner) as Dictionary<string, JsonElement>)?.Remove(name);
        }
    }
}
