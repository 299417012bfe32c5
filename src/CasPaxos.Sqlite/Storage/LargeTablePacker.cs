using System.Globalization;
using CasPaxos.Sqlite.Files;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Closes the gaps that deleted rows leave in the pages of <see cref="LargeTable"/>. SQLite joins pages only when they
/// are two thirds empty, and new rows go to the end of the table. So these gaps would never be used again.
/// </summary>
/// <remarks>
/// A row moves to the end by getting a new id, in one transaction with the row that points to it. Its other columns
/// are not touched, so a damaged row stays damaged.
/// </remarks>
internal static class LargeTablePacker
{
    /// <summary>
    /// Rows move only where this share of them follows a gap, so a deletion causes eight moves at most.
    /// </summary>
    public const double GapShareMin = 1 / 8.0;

    private const int WindowRows = 96;
    private const int Windows = 4;

    /// <summary>A statement holds the log while it waits for the disk.</summary>
    private const int RowsAtOnce = 16;

    /// <summary>Estimates the share of rows that follow a gap, from a few places of the table.</summary>
    public static double EstimateGapShare(Connection connection) =>
        FindLastId(connection) is > 0 and var last && Number(connection.Ask("SELECT min(id) FROM large")) is var first
        && first <= last // The table may change between two statements.
            ? Enumerable.Range(0, Windows)
                .Average(_ => GapShareOf(ReadWindow(connection, Random.Shared.NextInt64(first - 1, last), last)))
            : 0;

    /// <summary>Returns the greatest id; 0 if the table is empty.</summary>
    public static long FindLastId(Connection connection) => Number(connection.Ask("SELECT max(id) FROM large"));

    /// <summary>Returns the ids of the next rows that should move, and the id up to which it has looked.</summary>
    /// <param name="connection">Any connection.</param>
    /// <param name="after">The id up to which the last call has looked; 0 at first.</param>
    /// <param name="through">The last id when the packing began. Later rows have no gaps yet.</param>
    public static (List<long> Ids, long End) Choose(Connection connection, long after, long through)
    {
        var rows = ReadWindow(connection, after, through);
        return (
            GapShareOf(rows) >= GapShareMin ? [.. from row in rows where row.SharesPage select row.Id] : [],
            rows.Count < WindowRows ? through : rows[^1].Id);
    }

    /// <summary>Reads the pages that <see cref="Move(Connection, IEnumerable{long})"/> will need.</summary>
    /// <returns>The size of the rows.</returns>
    public static long Fetch(StoreSession session, long[] ids)
    {
        _ = ReadRows(session.Connection, ids[^1], long.MaxValue); // SQLite joins an emptied page with its neighbours.
        _ = FindLastId(session.Connection);
        return ids.Sum(id => session.Registers.Large.Peek(id) is var (key, _) ? session.Registers.Touch(key) : 0L);
    }

    /// <summary>Moves rows to the end. They may have changed since they were chosen, or be gone.</summary>
    /// <param name="connection">The writer's connection, in a transaction.</param>
    /// <param name="ids">The rows.</param>
    /// <returns>How many have moved.</returns>
    public static int Move(Connection connection, IEnumerable<long> ids) => ids.Count(id => Move(connection, id));

    private static bool Move(Connection connection, long id)
    {
        var target = FindLastId(connection) + 1;
        connection.Execute($"""
            UPDATE register SET value = {target} WHERE value = {id} AND key = (SELECT key FROM large WHERE id = {id})
            """);
        if (connection.Changes != 1)
        {
            return false; // The row is gone. Or its key is damaged, and it must stay where its register points.
        }

        connection.Execute($"UPDATE large SET id = {target} WHERE id = {id}");
        return true;
    }

    private static List<(long Id, bool SharesPage)> ReadWindow(Connection connection, long after, long through)
    {
        var rows = new List<(long Id, bool SharesPage)>();
        while (rows.Count < WindowRows && ReadRows(connection, after, through) is [.., var last] some)
        {
            rows.AddRange(some);
            after = last.Id;
        }

        return rows;
    }

    /// <summary>A value of more than a page leaves whole pages free, which SQLite uses again.</summary>
    private static List<(long Id, bool SharesPage)> ReadRows(Connection connection, long after, long through) =>
    [
        .. (connection.Ask($"""
            SELECT group_concat(iif(length < {LogFormat.PageBytes}, id, -id))
            FROM (SELECT id, length(value) AS length FROM large
                WHERE id > {after} AND id <= {through} ORDER BY id LIMIT {RowsAtOnce})
            """)?.Split(',') ?? []).Select(Number).Select(static id => (Math.Abs(id), id > 0)).Order(),
    ];

    private static double GapShareOf(List<(long Id, bool SharesPage)> rows) =>
        rows.Skip(1).Where((row, before) => row.SharesPage && row.Id != rows[before].Id + 1).Count()
        / (double)WindowRows;

    private static long Number(string? text) => long.Parse(text ?? "0", CultureInfo.InvariantCulture);
}
