using System.Reflection;

namespace CasPaxos.Orleans.Storage;

/// <summary>Tells a member that was renamed from one whose id now belongs to another member. Pure.</summary>
internal static class MemberChange
{
    private const string Remedy = "Restore the ids, the order of a record's parameters, and the class of each member.";

    public static bool IsRemoved(ShapeType present, string name) => present.Runtime!
        .GetCustomAttributes<RemovedMembersAttribute>().Any(one => one.Names.Contains(name));

    /// <summary>Says why a stored member would not be read into its own place; null if it would, or has none.</summary>
    /// <param name="owner">The stored object.</param>
    /// <param name="stored">The type that has written the member.</param>
    /// <param name="was">The member in that type.</param>
    /// <param name="present">The type of this build.</param>
    /// <param name="now">Its member with the same group and id.</param>
    public static string? FindMove(
        WireField owner, ShapeType stored, ShapeMember was, ShapeType present, ShapeMember? now)
    {
        if (was.Name.StartsWith('#') || (now is not null && GeneratedMembers.AreAlike(was.Name, now.Name)))
        {
            return null;
        }

        if (stored.IsFirstFormat)
        {
            stored = KeepWritten(stored, owner);
        }

        if (FindMoved(was.Name, present, stored) is { } namesake && !HasPassedNameOn(was, now, namesake))
        {
            return namesake.Id == was.Id
                ? $"has moved between a type's base types, parameters and body. {Remedy}"
                : $"was stored with the id or position {was.Id}, but now has {namesake.Id}. {Remedy}";
        }

        return now is not null && (FindMoved(now.Name, stored, present) is not null || IsRemoved(present, was.Name))
            ? $"would be read into {now.Name}, which has taken the id or position {was.Id}. {Remedy}"
            : null;
    }

    /// <summary>Format 1 also lists the parameters that a derived record only passes on to its base.</summary>
    private static ShapeType KeepWritten(ShapeType stored, WireField owner) => new()
    {
        Groups = [.. stored.Groups.Zip(
            owner.Groups, static (members, fields) => members.FindAll(one => fields.Exists(has => has.Id == one.Id)))],
    };

    /// <summary>Finds a member of a type, unless the other type has that name in the same place.</summary>
    private static ShapeMember? FindMoved(string name, ShapeType type, ShapeType other) => type.Groups
        .SelectMany((group, index) => group.Where(one => GeneratedMembers.AreAlike(one.Name, name)
            && !GeneratedMembers.AreAlike(other.Find(index, one.Id)?.Name ?? "#", name)))
        .FirstOrDefault();

    /// <summary>The usual way to change a type: Price becomes LegacyPrice, and a new member is called Price.</summary>
    private static bool HasPassedNameOn(ShapeMember was, ShapeMember? now, ShapeMember namesake)
    {
        var name = was.Name.TrimStart('_');
        return now is not null && now.Name.Contains(name, StringComparison.OrdinalIgnoreCase)
            && (now.Type.Runtime != namesake.Type.Runtime || GeneratedMembers.AreAlike(now.Name, $"Legacy{name}")
                || GeneratedMembers.AreAlike(now.Name, $"Old{name}"));
    }
}
