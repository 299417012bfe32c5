using System.Diagnostics;

namespace CasPaxos.Orleans.Storage;

/// <summary>What happens to a stored member when this build reads it and writes it again.</summary>
internal enum LossKind
{
    /// <summary>The read fails.</summary>
    Unreadable,

    /// <summary>The read succeeds, but the serializer cannot write the result.</summary>
    Unwritable,

    /// <summary>The next write leaves the member out.</summary>
    Dropped,

    /// <summary>The next write stores another value.</summary>
    Changed,

    /// <summary>
    /// A computed property gives another value. That is harmless if the writer computed it too, for example from the
    /// time, but the payload does not show whether it did.
    /// </summary>
    Recomputed,

    /// <summary>The next write stores other bytes, in a format whose members cannot be compared.</summary>
    Unchecked,
}

/// <summary>A member that this build does not keep. It has no values or dictionary keys, so it may be logged.</summary>
/// <param name="Kind">What happens to the member.</param>
/// <param name="Type">The type of the state or event.</param>
/// <param name="Member">The path from there, such as <c>Lines[].Price</c>; empty for the whole payload.</param>
internal readonly record struct MemberLoss(LossKind Kind, string Type, string Member)
{
    /// <summary>Returns the name of a type as it is written in C#, without namespaces.</summary>
    public static string NameOf(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(NameOf))}>"
        : type.Name;

    public static string Join(string owner, string member) =>
        owner is "" || member is "" or ['[', ..] ? owner + member : $"{owner}.{member}";

    public override string ToString() => Join(Type, Member) + Kind switch
    {
        LossKind.Unreadable => " cannot be read.",
        LossKind.Unwritable => " cannot be written again.",
        LossKind.Dropped => " is stored, but this build would drop it.",
        LossKind.Changed => " would be written with another value than the stored one.",
        LossKind.Recomputed => " is computed, and differs from the stored value.",
        LossKind.Unchecked => " would be written with other bytes, and its members cannot be compared.",
        _ => throw new UnreachableException(),
    };
}
