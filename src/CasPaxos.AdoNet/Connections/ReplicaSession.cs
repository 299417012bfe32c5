using System.Data.Common;
using CasPaxos.Registers.Databases;

namespace CasPaxos.AdoNet;

/// <summary>One connection to the database of a replica, set up and examined. Not safe for concurrent use.</summary>
internal sealed class ReplicaSession : IAsyncDisposable
{
    private readonly DbConnection _connection;
    private string? _restore;

    private ReplicaSession(DbConnection connection, SqlDialect dialect)
    {
        (_connection, Sql, Dialect) = (connection, new(connection, dialect), dialect);
        Tables = new SqlTables(Sql, dialect);
    }

    public SqlConnectionUse Sql { get; }

    public SqlDialect Dialect { get; }

    public SqlTables Tables { get; }

    /// <summary>What the connection found when it was opened or admitted.</summary>
    public SqlServerState Server { get; private set; } = null!;

    /// <summary>True if it has been in a pool, so that <see cref="Server"/> may be out of date.</summary>
    public bool HasIdled { get; set; }

    /// <summary>True once the replica was allowed to serve over this connection (rule 5).</summary>
    public bool IsAdmitted { get; set; }

    /// <summary>Opens a connection. One that opens after the time limit is closed.</summary>
    public static async Task<ReplicaSession> OpenAsync(
        AdoNetDatabase database, TimeSpan timeout, CancellationToken cancellationToken)
    {
        // A data source would enlist in the caller's transaction. Also, some drivers block while they connect.
        var opening = Detached.Run(() => OpenAsync(database));
        try
        {
            return await opening.WaitAsync(timeout, RunningTime.OfProcess, cancellationToken);
        }
        catch (Exception failure) when (failure is TimeoutException or OperationCanceledException)
        {
            Detached.Run(CloseLateAsync).IgnoreFailure();
            throw;
        }

        async Task CloseLateAsync() => await (await opening).DisposeAsync();
    }

    public async Task ExamineAgainAsync() => Server = await Sql.ExamineAsync();

    /// <summary>Begins a transaction in which all reads see the moment of the first one.</summary>
    public async Task BeginSnapshotAsync() =>
        Sql.Transaction = await _connection.BeginTransactionAsync(Dialect.SnapshotLevel);

    /// <summary>Ends that transaction, if there is one.</summary>
    public async Task EndSnapshotAsync()
    {
        if (Sql.Transaction is { } transaction)
        {
            Sql.Transaction = null;
            await transaction.DisposeAsync();
        }
    }

    /// <summary>Closes the connection. One of the application gets its former settings again. Does not throw.</summary>
    public async ValueTask DisposeAsync()
    {
        await TryAsync(async () =>
        {
            if (_restore is not null)
            {
                Sql.Resume();
                await EndSnapshotAsync();
                await Sql.ExecuteAsync(Dialect.Rollback);
                await Sql.ExecuteAsync(_restore);
            }
        });
        await TryAsync(async () => await _connection.DisposeAsync());

        static async Task TryAsync(Func<Task> step) =>
            await step().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static async Task<ReplicaSession> OpenAsync(AdoNetDatabase database)
    {
        var session = new ReplicaSession(await database.ConnectAsync(), database.Dialect);
        try
        {
            var restore = await database.Dialect.SetUpAsync(session.Sql);
            session._restore = database.IsBorrowed ? restore : null;
            await session.ExamineAgainAsync();
            return session;
        }
        catch
        {
            await session.DisposeAsync();
            throw;
        }
    }
}
