using System.Globalization;
using System.Security.Cryptography;
using CasPaxos.Reconfiguration;
using CasPaxos.Roots;

namespace CasPaxos.Partitions;

/// <summary>
/// Finds the partition of a key. Stored data is found by this function, so its results must never change
/// (docs/internals/design.md, From key to partition).
/// </summary>
internal static class Partition
{
    public const int Count = 4096;

    /// <summary>Stands for the keys that always belong to the first team.</summary>
    public const int Home = -1;

    /// <summary>The key of a part shows at least so many characters of its root.</summary>
    private const int BeginningChars = 255;

    /// <summary>In the key of a part, one of these follows the root.</summary>
    private const string Ends = "\0\u0001";

    private const int IdChars = 32;

    /// <summary>The index that ends the key of a first part.</summary>
    private const string FirstIndex = "0000000000000000";

    /// <summary>A session in a sick team would block the locks of healthy ones.</summary>
    private static readonly string[] HomePrefixes =
        [ConfigurationRecord.Key.Text, "membership/", "coordination/sessions/"];

    /// <summary>
    /// Keys in which two segments name a grain, after so many others. A grain's states, its events and its entry in the
    /// directory share a partition, so an activation needs one team. Reminders name their grain in another way.
    /// </summary>
    private static readonly (string Prefix, int Skipped)[] GrainPrefixes =
        [("grains/", 1), ("directory/", 3), ("caspaxos/logs/orleans/events/", 1), ("reminders/", 1)];

    /// <summary>Returns 0 to 4,095, or <see cref="Home"/>. A part is with its root.</summary>
    public static int Of(RegisterKey key)
    {
        var text = key.Text;
        if (text[0] == '\0' && PartKeys.TrySplit(text, out var root, out var hash))
        {
            return OfRoot(root, hash);
        }

        return text.Length <= BeginningChars || !PartKeys.IsLong(key) ? OfWhole(text)
            : OfBeginning(text) ?? OfHash(Convert.ToHexStringLower(SHA256.HashData(key.ToUtf8())));
    }

    /// <summary>Returns the partition of all keys with a prefix; null if they may be in several.</summary>
    public static int? OfPrefix(string prefix) =>
        PartKeys.Contains(prefix) ? OfParts(prefix)
        : prefix.StartsWith('\0') ? null
        : OfBeginning(prefix);

    /// <summary>Returns the partition of a grain's states.</summary>
    /// <param name="grain">Its type and its key, escaped as in the key of a state, with a slash between them.</param>
    public static int OfGrain(string grain) => Hash(grain);

    private static int OfRoot(ReadOnlySpan<char> root, ReadOnlySpan<char> hash) =>
        hash.IsEmpty ? OfWhole(root) : OfBeginning(root) ?? OfHash(hash);

    /// <summary>A prefix that ends before the index asks for the parts of one value or log, and of no other.</summary>
    private static int? OfParts(string prefix)
    {
        var text = prefix.AsSpan(PartKeys.Prefix.Length);
        return text is [.., '/'] && text.Length > IdChars + 2 && Ends.Contains(text[^(IdChars + 2)])
            && Guid.TryParseExact(text[^(IdChars + 1)..^1], "N", out _)
            && PartKeys.TrySplit(prefix + FirstIndex, out var root, out var hash)
            ? OfRoot(root, hash)
            : OfBeginning(text.IndexOfAny(Ends) is >= 0 and var end ? text[..end] : text);
    }

    private static int OfWhole(ReadOnlySpan<char> text) =>
        IsAtHome(text) ? Home : Hash(FindGrain(text, isWhole: true) is [_, ..] grain ? grain : text);

    /// <returns>Null if the rest of the key matters.</returns>
    private static int? OfBeginning(ReadOnlySpan<char> text)
    {
        text = text[..Math.Min(text.Length, BeginningChars)];
        return IsAtHome(text) ? Home : FindGrain(text, isWhole: false) is [_, ..] grain ? Hash(grain) : null;
    }

    private static bool IsAtHome(ReadOnlySpan<char> text)
    {
        foreach (var prefix in HomePrefixes)
        {
            if (text.StartsWith(prefix))
            {
                return true;
            }
        }

        return false;
    }

    /// <returns>Empty if the text names no grain, or may not show all of its name.</returns>
    private static ReadOnlySpan<char> FindGrain(ReadOnlySpan<char> text, bool isWhole)
    {
        foreach (var (prefix, skipped) in GrainPrefixes)
        {
            if (text.StartsWith(prefix)
                && Skip(text, prefix.Length, skipped) is >= 0 and var type
                && Skip(text, type, 1) is >= 0 and var key)
            {
                return Skip(text, key, 1) is >= 0 and var next ? text[type..(next - 1)] : isWhole ? text[type..] : [];
            }
        }

        return [];
    }

    /// <summary>Returns the index after so many slashes; -1 if there are fewer.</summary>
    private static int Skip(ReadOnlySpan<char> text, int from, int slashes)
    {
        for (; slashes > 0 && from >= 0; slashes--)
        {
            from = text[from..].IndexOf('/') is >= 0 and var slash ? from + slash + 1 : -1;
        }

        return from;
    }

    private static int OfHash(ReadOnlySpan<char> hex) =>
        int.TryParse(hex[..3], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var bits) ? bits : 0;

    /// <summary>FNV-1a alone leaves the high bits of similar keys alike, so a multiplication mixes them.</summary>
    private static int Hash(ReadOnlySpan<char> text)
    {
        var hash = 14695981039346656037;
        foreach (var unit in text)
        {
            hash = unchecked((hash ^ unit) * 1099511628211);
        }

        return (int)(unchecked((hash ^ (hash >> 32)) * 0x9E3779B97F4A7C15) >> 52);
    }
}
