using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// Uses connections with settings and prepared statements in their sessions, until one of them finds a pooler.
/// </summary>
/// <param name="direct">Those connections.</param>
/// <param name="openPooled">Opens connections that leave nothing in a session. See <see cref="Poolers"/>.</param>
internal sealed class PoolerFallback(ConnectionPool direct, Func<ConnectionPool> openPooled) : ConnectionPool
{
    private readonly Lock _gate = new();
    private volatile ConnectionPool? _pooled;
    private bool _isDisposed;

    public override async ValueTask<NpgsqlConnection> TakeAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await (_pooled ?? direct).TakeAsync(cancellationToken);
        }
        catch (NpgsqlException failure) when (Poolers.IsRefusal(failure))
        {
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                _pooled ??= openPooled();
            }

            return await _pooled.TakeAsync(cancellationToken);
        }
    }

    public override ValueTask GiveBackAsync(NpgsqlConnection connection) =>
        (Poolers.IsBehind(connection) ? _pooled! : direct).GiveBackAsync(connection);

    public override void CloseIdle() => (_pooled ?? direct).CloseIdle();

    public override void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
        }

        direct.Dispose();
        _pooled?.Dispose();
    }
}
