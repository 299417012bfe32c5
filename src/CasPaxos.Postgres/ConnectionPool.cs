using System.Runtime.CompilerServices;
using CasPaxos.Registers.Databases;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>Connections to one database. Each is set up and verified once, before its first use.</summary>
internal abstract class ConnectionPool : IDisposable
{
    /// <summary>Takes a connection.</summary>
    public abstract ValueTask<NpgsqlConnection> TakeAsync(CancellationToken cancellationToken);

    /// <summary>Returns a connection to the pool, in any state.</summary>
    public abstract ValueTask GiveBackAsync(NpgsqlConnection connection);

    /// <summary>Closes the idle connections, or returns them to the application.</summary>
    public abstract void CloseIdle();

    /// <summary>Closes the idle connections now, and the others when they are returned.</summary>
    public abstract void Dispose();

    /// <summary>Runs a step on one connection.</summary>
    public async Task<T> UseAsync<T>(Func<NpgsqlConnection, Task<T>> step, CancellationToken cancellationToken)
    {
        var connection = await TakeAsync(cancellationToken);
        try
        {
            return await step(connection);
        }
        finally
        {
            await GiveBackAsync(connection);
        }
    }

    /// <summary>Returns a connection, after the end of its transaction if that is still open.</summary>
    public async ValueTask RollBackAsync(NpgsqlConnection connection, NpgsqlTransaction? transaction)
    {
        try
        {
            await (transaction?.DisposeAsync() ?? ValueTask.CompletedTask);
        }
        catch (Exception failure) when (PostgresFailures.IsStorageTrouble(failure))
        {
            await connection.DisposeAsync(); // It is broken, so the server has ended its transaction.
        }

        await GiveBackAsync(connection); // The pool counts the closed ones too.
    }

    /// <param name="database">A connection string or a data source.</param>
    /// <param name="options">Limits.</param>
    /// <param name="verify">Verifies each new connection; null for no verification.</param>
    /// <exception cref="ArgumentException">
    /// The application's callback changed the host, the port or the database.
    /// </exception>
    public static ConnectionPool Open(
        SlotDatabase database, PostgresAcceptorOptions options, Func<NpgsqlConnection, Task>? verify)
    {
        var pool = OpenDirect(database, options, verify);
        return database is { DataSource: null, Fallback: null } ? new PoolerFallback(pool, OpenPooled) : pool;

        HeldConnections OpenPooled()
        {
            var pooled = options with { IsBehindPooler = true };

            // Verified connections have no timeout of the driver. These are verified later, once they are bound.
            Func<NpgsqlConnection, Task>? later = verify is null ? null : static _ => Task.CompletedTask;
            return new(database, pooled, verify)
            {
                Opener = database.LoginOf is null ? OpenDirect(database, pooled, later) : null,
            };
        }
    }

    private static ConnectionPool OpenDirect(
        SlotDatabase database, PostgresAcceptorOptions options, Func<NpgsqlConnection, Task>? verify) => database switch
        {
            { Fallback: { } next } => new Either(
                Open(database with { Fallback = null }, options, verify),
                Open(next with { Purpose = $"{database.Purpose}, next login" }, options, verify)),
            { Login: not null } => new Lending(new RenewingPool(database, options, verify), options.ConnectTimeout),
            { DataSource: null, LoginOf: null } =>
                new Lending(new Owned(Connections.Open(database, options, verify)), options.ConnectTimeout),
            _ => new Lending(new HeldConnections(database, options, verify), options.ConnectTimeout),
        };

    /// <summary>Waits for a connection in use if the server takes no further one.</summary>
    private sealed class Lending(ConnectionPool pool, TimeSpan timeout) : ConnectionPool
    {
        private readonly ConnectionLoans _loans = new(
            static failure => failure is PostgresException { SqlState: PostgresErrorCodes.TooManyConnections });

        private readonly Func<CancellationToken, ValueTask<NpgsqlConnection>> _takeAsync = pool.TakeAsync;

        public override ValueTask<NpgsqlConnection> TakeAsync(CancellationToken cancellationToken) =>
            _loans.TakeAsync(_takeAsync, timeout, cancellationToken);

        public override async ValueTask GiveBackAsync(NpgsqlConnection connection)
        {
            try
            {
                await pool.GiveBackAsync(connection);
            }
            finally
            {
                _loans.Returned();
            }
        }

        public override void CloseIdle() => pool.CloseIdle();

        public override void Dispose() => pool.Dispose();
    }

    /// <summary>The driver's pool.</summary>
    private sealed class Owned(NpgsqlDataSource source) : ConnectionPool
    {
        public override ValueTask<NpgsqlConnection> TakeAsync(CancellationToken cancellationToken) =>
            source.OpenConnectionAsync(cancellationToken);

        public override ValueTask GiveBackAsync(NpgsqlConnection connection) => connection.DisposeAsync();

        public override void CloseIdle() => source.Clear();

        public override void Dispose() => source.Dispose();
    }

    /// <summary>Two logins to one database. It keeps to one of them until the server refuses it.</summary>
    private sealed class Either(ConnectionPool first, ConnectionPool second) : ConnectionPool
    {
        private readonly ConditionalWeakTable<NpgsqlConnection, ConnectionPool> _origins = [];
        private volatile bool _prefersSecond;

        public override async ValueTask<NpgsqlConnection> TakeAsync(CancellationToken cancellationToken)
        {
            var (preferred, other) = _prefersSecond ? (second, first) : (first, second);
            try
            {
                return await TakeAsync(preferred, cancellationToken);
            }
            catch (NpgsqlException refusal)
                when (refusal is { IsTransient: false, SqlState: not PostgresErrorCodes.InvalidCatalogName })
            {
                var connection = await TakeAsync(other, cancellationToken);
                _prefersSecond = other == second;
                return connection;
            }
        }

        public override ValueTask GiveBackAsync(NpgsqlConnection connection) =>
            _origins.TryGetValue(connection, out var pool) ? pool.GiveBackAsync(connection) : connection.DisposeAsync();

        public override void CloseIdle()
        {
            first.CloseIdle();
            second.CloseIdle();
        }

        public override void Dispose()
        {
            first.Dispose();
            second.Dispose();
        }

        private async Task<NpgsqlConnection> TakeAsync(ConnectionPool pool, CancellationToken cancellationToken)
        {
            var connection = await pool.TakeAsync(cancellationToken);
            _origins.AddOrUpdate(connection, pool);
            return connection;
        }
    }
}
