using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>Recognises the ways to run PostgreSQL that do not suit a replica.</summary>
internal static class ManagedServers
{
    public const string Patroni =
        "Its server seems to be run by Patroni, which promotes it when Patroni or the machine restarts. The replica " +
        "then has no vote until the silos have let it rejoin, and two such restarts at once end the quorum. Restart " +
        "one server at a time, and wait for 'caspaxos status --may-stop' in between.";

    /// <summary>Patroni has no setting of its own there, but always passes these on the command line.</summary>
    public const string PatroniQuery = """
        SELECT count(*) = 4 FROM pg_settings
         WHERE name IN ('cluster_name', 'hot_standby', 'wal_log_hints', 'track_commit_timestamp')
           AND source = 'command line'
        """;

    /// <summary>Reads the answer to <see cref="PatroniQuery"/>.</summary>
    public static async Task<bool> IsPatroniAsync(NpgsqlDataReader reader) =>
        await reader.ReadAsync(CancellationToken.None) && reader.GetBoolean(0);

    /// <summary>Returns what an operator must know before the server gets data; null if there is nothing.</summary>
    public static async Task<string?> FindCaveatAsync(NpgsqlConnection connection, CancellationToken deadline) =>
        await TryAsync(connection, PatroniQuery, deadline) is true ? Patroni : null;

    /// <summary>Returns why the server cannot get a replica; null if it can.</summary>
    /// <remarks>Aurora may hide its function from the catalogue. Other servers would log a call as an error.</remarks>
    public static async Task<string?> FindProblemAsync(NpgsqlConnection connection, CancellationToken deadline) =>
        await TryAsync(connection, "SELECT pg_walfile_name(pg_current_wal_lsn())", deadline) is PostgresException wal
        && await TryAsync(connection, "SELECT aurora_version()", deadline) is string
            ? "the server is Aurora PostgreSQL, which refuses the functions by which a replica notices a promotion " +
                $"({wal.MessageText}). Use RDS for PostgreSQL instead."
            : null;

    /// <returns>The first value, or the server's error.</returns>
    private static async Task<object?> TryAsync(NpgsqlConnection connection, string query, CancellationToken deadline)
    {
        try
        {
#pragma warning disable CA2100 // Only the constants of this class.
            await using var command = new NpgsqlCommand(query, connection);
#pragma warning restore CA2100
            return await command.ExecuteScalarAsync(deadline);
        }
        catch (PostgresException failure) when (failure.InvariantSeverity == "ERROR")
        {
            return failure;
        }
    }
}
