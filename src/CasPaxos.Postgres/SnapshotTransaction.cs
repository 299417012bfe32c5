using System.Data;
using CasPaxos.Cuts;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Cuts;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// A repeatable-read transaction of a <see cref="DatabaseSnapshot"/>. It reads the table itself, because the functions
/// refuse this isolation.
/// </summary>
/// <param name="pool">Gets the connection back.</param>
/// <param name="connection">An idle connection.</param>
internal sealed class SnapshotTransaction(ConnectionPool pool, NpgsqlConnection connection) : IReadTransaction
{
    /// <summary>The login must be allowed to read these.</summary>
    public const string Columns = "key, accepted_counter, accepted_proposer, value";

    private const string Page = $"""
        SELECT {Columns}
          FROM (SELECT {Columns}, sum(octet_length(value)) OVER (ORDER BY key ROWS UNBOUNDED PRECEDING)
                                  - octet_length(value) AS bytes_before
                  FROM caspaxos.register WHERE key > $1 ORDER BY key LIMIT $2) AS page
         WHERE bytes_before < $3
         ORDER BY key
        """;

    /// <summary>A row for each of the first keys, until they have so many bytes.</summary>
    private const string Keys = $"""
        SELECT {Columns}
          FROM (SELECT q.i, r.*, sum(coalesce(octet_length(r.value), 0)) OVER (ORDER BY q.i ROWS UNBOUNDED PRECEDING)
                                 - coalesce(octet_length(r.value), 0) AS bytes_before
                  FROM unnest($1) WITH ORDINALITY AS q (asked, i) LEFT JOIN LATERAL
                       (SELECT {Columns} FROM caspaxos.register WHERE key = q.asked LIMIT 1) AS r ON true) AS page
         WHERE bytes_before < $2
         ORDER BY i
        """;

    private NpgsqlTransaction? _transaction;

    /// <summary>Tells the runs of servers apart.</summary>
    public DateTime ServerStart { get; private set; }

    /// <summary>Fixes the moment.</summary>
    /// <returns>The facts of that moment; null if the database holds no acceptor.</returns>
    public async Task<DatabaseFacts?> BeginAsync()
    {
        // The last statement locks the table. If it were replaced, this snapshot would see the new one as empty.
        _transaction = await connection.BeginTransactionAsync(IsolationLevel.RepeatableRead);
        await using var command = new NpgsqlCommand(
            $"""
            {Poolers.PreambleOf(connection)}
            SET LOCAL idle_in_transaction_session_timeout = {DatabaseSnapshot.Milliseconds(SnapshotSet.IdleMax)};
            SET LOCAL statement_timeout = '1min';
            SET LOCAL enable_seqscan = off;
            SET LOCAL jit = off;
            {DatabaseFacts.Query};
            SELECT pg_postmaster_start_time() WHERE NOT EXISTS (SELECT key FROM caspaxos.register LIMIT 0)
            """,
            connection);
        await using var rows = await command.ExecuteReaderAsync();
        var facts = await DatabaseFacts.ReadAsync(rows, CancellationToken.None);
        await rows.NextResultAsync();
        await rows.ReadAsync();
        ServerStart = rows.GetDateTime(0);
        return facts;
    }

    /// <summary>The server ends a transaction that stays silent.</summary>
    public async Task KeepAliveAsync()
    {
        await using var command = new NpgsqlCommand("SELECT", connection);
        await command.ExecuteNonQueryAsync();
    }

    public async Task<CutPage> ReadAsync(RegisterKey? after, int limit)
    {
        var rows = new List<CutRow>();
        for (var last = after?.ToUtf8() ?? []; ;)
        {
            await using var command = new NpgsqlCommand(Page, connection);
            command.Parameters.Add(new NpgsqlParameter<byte[]> { TypedValue = last });
            command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = limit });
            command.Parameters.Add(new NpgsqlParameter<long> { TypedValue = ScanRequest.ValueBytesMax });
            await using var reader = await command.ExecuteReaderAsync();
            var (count, bytes) = (0, 0L);
            while (await reader.ReadAsync())
            {
                last = reader.GetFieldValue<byte[]>(0);
                var value = reader.GetFieldValue<byte[]>(3);
                (count, bytes) = (count + 1, bytes + value.Length);
                if (RegisterKey.TryFromUtf8(last, out var key)) // No client has written an invalid key.
                {
                    rows.Add(new CutRow(key, AcceptedOf(reader), value));
                }
            }

            var isComplete = count < limit && bytes < ScanRequest.ValueBytesMax;
            if (isComplete || rows.Count > 0)
            {
                return new CutPage(rows, isComplete);
            }
        }
    }

    public async Task<IReadOnlyList<CutRow>> ReadKeysAsync(IReadOnlyList<RegisterKey> keys)
    {
        await using var command = new NpgsqlCommand(Keys, connection);
        command.Parameters.Add(new NpgsqlParameter<byte[][]> { TypedValue = [.. keys.Select(key => key.ToUtf8())] });
        command.Parameters.Add(new NpgsqlParameter<long> { TypedValue = ScanRequest.ValueBytesMax });
        await using var reader = await command.ExecuteReaderAsync();
        var rows = new List<CutRow>();
        while (await reader.ReadAsync())
        {
            rows.Add(reader.IsDBNull(0)
                ? new CutRow(keys[rows.Count], Ballot.Zero, default)
                : new CutRow(keys[rows.Count], AcceptedOf(reader), reader.GetFieldValue<byte[]>(3)));
        }

        return rows;
    }

    public ValueTask DisposeAsync() => pool.RollBackAsync(connection, _transaction);

    private static Ballot AcceptedOf(NpgsqlDataReader row) => new(row.GetInt64(1), new(row.GetGuid(2)));
}
