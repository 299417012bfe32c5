using System.Data.Common;

namespace CasPaxos.Registers.Databases;

/// <summary>
/// The keywords of multiplexing, a feature that Npgsql no longer has. It refuses them, but settings that were written
/// for its earlier versions must keep working.
/// </summary>
internal static class RetiredKeywords
{
    public static readonly string[] Keywords =
        ["Multiplexing", "Write Coalescing Buffer Threshold Bytes", "WriteCoalescingBufferThresholdBytes"];

    /// <summary>Removes them from a connection string for PostgreSQL. One without them stays as it was typed.</summary>
    public static string Remove(string connectionString)
    {
        try
        {
            var settings = new DbConnectionStringBuilder { ConnectionString = connectionString };
            var count = settings.Count;
            Array.ForEach(Keywords, keyword => settings.Remove(keyword));
            return settings.Count < count ? settings.ConnectionString : connectionString;
        }
        catch (ArgumentException)
        {
            return connectionString; // Npgsql cannot read it either, and the message for that quotes no password.
        }
    }
}
