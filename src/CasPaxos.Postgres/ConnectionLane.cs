using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>A pool, and how many of its connections an acceptor may use; scans have their own limit.</summary>
#pragma warning disable CA1001 // The semaphore needs no disposal: nobody uses its wait handle.
internal sealed class ConnectionLane(AcceptorPool pool, int connectionsMax)
#pragma warning restore CA1001
{
    public AcceptorPool Pool => pool;

    public SemaphoreSlim Room { get; } = new(connectionsMax);

    public SemaphoreSlim ScanRoom { get; } = new(PostgresAcceptorOptions.ScanConnectionsMax);

    /// <summary>Runs one command on a connection of the pool, and then frees the connection and its room.</summary>
    /// <remarks>
    /// Never cancels a statement. The driver cancels over a second connection, and blocks a thread of the process while
    /// it waits for the server. A server that hangs would block one thread after another. The server's statement
    /// timeout ends the statement, and the caller simply stops waiting.
    /// </remarks>
    public async Task<T> ExecuteAsync<T>(
        SemaphoreSlim room,
        NpgsqlConnection connection,
        Func<NpgsqlConnection, NpgsqlCommand> toCommand,
        Func<NpgsqlDataReader, Task<T>> readAsync)
    {
        try
        {
            await using var command = toCommand(connection);
            await using var reader = await command.RunAsync(CancellationToken.None);
            var result = await readAsync(reader);

            // The server sends rows before it commits. Only the end of the answer says that they are durable (rule 3).
            await reader.NextResultAsync(CancellationToken.None);
            return result;
        }
        finally
        {
            await pool.GiveBackAsync(connection);
            room.Release();
        }
    }
}
