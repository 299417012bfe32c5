using System.Data;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using CasPaxos.Registers.Databases;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// Connections from a data source of the application, or with its login. Such a data source does not report new
/// connections, and it resets the session of a returned one. So the connections stay here while they are needed, and
/// are set up and verified when they are first taken. Behind a pooler, that binds each of them to its server.
/// </summary>
internal sealed class HeldConnections : ConnectionPool
{
    /// <summary>The application may be waiting for a connection of its pool.</summary>
    private static readonly TimeSpan BorrowedIdleMax = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan OwnIdleMax = TimeSpan.FromMinutes(5);

    private readonly Lock _gate = new();
    private readonly List<(NpgsqlConnection Connection, long Since)> _idle = []; // The oldest first.
    private readonly ConditionalWeakTable<NpgsqlConnection, List<(string, string?)>> _saved = [];
    private readonly SlotDatabase _database;
    private readonly NpgsqlConnectionStringBuilder _settings;
    private readonly PostgresAcceptorOptions _options;
    private readonly Func<NpgsqlConnection, Task>? _verify;
    private readonly ITimer _pruning;
    private bool _isClosed;

    /// <inheritdoc cref="ConnectionPool.Open" path="/param"/>
    public HeldConnections(SlotDatabase database, PostgresAcceptorOptions options, Func<NpgsqlConnection, Task>? verify)
    {
        (_database, _options, _verify) = (database, options, verify);
        _settings = database.Parse(database.Index.GetValueOrDefault());
        if (database.DataSource is null)
        {
            _settings = Connections.Effective(_settings, options, verify is not null);
            _settings.Pooling = false; // The driver would keep a pool for each password that there ever was.
        }

        var idleMax = database.DataSource is null ? OwnIdleMax : BorrowedIdleMax;
        var period = BorrowedIdleMax / 2;
        _pruning = TimeProvider.System.CreateDetachedTimer(_ => CloseIdle(idleMax), state: null, period, period);
    }

    /// <summary>Opens the connections, and is closed with this object; null to use a data source.</summary>
    public ConnectionPool? Opener { get; init; }

    public override async ValueTask<NpgsqlConnection> TakeAsync(CancellationToken cancellationToken)
    {
        while (TakeIdle() is { } known)
        {
            if (known.State == ConnectionState.Open)
            {
                return known;
            }

            await CloseAsync(known);
        }

        var connection = await CreateAsync(cancellationToken);
        try
        {
            // The application's connections enlist in an ambient transaction, unless it has turned that off.
            await (Opener is null ? Detached.Start(() => connection.OpenAsync(cancellationToken)) : Task.CompletedTask);
            var session = Connections.Session(_options);
            if (_settings is { Pooling: true, NoResetOnClose: true })
            {
                _saved.Add(connection, await Sessions.SaveAsync(connection, session, cancellationToken));
            }

            if (_options.IsBehindPooler || !await Sessions.ApplyAsync(connection, session, cancellationToken))
            {
                await (_options.IsBehindPooler || _database.DataSource is not null
                    ? Poolers.BindAsync(connection, Sessions.With(connection, session), cancellationToken)
                    : throw new Poolers.FoundException());
            }

            await (_verify?.Invoke(connection) ?? Task.CompletedTask);
            return connection;
        }
        catch
        {
            await CloseAsync(connection);
            throw;
        }
    }

    public override ValueTask GiveBackAsync(NpgsqlConnection connection)
    {
        lock (_gate)
        {
            if (!_isClosed && connection.State == ConnectionState.Open)
            {
                _idle.Add((connection, Stopwatch.GetTimestamp()));
                return ValueTask.CompletedTask;
            }
        }

        return new(CloseAsync(connection));
    }

    public override void CloseIdle() => CloseIdle(TimeSpan.Zero);

    public override void Dispose()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        _pruning.Dispose();
        CloseIdle(TimeSpan.Zero);
        Opener?.Dispose();
    }

    private async Task<NpgsqlConnection> CreateAsync(CancellationToken cancellationToken)
    {
        if (Opener is not null)
        {
            return await Opener.TakeAsync(cancellationToken);
        }

        if (_database.DataSource is { } source)
        {
            return source.CreateConnection();
        }

        // This asks the data source for its present password, which may be a token that changes.
        await using var model = _database.LoginOf!.CreateConnection();
        return await model.CloneWithAsync(_settings.ConnectionString, cancellationToken);
    }

    private NpgsqlConnection? TakeIdle()
    {
        lock (_gate)
        {
            if (_idle is not [.., var (newest, _)])
            {
                return null;
            }

            _idle.RemoveAt(_idle.Count - 1);
            return newest;
        }
    }

    private void CloseIdle(TimeSpan age)
    {
        List<(NpgsqlConnection Connection, long Since)> old;
        lock (_gate)
        {
            old =
            [
                .. _idle.TakeWhile((one, index) => Stopwatch.GetElapsedTime(one.Since) is var idle
                    && (idle >= age || (idle >= DatabaseLimits.SurplusIdleMax && index < _idle.Count - 1))),
            ];
            _idle.RemoveRange(0, old.Count);
        }

        old.ForEach(one => _ = Detached.Start(() => CloseAsync(one.Connection)));
    }

    /// <summary>Returns a connection to the application. Restores its settings, unless the driver does.</summary>
    private async Task CloseAsync(NpgsqlConnection connection)
    {
        try
        {
            if (connection.State == ConnectionState.Open && _saved.TryGetValue(connection, out var saved))
            {
                await Sessions.SetAsync(connection, saved, CancellationToken.None);
            }
        }
        catch (Exception failure) when (PostgresFailures.IsStorageTrouble(failure))
        {
            if (connection.State == ConnectionState.Open)
            {
                _database.DataSource!.Clear(); // The only way to end a session that still has our settings.
            }
        }
        finally
        {
            await (Opener?.GiveBackAsync(connection) ?? connection.DisposeAsync());
        }
    }
}
