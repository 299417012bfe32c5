namespace CasPaxos.Postgres;

/// <summary>A pool, and how many of its connections an acceptor may use; scans have their own limit.</summary>
#pragma warning disable CA1001 // The semaphore needs no disposal: nobody uses its wait handle.
internal sealed class ConnectionLane(ConnectionPool pool, int connectionsMax)
#pragma warning restore CA1001
{
    public ConnectionPool Pool => pool;

    public SemaphoreSlim Room { get; } = new(connectionsMax);

    public SemaphoreSlim ScanRoom { get; } = new(PostgresAcceptorOptions.ScanConnectionsMax);
}
