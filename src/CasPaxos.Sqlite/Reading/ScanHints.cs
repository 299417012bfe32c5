using CasPaxos.Acceptors;

namespace CasPaxos.Sqlite.Reading;

/// <summary>What a scan of the table needs on a slow disk.</summary>
/// <param name="MustEnd">Returns true when the page should end, although it is not full.</param>
/// <param name="FindLarge">Returns the large row with a key and an id, or null if it must be read.</param>
/// <param name="FoundTombstone">Gets each tombstone that an earlier release has stored without its flag.</param>
internal sealed record ScanHints(
    Func<bool> MustEnd, Func<RegisterKey, long, AcceptorRow?>? FindLarge, Action<RegisterKey> FoundTombstone)
{
    /// <summary>Gets the size of the values that the scan has read, even if it returns only their heads.</summary>
    public Action<long>? HasRead { get; init; }

    public static ScanHints None { get; } = new(static () => false, FindLarge: null, static _ => { });
}
