using CasPaxos.Registers.Maintenance;
using Npgsql;

namespace CasPaxos.Client;

/// <summary>A row of the table of registers, in either format.</summary>
internal sealed record StoredRow(byte[] Key, Ballot Promised, Ballot Accepted, byte[] Value)
{
    /// <summary>Returns the value of an old row in today's layout; null if the row is damaged.</summary>
    public byte[]? Convert() =>
        RegisterKey.TryFromUtf8(Key, out var key) ? FirstLayout.Convert(key, Accepted, Value) : null;
}

/// <summary>Reads and writes the rows of a database in pages, so that the memory does not grow with them.</summary>
internal static class StoredRows
{
    /// <summary>A page ends with the row that reaches this size.</summary>
    private const int PageBytes = 4 * 1024 * 1024;

    private const string Columns =
        "key, promised_counter, promised_proposer, accepted_counter, accepted_proposer, value";

    /// <summary>Reads the rows after a key, in the order of the keys.</summary>
    /// <param name="database">Its connection is free between two pages.</param>
    /// <param name="table">The table, with its schema.</param>
    /// <param name="after">Empty for all rows.</param>
    /// <param name="rowsMax">The most rows of a page.</param>
    /// <param name="stop">Stops reading.</param>
    public static async IAsyncEnumerable<List<StoredRow>> ReadAsync(
        MigratedDatabase database,
        string table,
        byte[] after,
        int rowsMax,
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken stop)
    {
        var query = $"""
            SELECT {Columns}
              FROM (SELECT *, sum(octet_length(value)) OVER (ORDER BY key) - octet_length(value) AS before
                      FROM (SELECT * FROM {table} WHERE key > $1 ORDER BY key LIMIT {rowsMax}) AS rows) AS sized
             WHERE before < {PageBytes} ORDER BY key
            """;
        while (await ReadPageAsync(database.Connection, query, after, stop) is [.., var last] page)
        {
            after = last.Key;
            yield return page;
        }
    }

    /// <summary>Adds rows to today's table, all or none.</summary>
    public static async Task WriteAsync(MigratedDatabase database, IEnumerable<StoredRow> rows, CancellationToken stop)
    {
        await using var copy = await database.Connection.BeginBinaryImportAsync(
            $"COPY caspaxos.register ({Columns}) FROM STDIN (FORMAT binary)", stop);
        foreach (var (key, promised, accepted, value) in rows)
        {
            await copy.WriteRowAsync(
                stop, key, promised.Counter, promised.Proposer.Value, accepted.Counter, accepted.Proposer.Value, value);
        }

        await copy.CompleteAsync(stop);
    }

    private static async Task<List<StoredRow>> ReadPageAsync(
        NpgsqlConnection connection, string query, byte[] after, CancellationToken stop)
    {
        await using var command = new NpgsqlCommand(query, connection) { Parameters = { new() { Value = after } } };
        await using var row = await command.ExecuteReaderAsync(stop);
        var page = new List<StoredRow>();
        while (await row.ReadAsync(stop))
        {
            page.Add(new StoredRow(
                row.GetFieldValue<byte[]>(0),
                new Ballot(row.GetInt64(1), new ProposerId(row.GetGuid(2))),
                new Ballot(row.GetInt64(3), new ProposerId(row.GetGuid(4))),
                row.GetFieldValue<byte[]>(5)));
        }

        return page;
    }
}
