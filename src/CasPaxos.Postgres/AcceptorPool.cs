using System.Data;
using CasPaxos.Registers.Databases;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>The verified connections of a replica. They keep serving while its server answers late.</summary>
internal sealed class AcceptorPool : ConnectionPool
{
    /// <summary>A login sees the state of its own sessions.</summary>
    private const string IsWorking =
        "SELECT EXISTS (SELECT FROM pg_catalog.pg_stat_activity WHERE pid = $1 AND state = 'active')";

    private readonly SlotDatabase _database;
    private readonly PostgresAcceptorOptions _options;
    private readonly ConnectionPool _pool;
    private readonly Func<CancellationToken, ValueTask<NpgsqlConnection>> _takeAsync;
    private readonly LateConnections<NpgsqlConnection> _late;
    private readonly LateAnswers _answers;
    private volatile bool _isDisposed;

    /// <inheritdoc cref="ConnectionPool.Open" path="/param"/>
    public AcceptorPool(SlotDatabase database, PostgresAcceptorOptions options, Func<NpgsqlConnection, Task> verify)
    {
        _database = database;
        _options = options;
        _pool = Open(database, options with { ConnectTimeout = options.OpeningMax }, verify);
        _takeAsync = _pool.TakeAsync;
        _late = new(connection => GiveBackAsync(connection).AsTask());
        _answers = new(options.Patience, options.LateAnswerMax);
    }

    /// <inheritdoc cref="LateConnections{T}.IsLocked"/>
    public bool IsLocked => _late.IsLocked;

    public override ValueTask<NpgsqlConnection> TakeAsync(CancellationToken cancellationToken) =>
        TakeAsync(Purpose.Upkeep, cancellationToken, cancellationToken);

    /// <inheritdoc cref="LateConnections{T}.TakeAsync" path="/summary"/>
    public ValueTask<NpgsqlConnection> TakeAsync(
        Purpose purpose, CancellationToken deadline, CancellationToken cancellationToken) =>
        _late.TakeAsync(_takeAsync, purpose, deadline, cancellationToken);

    public override ValueTask GiveBackAsync(NpgsqlConnection connection) =>
        !_isDisposed && connection.State == ConnectionState.Open && _late.TryHandOver(connection)
            ? ValueTask.CompletedTask
            : _pool.GiveBackAsync(connection);

    /// <summary>Waits for the answer of a session, as long as it may come. See <see cref="LateAnswers"/>.</summary>
    public Task<T> WaitAsync<T>(Task<T> answer, int session) => _answers.WaitAsync(answer, () => IsLostAsync(session));

    public override void CloseIdle() => _pool.CloseIdle();

    public override void Dispose()
    {
        _isDisposed = true;
        _pool.Dispose();
    }

    private async Task<bool> IsLostAsync(int session)
    {
        using var deadline = RunningTime.Limit(_options.ConnectTimeout);
        try
        {
            using var fresh = Open(_database with { Purpose = "session check" }, _options, verify: null);
            if (await fresh.UseAsync(IsWorkingAsync, deadline.Token))
            {
                return false;
            }
        }
#pragma warning disable CA1031 // Also an application's callback may fail. Silence and a refused login prove nothing.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            return !PostgresFailures.IsTimeout(failure) && failure is not PostgresException;
        }

        await Task.Delay(_options.AnswerGrace, RunningTime.OfProcess); // The answer may just be on its way.
        return true;

        async Task<bool> IsWorkingAsync(NpgsqlConnection connection)
        {
            if (Poolers.IsBehind(connection))
            {
                return true; // The number of the session is invented. A pooler that loses its server closes its client.
            }

            await using var command = new NpgsqlCommand(IsWorking, connection);
            command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = session });
            return await command.ExecuteScalarAsync(CancellationToken.None) is true;
        }
    }
}
