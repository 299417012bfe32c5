using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>Recognises the ways to run PostgreSQL that an operator must know of.</summary>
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
    public static async Task<string?> FindCaveatAsync(NpgsqlConnection connection, CancellationToken deadline)
    {
        try
        {
            await using var command = new NpgsqlCommand(PatroniQuery, connection);
            return await command.ExecuteScalarAsync(deadline) is true ? Patroni : null;
        }
        catch (PostgresException failure) when (failure.InvariantSeverity == "ERROR")
        {
            return null;
        }
    }
}
