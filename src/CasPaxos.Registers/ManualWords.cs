using System.Text.RegularExpressions;

namespace CasPaxos.Registers;

/// <summary>
/// Says replica and shard for slot and team. Texts that are stored, or that scripts read, keep the released words, and
/// pass through here when they are shown to a person.
/// </summary>
internal static partial class ManualWords
{
    /// <summary>Leaves options, settings and addresses as they are. Pass no key or value of a register.</summary>
    public static string Of(string text) => Word().Replace(text, static word => word.Value switch
    {
        "slot" => "replica",
        "Slot" => "Replica",
        "team" => "shard",
        _ => "Shard",
    });

    [GeneratedRegex(@"(?<=^|[\s(])([Ss]lot|[Tt]eam)(?=s?('s)?[.,:;)]*(\s|$))")]
    private static partial Regex Word();
}
