using System.Globalization;
using CasPaxos.Copies;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Journal;

/// <summary>Where the stored blocks of a journal end.</summary>
/// <param name="Commit">The last commit that they cover.</param>
/// <param name="Changes">How many changes all blocks so far had, trimmed ones included.</param>
/// <param name="Bytes">The same for their sizes.</param>
internal readonly record struct JournalEnd(long Commit, long Changes, long Bytes);

/// <summary>
/// The blocks of the store's journal, and its positions in the journals of its peers. Reads and writes over one
/// connection.
/// </summary>
internal sealed class JournalTable(Connection connection)
{
    public const string Schema = """
        CREATE TABLE journal (
            last_commit   INTEGER NOT NULL PRIMARY KEY,
            after_commit  INTEGER NOT NULL, -- The block names all keys that changed after this commit, up to its last.
            total_changes INTEGER NOT NULL, -- Of this block and all earlier ones, also those that were trimmed.
            total_bytes   INTEGER NOT NULL,
            changes       BLOB    NOT NULL
        );
        CREATE TABLE followed (             -- This store has all that its peers had changed up to these commits.
            incarnation BLOB    NOT NULL PRIMARY KEY,
            position    INTEGER NOT NULL
        ) WITHOUT ROWID;
        """;

    public const string Removal = "DROP TABLE journal; DROP TABLE followed;";

    /// <summary>The journal may take this part of the file. A longer one would save little over a comparison.</summary>
    private const int Share = 20;

    private readonly Statement _last = connection.Prepare(
        "SELECT last_commit, total_changes, total_bytes FROM journal ORDER BY last_commit DESC LIMIT 1");

    private readonly Statement _next = connection.Prepare("""
        SELECT last_commit, total_changes, total_bytes, after_commit, changes FROM journal
        WHERE last_commit > ?1 ORDER BY last_commit LIMIT 1
        """);

    private readonly Statement _add = connection.Prepare("INSERT INTO journal VALUES (?1, ?2, ?3, ?4, ?5)");

    /// <summary>A few blocks at a time, so that no commit is long after the file has shrunk.</summary>
    private readonly Statement _trim = connection.Prepare("""
        DELETE FROM journal
        WHERE last_commit IN (SELECT last_commit FROM journal ORDER BY last_commit LIMIT 8) AND total_bytes < ?1
        """);

    private readonly Statement _position = connection.Prepare("SELECT position FROM followed WHERE incarnation = ?1");
    private readonly Statement _writePosition = connection.Prepare("REPLACE INTO followed VALUES (?1, ?2)");

    public JournalEnd ReadEnd() => ReadOne(_last, EndOf);

    /// <summary>Returns the block with the first change after a position; null if it is trimmed or damaged.</summary>
    public (List<CopiedRow> Changes, JournalEnd End)? ReadAfter(long position) =>
        ReadOne<(List<CopiedRow>, JournalEnd)?>(
            _next.Bind(1, position),
            row => row.Number(3) <= position && JournalBlock.Decode(row.Bytes(4)) is { } changes
                ? (changes, EndOf(row))
                : null);

    /// <summary>Adds a block, and trims the oldest ones. The newest always stays, and so does its number.</summary>
    /// <param name="before">The end so far.</param>
    /// <param name="commit">The last commit of the block.</param>
    /// <param name="changes">All keys that have changed since <paramref name="before"/>.</param>
    /// <param name="bytesMin">How much to keep, however small the file is.</param>
    public JournalEnd Add(JournalEnd before, long commit, IReadOnlyCollection<CopiedRow> changes, long bytesMin)
    {
        var block = JournalBlock.Encode(changes);
        var end = new JournalEnd(commit, before.Changes + changes.Count, before.Bytes + block.Length);
        _add.Bind(1, commit).Bind(2, before.Commit).Bind(3, end.Changes).Bind(4, end.Bytes).Bind(5, block.Span).Run();
        var fileBytes = long.Parse(connection.Ask("PRAGMA page_count")!, CultureInfo.InvariantCulture)
            * LogFormat.PageBytes;
        _trim.Bind(1, end.Bytes - Math.Max(bytesMin, fileBytes / Share)).Run();
        return end;
    }

    public long? ReadPosition(Guid peer) => ReadOne<long?>(_position.Bind(1, peer), static row => row.Number(0));

    public void WritePosition(Guid peer, long position) => _writePosition.Bind(1, peer).Bind(2, position).Run();

    private static JournalEnd EndOf(Statement row) => new(row.Number(0), row.Number(1), row.Number(2));

    private static T? ReadOne<T>(Statement statement, Func<Statement, T> read)
    {
        try
        {
            return statement.Step() ? read(statement) : default;
        }
        finally
        {
            statement.Reset();
        }
    }
}
