using System.Numerics;
using CasPaxos.Acceptors;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// The rows with large values. In the tree of the keys, such a row would make the tree deep, and would take a page of
/// its own from a quarter of a page on. Reads and writes over one connection.
/// </summary>
/// <remarks>
/// A row here is whole (rule 4), and keeps its id. So a change does not touch the tree of the keys, and a salvage does
/// not need it.
/// </remarks>
internal sealed class LargeTable(Connection connection)
{
    public const string Schema = """
        CREATE TABLE large (
            id                INTEGER NOT NULL PRIMARY KEY,
            key               BLOB    NOT NULL,
            promised_counter  INTEGER NOT NULL,
            promised_proposer BLOB    NOT NULL,
            accepted_counter  INTEGER NOT NULL,
            accepted_proposer BLOB    NOT NULL,
            checksum          INTEGER NOT NULL,
            value             BLOB    NOT NULL,
            padding           BLOB    NOT NULL
        );
        """;

    /// <summary>Puts all rows into the table "register", for a copy that other programs read.</summary>
    public const string Dissolution = $"""
        REPLACE INTO register ({RegisterTable.Columns}) SELECT {RegisterTable.Columns} FROM large;
        DROP TABLE large;
        """;

    private const int IdColumn = 7;

    private readonly Statement _read = connection.Prepare($"SELECT {RegisterTable.Columns} FROM large WHERE id = ?1");
    private readonly Statement _insert = connection.Prepare(
        $"INSERT INTO large ({RegisterTable.Columns}, padding) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, zeroblob(?8))");

    /// <summary>SQLite overwrites a row in place only if it has read a column of it, here the key.</summary>
    private readonly Statement _update = connection.Prepare("""
        UPDATE large SET promised_counter = ?1, promised_proposer = ?2, accepted_counter = ?3, accepted_proposer = ?4,
            value = ?5, checksum = ?6, padding = zeroblob(?8)
        WHERE id = ?9 AND key = ?7
        """);

    private readonly Statement _delete = connection.Prepare("DELETE FROM large WHERE id = ?1");
    private readonly Statement _scan = connection.Prepare(
        $"SELECT {RegisterTable.Columns}, id FROM large WHERE id >= ?1 ORDER BY id");

    private long? _scanned;

    private Statement Ids => field ??= connection.Prepare(
        "SELECT (SELECT min(id) FROM large), (SELECT max(id) FROM large)");

    /// <summary>SQLite knows the length of a value without reading it.</summary>
    private Statement Lengths => field ??= connection.Prepare(
        "SELECT key, length(value) FROM large WHERE id >= ?1 ORDER BY id");

    private Statement Short => field ??= connection.Prepare(
        $"SELECT {RegisterTable.Columns} FROM large WHERE id = ?1 AND length(value) <= ?2");

    /// <summary>Returns the least and the greatest id; 0 for both if the table is empty.</summary>
    public (long First, long Last) FindIds()
    {
        try
        {
            return Ids.Step() ? (Ids.Number(0), Ids.Number(1)) : default;
        }
        finally
        {
            Ids.Reset();
        }
    }

    /// <summary>Returns the key and the size of the first row from an id on, unchecked; null for none.</summary>
    public (RegisterKey Key, int Bytes)? Peek(long id)
    {
        try
        {
            return Lengths.Bind(1, id).Step() && RegisterKey.TryFromUtf8(Lengths.Bytes(0), out var key)
                ? (key, Lengths.Bytes(0).Length + (int)Lengths.Number(1))
                : null;
        }
        finally
        {
            Lengths.Reset();
        }
    }

    /// <summary>Reads a row with its key; null if it is missing, is damaged, or has a longer value.</summary>
    public (RegisterKey Key, AcceptorRow Row)? TryRead(long id, int valueBytesMax)
    {
        try
        {
            return Short.Bind(1, id).Bind(2, valueBytesMax).Step()
                && Short.Bytes(RegisterTable.KeyColumn) is var utf8 && RegisterKey.TryFromUtf8(utf8, out var key)
                && RegisterTable.IsIntact(Short, utf8, out var promised, out var accepted, out var value)
                    ? (key, new AcceptorRow(promised, accepted, value.ToArray()))
                    : null;
        }
        finally
        {
            Short.Reset();
        }
    }

    /// <summary>
    /// Returns a statement that stands at a row; null if the row is missing. Rows that were loaded or copied lie in the
    /// order of their keys, and then need no search. Call <see cref="EndScan"/> after the last one.
    /// </summary>
    public Statement? Seek(long id)
    {
        if (id != _scanned + 1)
        {
            _scan.Reset();
            _scan.Bind(1, id);
        }

        _scanned = _scan.Step() ? _scan.Number(IdColumn) : null;
        return _scanned == id ? _scan : null;
    }

    public void EndScan()
    {
        _scan.Reset();
        _scanned = null;
    }

    /// <summary>Reads a row; <see cref="AcceptorRow.Lost"/> if it is missing, damaged or of another key.</summary>
    public AcceptorRow Read(long id, ReadOnlySpan<byte> key, Ballot? valueOnlyOf)
    {
        _read.Bind(1, id);
        try
        {
            return _read.Step() ? RegisterTable.ReadRow(_read, key, valueOnlyOf) : AcceptorRow.Lost;
        }
        finally
        {
            _read.Reset();
        }
    }

    /// <summary>Writes a row, and returns its id.</summary>
    /// <param name="id">The id of the row that it replaces; null if there is none.</param>
    /// <param name="key">The register.</param>
    /// <param name="row">The row.</param>
    public long Write(long? id, ReadOnlySpan<byte> key, AcceptorRow row)
    {
        var padding = PaddingOf(row.Value.Length);
        if (id is { } known)
        {
            RegisterTable.Bind(_update, key, row).Bind(8, padding).Bind(9, known).Run();
            if (connection.Changes == 1)
            {
                return known;
            }
        }

        RegisterTable.Bind(_insert, key, row).Bind(8, padding).Run();
        return connection.LastRowId;
    }

    public void Delete(long id) => _delete.Bind(1, id).Run();

    /// <summary>
    /// Adds at most 1/32, so that most changes keep the size of the row. SQLite then overwrites only the pages that
    /// differ. Otherwise it takes new pages, and also rewrites the pages that keep account of them.
    /// </summary>
    private static int PaddingOf(int length) => -length & ((1 << BitOperations.Log2((uint)length / 32)) - 1);
}
