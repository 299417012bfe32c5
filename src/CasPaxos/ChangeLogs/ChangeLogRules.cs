using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace CasPaxos.ChangeLogs;

/// <summary>What one look at the change log of a database has found.</summary>
/// <param name="History">
/// Changes whenever the log may have missed a write or lost an entry, and never returns. It names the opening of the
/// replica, and the creation of each trigger. Null while the log is off or incomplete.
/// </param>
/// <param name="Last">The greatest id that was visible. Lower ones may still have been in flight.</param>
internal sealed record ChangeLogView(string? History, long Last)
{
    public static ChangeLogView Off { get; } = new(History: null, Last: 0) { Exists = false };

    /// <summary>True if the database has a table of changes, even if nothing fills it.</summary>
    public bool Exists { get; private init; } = true;

    /// <summary>True if its triggers are of release 0.8, whose trims slow writes under an old snapshot.</summary>
    public bool IsOutdated { get; init; }

    /// <summary>True if its triggers need the login that has created them.</summary>
    public bool NeedsLogin { get; init; }
}

/// <summary>Decides whether the change log of a database names every change after a position (rule 54).</summary>
internal static class ChangeLogRules
{
    /// <summary>The ids below the last one that no trim removes. The scripts in sql/change-log repeat it.</summary>
    public const long KeptIds = 1_000_000;

    /// <summary>True if a trim may remove an entry. Among such entries, trims may leave holes.</summary>
    /// <param name="id">The entry.</param>
    /// <param name="last">The id of the write that trims, or any later one.</param>
    public static bool MayTrim(long id, long last) => id < last - KeptIds;

    /// <summary>
    /// Returns the position after an entry. Each history counts from a number of its own, so a position of another one
    /// lies outside of the log. That needs neither a clock nor a stored offset.
    /// </summary>
    public static long PositionOf(ChangeLogView view, long id) => OriginOf(view) + id;

    /// <summary>Returns the id of a position's entry; null if the position is not of this history.</summary>
    public static long? FindEntry(ChangeLogView view, long? position) =>
        position - OriginOf(view) is { } id && id > 0 && id <= view.Last ? id : null;

    /// <summary>
    /// True if ascending ids may lack one that is still in flight. Writers commit in another order than they draw their
    /// ids. A gap is final only after a fence, which waits for all writers that have begun.
    /// </summary>
    public static bool NeedsFence(IReadOnlyList<long> ids) => ids.Count > 0 && ids[^1] - ids[0] >= ids.Count;

    /// <summary>True if the entries that were read between two looks are all that follow a position.</summary>
    /// <param name="before">The look that has accepted the position.</param>
    /// <param name="after">A look after the read. The log may have been replaced or trimmed in between.</param>
    /// <param name="from">The id of the position.</param>
    /// <param name="ids">The ids from there on. An operator may have deleted the oldest.</param>
    public static bool Continues(ChangeLogView before, ChangeLogView after, long from, IReadOnlyList<long> ids) =>
        before.History == after.History && !MayTrim(from, after.Last) && ids.Count > 1 && ids[0] == from;

    private static long OriginOf(ChangeLogView view)
    {
        var history = view.History ?? throw new ArgumentException("A log that is off has no positions.", nameof(view));
        return BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(history))) >>> 2;
    }
}
