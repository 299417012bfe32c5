using System.Data.Common;
using System.Text.RegularExpressions;

namespace CasPaxos.Registers.Databases;

/// <summary>
/// The keywords of multiplexing, a feature that Npgsql no longer has. It refuses them, but settings that were written
/// for its earlier versions must keep working.
/// </summary>
internal static class RetiredKeywords
{
    private static readonly string[] Keywords =
        ["Multiplexing", "Write Coalescing Buffer Threshold Bytes", "WriteCoalescingBufferThresholdBytes"];

    /// <summary>Removes them from a connection string for PostgreSQL.</summary>
    public static string Remove(string connectionString)
    {
        // If it is malformed, Npgsql cannot read it either, and the message for that quotes no password.
        if (Read(connectionString) is not { } kept || !Keywords.Any(kept.ContainsKey))
        {
            return connectionString;
        }

        Array.ForEach(Keywords, keyword => kept.Remove(keyword));

        // The builder writes keywords in lower case, but a message about one should name it as it was typed. A cut
        // keeps that. It is wrong only if a quoted value contains what looks like a retired keyword.
        var cut = Regex.Replace(
            connectionString,
            $@"(?<=\A|;)\s*({string.Join('|', Keywords)})\s*=[^;]*;?",
            "",
            RegexOptions.IgnoreCase | RegexOptions.CultureInvariant);
        return Read(cut)?.EquivalentTo(kept) == true ? cut : kept.ConnectionString;
    }

    private static DbConnectionStringBuilder? Read(string connectionString)
    {
        try
        {
            return new() { ConnectionString = connectionString };
        }
        catch (ArgumentException)
        {
            return null;
        }
    }
}
