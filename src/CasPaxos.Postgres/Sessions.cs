using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>Changes the settings of an open session, and restores them.</summary>
internal static class Sessions
{
    /// <summary>It would end the transaction of a backup. Servers before version 17 refuse its name.</summary>
    private const string TransactionTimeout = "transaction_timeout";

    /// <summary>Behind a pooler, the settings would stay in a session that serves others next.</summary>
    private const string Apply = """
        SELECT pg_catalog.set_config(s.name, s.value, false)
          FROM ROWS FROM (pg_catalog.unnest($1), pg_catalog.unnest($2)) AS s (name, value)
         WHERE pg_catalog.pg_backend_pid() = $3
        """;

    private const string Read = """
        SELECT s.name, CASE WHEN s.source = 'session' THEN s.setting END
          FROM pg_catalog.pg_settings AS s WHERE s.name = ANY ($1)
        """;

    /// <summary>For tools whose statements and pauses may take any time.</summary>
    public static IReadOnlyList<(string Name, string Value)> Untimed { get; } =
        [("statement_timeout", "0"), ("idle_session_timeout", "0"), ("idle_in_transaction_session_timeout", "0")];

    /// <summary>Applies settings, and turns off the timeout of transactions.</summary>
    /// <returns>False behind a pooler, where it does nothing.</returns>
    public static Task<bool> ApplyAsync(
        NpgsqlConnection connection,
        IEnumerable<(string Name, string Value)> settings,
        CancellationToken cancellationToken) =>
        SetAsync(connection, [.. With(connection, settings)], cancellationToken);

    /// <summary>Adds the setting that only some servers have.</summary>
    public static IEnumerable<(string Name, string Value)> With(
        NpgsqlConnection connection, IEnumerable<(string Name, string Value)> settings) =>
        connection.PostgreSqlVersion.Major >= 17 ? settings.Append((TransactionTimeout, "0")) : settings;

    /// <summary>Reads what <see cref="ApplyAsync"/> would change, for <see cref="SetAsync"/>.</summary>
    public static async Task<List<(string Name, string? Value)>> SaveAsync(
        NpgsqlConnection connection,
        IEnumerable<(string Name, string Value)> settings,
        CancellationToken cancellationToken)
    {
        await using var command = new NpgsqlCommand(Read, connection);
        command.Parameters.Add(
            new NpgsqlParameter<string[]> { TypedValue = [.. settings.Select(one => one.Name), TransactionTimeout] });
        await using var reader = await command.ExecuteReaderAsync(cancellationToken);
        var saved = new List<(string, string?)>();
        while (await reader.ReadAsync(cancellationToken))
        {
            saved.Add((reader.GetString(0), reader.IsDBNull(1) ? null : reader.GetString(1)));
        }

        return saved;
    }

    /// <summary>Sets exactly these settings. A null value returns to the default of the session.</summary>
    public static async Task<bool> SetAsync(
        NpgsqlConnection connection, List<(string Name, string? Value)> settings, CancellationToken cancellationToken)
    {
        await using var command = new NpgsqlCommand(Apply, connection)
        {
            Parameters =
            {
                new NpgsqlParameter<string[]> { TypedValue = [.. settings.Select(one => one.Name)] },
                new NpgsqlParameter<string?[]> { TypedValue = [.. settings.Select(one => one.Value)] },
                new NpgsqlParameter<int> { TypedValue = connection.ProcessID },
            },
        };
        return await command.ExecuteScalarAsync(cancellationToken) is not null;
    }
}
