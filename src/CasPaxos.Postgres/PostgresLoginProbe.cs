using CasPaxos.Registers.Databases;
using Npgsql;

namespace CasPaxos.Postgres;

/// <inheritdoc cref="LoginProbe"/>
internal sealed class PostgresLoginProbe(
    SharedConnections shared, SlotDatabase database, PostgresAcceptorOptions options)
    : LoginProbe(isBorrowed: database.DataSource is not null, TimeProvider.System), IDisposable
{
    /// <summary>The letters "caspaxos". Each database has advisory locks of its own.</summary>
    private const string LockKey = "7161131809004613491";

    /// <summary>Any login can take such a lock, so it counts only for one that may use the replica.</summary>
    private const string Test = $"""
        SELECT current_setting('default_transaction_read_only')::boolean,
               EXISTS (SELECT FROM pg_locks AS l JOIN pg_database AS d ON d.oid = l.database
                         JOIN pg_stat_activity AS a ON a.pid = l.pid
                        WHERE l.locktype = 'advisory' AND d.datname = current_database()
                          AND l.classid::bigint = ({LockKey} >> 32) AND l.objid::bigint = ({LockKey} & 4294967295)
                          AND has_function_privilege(a.usesysid, 'caspaxos.describe()', 'EXECUTE')),
               (SELECT count(*) FROM caspaxos.describe())
        """;

    /// <summary>Behind a pooler, the lock would stay in a session that serves others next.</summary>
    private const string TakeLock = $"SELECT pg_try_advisory_lock_shared({LockKey}) WHERE pg_backend_pid() = $1";

    /// <summary>It stays, because the application's callback may fetch a token for each new pool.</summary>
    private readonly Lazy<ConnectionPool> _pool = new(() =>
        ConnectionPool.Open(database.WithoutBorrowing(), options, verify: null));

    public void Dispose()
    {
        if (_pool.IsValueCreated)
        {
            _pool.Value.Dispose();
        }
    }

    protected override Task<Exception?> RenewLoginAsync() =>
        database.RenewLoginAsync(options, TestAsync, CancellationToken.None);

    protected override async Task<bool> ConnectAsync()
    {
        try
        {
            using var deadline = RunningTime.Limit(options.ConnectTimeout);
            return await _pool.Value.UseAsync(TestAsync, deadline.Token);
        }
        finally
        {
            _pool.Value.CloseIdle();
        }
    }

    /// <remarks>A database that allows no connections counts as transient. A pooler has one code for all.</remarks>
    protected override string? ExplainRefusal(Exception failure) => failure switch
    {
        InvalidDataException => failure.Message,
        NpgsqlException { IsTransient: false } or PostgresException
        {
            SqlState: PostgresErrorCodes.ObjectNotInPrerequisiteState or PostgresErrorCodes.ProtocolViolation,
        } => PostgresFailures.Reason(failure, sent: false),
        _ => null,
    };

    protected override async Task TakeLockAsync()
    {
        using var deadline = RunningTime.Limit(options.ConnectTimeout);
        await shared.Pool.UseAsync(
            static connection => AcceptorSchema.IsAsync(
                connection,
                TakeLock,
                CancellationToken.None,
                new NpgsqlParameter<int> { TypedValue = connection.ProcessID }),
            deadline.Token);
    }

    protected override void RenewConnections() => shared.Renew(shared.Pool);

    private static async Task<bool> TestAsync(NpgsqlConnection connection)
    {
        await using var command = new NpgsqlCommand(Test, connection);
        await using var reader = await command.ExecuteReaderAsync();
        await reader.ReadAsync();
        return reader.GetBoolean(0) ? throw new InvalidDataException(ServerFacts.ReadOnlyRemedy) : reader.GetBoolean(1);
    }
}
