using System.Reflection;
using System.Text.Json.Serialization;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>A member of another build that this one lacks, or has in another place.</summary>
/// <param name="Hold">Names it by its path.</param>
/// <param name="WireName">Its class and id, such as <c>Line.#1</c>. A binary payload tells no more.</param>
/// <param name="IsRemoved">True if its class says that it was removed on purpose.</param>
internal sealed record MemberGap(TrimHold Hold, string WireName = "", bool IsRemoved = false);

/// <summary>
/// Names the members of a type by their paths, such as <c>Lines[].Price</c>, so that another build can look for them.
/// With the binary serializer, each name also has its place: <c>#2</c> for an id, or <c>#p2</c> for the position in a
/// record. A <c>u</c> follows for an unsigned number, which is encoded differently, and a <c>+</c> for each base class.
/// </summary>
internal sealed class MemberPaths(bool isBinary)
{
    /// <summary>Each append writes the paths again, so the deepest ones of a very large type are left out.</summary>
    private const int CharsMax = 2048;

    private const int CollectionDepthMax = 4;

    /// <summary>Returns the name of a field, or of the property that it belongs to.</summary>
    public static string NameOf(FieldInfo field) => GeneratedMembers.NameOf(field).TrimStart('_');

    public List<string> List(Type root)
    {
        var (paths, chars) = (new List<string>(), 0);
        var pending = new Queue<(string Path, Type Type, Type[] Outer)>([("", root, [])]);
        while (chars < CharsMax && pending.TryDequeue(out var next))
        {
            var (type, brackets) = Unwrap(next.Type);
            foreach (var member in next.Outer.Contains(type) ? [] : MembersOf(type))
            {
                var path = $"{(next.Path is "" ? "" : $"{next.Path}{brackets}.")}{member.Name}{member.Place}";
                paths.Add(path);
                chars += path.Length + 1;
                pending.Enqueue((path, member.Type, [.. next.Outer, type]));
            }
        }

        return paths;
    }

    /// <returns>Null if the type has the member of a path.</returns>
    public MemberGap? FindGap(Type root, string path)
    {
        var (type, walked, brackets) = (Unwrap(root).Type, "", "");
        foreach (var step in path.Split('.'))
        {
            var name = step.Split('#', '[')[0];
            var place = isBinary ? step.Split('[')[0][name.Length..] : "";
            walked = MemberLoss.Join(walked + brackets, name);
            var members = MembersOf(type);
            var member = members.Find(one => one.Place == place && (one.Name == name
                    || (place is ['#', not 'p', ..] && HasPassedNameOn(one, name, members))))
                ?? members.Find(one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
                ?? members.Find(one => place is not "" && one.Place == place);
            if (member is null)
            {
                return new(
                    new(HoldCause.UnknownMember, MemberLoss.NameOf(root), walked),
                    $"{MemberLoss.NameOf(type)}.#{place.Trim('#', 'p', 'u', '+')}",
                    IsRemoved(type, name));
            }

            if (place is not "" && (member.Place != place || (member.Name != name && IsRemoved(type, name))))
            {
                return new(new TrimHold(HoldCause.MovedMember, MemberLoss.NameOf(root), walked));
            }

            (type, brackets) = Unwrap(member.Type);
        }

        return null;
    }

    /// <summary>
    /// A member may keep its id as LegacyPrice, and leave the name Price to a new one. But UnitPrice beside a Price of
    /// the same type may as well have been inserted before it.
    /// </summary>
    private static bool HasPassedNameOn(Member member, string name, List<Member> members) =>
        member.Name == $"Legacy{name}" || member.Name == $"Old{name}"
        || (member.Name.Contains(name, StringComparison.Ordinal)
            && !members.Exists(other => other.Name == name && other.Type == member.Type));

    private static bool IsRemoved(Type type, string name) => type.GetCustomAttributes<RemovedMembersAttribute>()
        .Any(removed => removed.Names.Contains(name, StringComparer.OrdinalIgnoreCase));

    /// <summary>Returns the type of a collection's items, and any other type as it is.</summary>
    private static (Type Type, string Brackets) Unwrap(Type type)
    {
        var (contract, brackets) = (JsonContract.Of(type), "");
        for (var depth = 0; depth < CollectionDepthMax && contract.ItemType is { } item; depth++)
        {
            (contract, brackets) = (JsonContract.Of(item), brackets + "[]");
        }

        return (contract.Type, brackets);
    }

    private static string SignOf(Type type) => Type.GetTypeCode(Unwrap(type).Type)
        is TypeCode.Byte or TypeCode.UInt16 or TypeCode.UInt32 or TypeCode.UInt64 ? "u" : "";

    private static IEnumerable<Member> BinaryMembersOf(Type level)
    {
        var groups = GeneratedMembers.ListGroups(level);
        var bases = new string('+', GeneratedMembers.LevelsOf(level.BaseType)
            .Count(static one => GeneratedMembers.ListGroups(one).Count > 0));
        return from list in groups
               let prefix = list == groups[^1] ? "#" : "#p"
               from member in list
               select new Member(member.Name, $"{prefix}{member.Id}{SignOf(member.Type)}{bases}", member.Type);
    }

    private static IEnumerable<Member> NamedMembersOf(Type level) =>
        from field in level.GetFields(GeneratedMembers.Declared)
        where !field.IsDefined(typeof(NonSerializedAttribute))
        let property = Array.Find(
            level.GetProperties(GeneratedMembers.Declared), one => GeneratedMembers.AreAlike(one.Name, NameOf(field)))
        let name = JsonNameOf(property ?? (MemberInfo)field) ?? property?.Name ?? NameOf(field)
        select new Member(string.Join('_', name.Split(' ', '.', '#', '[')), "", field.FieldType);

    private static string? JsonNameOf(MemberInfo member) =>
        member.GetCustomAttribute<Newtonsoft.Json.JsonPropertyAttribute>()?.PropertyName
        ?? member.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name;

    private List<Member> MembersOf(Type type) =>
    [
        .. GeneratedMembers.LevelsOf(type).Where(static level => !level.IsEnum && !StateLayout.IsLibrary(level))
            .SelectMany(level => isBinary ? BinaryMembersOf(level) : NamedMembersOf(level)),
    ];

    private sealed record Member(string Name, string Place, Type Type);
}
