using System.Data;
using System.Globalization;
using CasPaxos.Cuts;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Cuts;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// A snapshot of a database (rules 31 and 33). One session holds the guard alone, by an erasure of nothing. Meanwhile a
/// second one begins a repeatable-read transaction. It reads the table itself, because the functions refuse this
/// isolation. The server ends both sessions if this process is silent. Safe for concurrent use.
/// </summary>
/// <remarks>Like <see cref="PostgresAcceptor"/>, it never cancels a statement.</remarks>
#pragma warning disable CA2213 // The semaphore has no handle, and late callers still use it.
internal sealed class DatabaseSnapshot : IDatabaseSnapshot
{
    /// <summary>How long a silo with default settings waits for a lock.</summary>
    private static readonly TimeSpan WriterPatienceMax = TimeSpan.FromMilliseconds(750);

    private const string Columns = "key, accepted_counter, accepted_proposer, value";

    private const string Rights = $"""
        SELECT has_function_privilege('caspaxos.erase(uuid, bigint, bytea[], bigint[], uuid[], bigint[])', 'EXECUTE'),
               bool_and(has_column_privilege('caspaxos.register', name, 'SELECT'))
          FROM string_to_table('{Columns}', ', ') AS name
        """;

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
        """;

    private readonly SemaphoreSlim _turn = new(1);
#pragma warning restore CA2213
    private readonly ConnectionPool _pool;
    private readonly string _place;
    private readonly Guid _incarnation;
    private readonly long _epoch;
    private readonly TimeSpan _writerPatience;
    private readonly Hold _hold;
    private NpgsqlConnection? _guard;
    private NpgsqlConnection? _reader;
    private NpgsqlTransaction? _holding;
    private NpgsqlTransaction? _reading;
    private string _end = "its snapshot has ended.";

    private DatabaseSnapshot(
        ConnectionPool pool, string place, Guid incarnation, long epoch, PostgresAcceptorOptions options)
    {
        (_pool, _place, _incarnation, _epoch, _hold) = (pool, place, incarnation, epoch, new Hold(epoch));

        // The command has a longer timeout than the silos, so their patience limits the hold too.
        _writerPatience = TimeSpans.Min(Connections.LockTimeoutOf(options), WriterPatienceMax);
    }

    /// <summary>Makes the set for the snapshots that this process takes of a database.</summary>
    public static DatabaseSnapshots NewSet(
        SharedConnections connections, string place, PostgresAcceptor acceptor, PostgresAcceptorOptions options) => new(
        new SnapshotSet(
            epoch => OpenAsync(connections, place, acceptor.Identity.Incarnation, epoch, options),
            reason => new AcceptorUnavailableException(
                $"{place}: {reason} In a database, it also ends with the process that took it.",
                mayHaveTakenEffect: false),
            TimeProvider.System)
        {
            IsDatabase = true,
        },
        new PostgresChangeLog(acceptor));

    private static async Task<IStoreSnapshot> OpenAsync(
        SharedConnections connections, string place, Guid incarnation, long epoch, PostgresAcceptorOptions options)
    {
        var pool = connections.Pool;
        var snapshot = new DatabaseSnapshot(pool, place, incarnation, epoch, options);
        try
        {
            await snapshot.RunAsync(() => snapshot.ConnectAsync(options.ConnectTimeout));
            return snapshot;
        }
        catch (AcceptorUnavailableException failure)
            when (failure.InnerException is { } cause && PostgresFailures.SpoilsConnections(cause))
        {
            connections.Renew(pool); // The other idle connections may be broken too.
            throw;
        }
    }

    public Task HoldAsync(TimeSpan limit) => RunAsync(async () =>
    {
        if (_guard is null || _holding is not null)
        {
            throw Refuse("it has had this hold before.");
        }

        // A writer may wait while the guard is requested, and while it is held. Its lock timeout must cover both. The
        // hold may take most of it, because it lasts two round trips, and the request waits only for a commit.
        var most = TimeSpans.Min(limit, _writerPatience * 0.8);
        var wait = TimeSpans.Min(most, _writerPatience - most);
        _holding = await _guard.BeginTransactionAsync(IsolationLevel.ReadCommitted);
        await ExecuteAsync(_guard, string.Create(CultureInfo.InvariantCulture, $$"""
            {{Poolers.PreambleOf(_guard)}}
            SET LOCAL lock_timeout = {{Milliseconds(wait)}};
            SET LOCAL idle_in_transaction_session_timeout = {{Milliseconds(most)}};
            SELECT FROM caspaxos.erase('{{_incarnation}}', {{_epoch}}, '{}', '{}', '{}', '{}')
            """));

        // The last statement locks the table. If it were replaced, this snapshot would see the new one as empty.
        _reading = await _reader!.BeginTransactionAsync(IsolationLevel.RepeatableRead);
        await using var command = new NpgsqlCommand(
            $"""
            {Poolers.PreambleOf(_reader)}
            SET LOCAL idle_in_transaction_session_timeout = {Milliseconds(SnapshotSet.IdleMax)};
            SET LOCAL statement_timeout = '1min';
            SET LOCAL enable_seqscan = off;
            SET LOCAL jit = off;
            {DatabaseFacts.Query};
            SELECT key FROM caspaxos.register LIMIT 0
            """,
            _reader);
        await using var rows = await command.ExecuteReaderAsync();
        var facts = await DatabaseFacts.ReadAsync(rows, CancellationToken.None);
        await rows.NextResultAsync();
        return (facts is null ? "it has no identity." : _hold.Begin(facts.State)) is { } refusal
            ? throw Refuse(refusal)
            : true;
    });

    public async Task<bool> ReleaseAsync()
    {
        try
        {
            return await RunAsync(async () =>
            {
                if (_hold.StopsChanges)
                {
                    await _holding!.CommitAsync(); // Fails if the server has ended the session, and so the hold.
                    await GiveBackAsync(_guard, _holding);
                    (_guard, _holding) = (null, null);
                }
                else if (_hold.IsKept)
                {
                    await ExecuteAsync(_reader!, "SELECT");
                }

                return _hold.Release();
            });
        }
        catch (AcceptorUnavailableException)
        {
            return false; // A statement that fails ends its transaction.
        }
    }

    public Task<CutPage> ReadAsync(RegisterKey? after, int limit) => RunAsync(async () =>
    {
        var rows = new List<CutRow>();
        for (var last = after?.ToUtf8() ?? []; _hold.IsKept;)
        {
            await using var command = new NpgsqlCommand(Page, _reader);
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
                    rows.Add(new CutRow(key, new Ballot(reader.GetInt64(1), new(reader.GetGuid(2))), value));
                }
            }

            var isComplete = count < limit && bytes < ScanRequest.ValueBytesMax;
            if (isComplete || rows.Count > 0)
            {
                return new CutPage(rows, isComplete);
            }
        }

        throw Refuse(_end);
    });

    public Task<(List<CutRow> Rows, int Count)> ReadKeysAsync(IReadOnlyList<RegisterKey> keys) => RunAsync(async () =>
    {
        await using var command = new NpgsqlCommand(Keys, _hold.IsKept ? _reader : throw Refuse(_end));
        command.Parameters.Add(new NpgsqlParameter<byte[][]> { TypedValue = [.. keys.Select(key => key.ToUtf8())] });
        command.Parameters.Add(new NpgsqlParameter<long> { TypedValue = ScanRequest.ValueBytesMax });
        await using var reader = await command.ExecuteReaderAsync();
        var (rows, count) = (new List<CutRow>(), 0);
        for (; await reader.ReadAsync(); count++)
        {
            if (!reader.IsDBNull(0) && RegisterKey.TryFromUtf8(reader.GetFieldValue<byte[]>(0), out var key))
            {
                var accepted = new Ballot(reader.GetInt64(1), new(reader.GetGuid(2)));
                rows.Add(new CutRow(key, accepted, reader.GetFieldValue<byte[]>(3)));
            }
        }

        return (rows, count);
    });

    public void Dispose() => _ = Detached.Start(() => RunAsync(() =>
    {
        _hold.End();
        return Task.FromResult(true);
    }));

    private static string Milliseconds(TimeSpan time) =>
        Math.Max(1, (long)time.TotalMilliseconds).ToString(CultureInfo.InvariantCulture);

    private static async Task ExecuteAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        await command.ExecuteNonQueryAsync();
    }

    private async Task<bool> ConnectAsync(TimeSpan timeout)
    {
        using var deadline = new CancellationTokenSource(timeout * 2);
        _guard = await _pool.TakeAsync(deadline.Token);
        _reader = await _pool.TakeAsync(deadline.Token);
        var facts = await DatabaseFacts.ReadAsync(_reader, CancellationToken.None);
        if ((facts is null ? "it has no identity." : _hold.FindRefusal(facts.State)) is { } refusal)
        {
            throw Refuse(refusal);
        }

        await using var command = new NpgsqlCommand(Rights, _guard);
        await using var reader = await command.ExecuteReaderAsync();
        await reader.ReadAsync();
        var remedy = !reader.GetBoolean(0) ? "GRANT caspaxos_eraser TO the login; " : "";
        return reader.GetBoolean(0) && reader.GetBoolean(1) ? true : throw new CutException(
            CutProblem.MissingRight,
            $"{_place}: the login may not take a snapshot. Use the login of the database's owner, or let the owner " +
            $"run: {remedy}GRANT SELECT ({Columns}) ON caspaxos.register TO caspaxos_eraser.");
    }

    /// <summary>Runs one step at a time. A failure ends the snapshot, which then frees its connections.</summary>
    private async Task<T> RunAsync<T>(Func<Task<T>> step)
    {
        await _turn.WaitAsync();
        try
        {
            return await step();
        }
        catch (Exception failure)
        {
            _hold.End();
            if (!PostgresFailures.IsStorageTrouble(failure))
            {
                throw;
            }

            _end = $"its snapshot has ended: {PostgresFailures.Reason(failure, sent: true)}";
            throw PostgresFailures.Describe(_place, failure, sent: _reader is not null);
        }
        finally
        {
            if (_hold.IsEnded)
            {
                await GiveBackAsync(_guard, _holding);
                await GiveBackAsync(_reader, _reading);
                (_guard, _holding, _reader, _reading) = (null, null, null, null);
            }

            _turn.Release();
        }
    }

    private async Task GiveBackAsync(NpgsqlConnection? connection, NpgsqlTransaction? transaction)
    {
        if (connection is null)
        {
            return;
        }

        try
        {
            await (transaction?.DisposeAsync() ?? ValueTask.CompletedTask);
        }
        catch (Exception failure) when (PostgresFailures.IsStorageTrouble(failure))
        {
            await connection.DisposeAsync(); // It is broken, so the server has ended its transaction.
        }

        await _pool.GiveBackAsync(connection); // The pool counts the closed ones too.
    }

    private AcceptorUnavailableException Refuse(string reason) => new($"{_place}: {reason}", mayHaveTakenEffect: false);
}
