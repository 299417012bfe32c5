using CasPaxos.Acceptors;

namespace CasPaxos.Sqlite.Reading;

/// <summary>What a scan of the table needs on a slow disk.</summary>
/// <param name="MustEnd">Returns true when the page should end, although it is not full.</param>
/// <param name="FindLarge">Returns the large row with a key and an id, or null if it must be read.</param>
/// <param name="FoundTombstone">Gets each tombstone that an earlier release has stored without its flag.</param>
internal sealed record ScanHints(
    Func<bool> MustEnd, Func<RegisterKey, long, AcceptorRow?>? FindLarge, Action<RegisterKey> FoundTombstone)
{
    public static ScanHints None { get; } = new(static () => false, FindLarge: null, static _ => { });
}
