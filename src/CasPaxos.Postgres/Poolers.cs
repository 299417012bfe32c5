using System.Globalization;
using System.Runtime.CompilerServices;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// Runs commands through a pooler such as PgBouncer, where each transaction may get another session, or another server.
/// So each one begins with a preamble, which checks the server and applies our settings until the commit (rule 5).
/// </summary>
internal static class Poolers
{
    /// <summary>Differs between two runs of a server, and between its databases.</summary>
    private const string Place = """
        (SELECT (extract(epoch FROM pg_catalog.pg_postmaster_start_time()) * 1000000)::bigint + d.oid::bigint
           FROM pg_catalog.pg_database AS d WHERE d.datname = pg_catalog.current_database())
        """;

    /// <summary>Unlike other settings, it ends with the transaction.</summary>
    private const string Isolation = "SET transaction_isolation = 'read committed'";

    private static readonly ConditionalWeakTable<NpgsqlConnection, string> Preambles = [];

    /// <summary>True if a connection has failed because a pooler does not keep its session.</summary>
    public static bool IsRefusal(Exception failure) => failure is FoundException
        || (failure is PostgresException { SqlState: PostgresErrorCodes.ProtocolViolation } answer
            && answer.MessageText.Contains("startup parameter", StringComparison.Ordinal));

    public static bool IsBehind(NpgsqlConnection connection) => Preambles.TryGetValue(connection, out _);

    /// <summary>Returns the first statement for an explicit transaction, with its semicolon; empty if direct.</summary>
    public static string PreambleOf(NpgsqlConnection connection) =>
        Preambles.TryGetValue(connection, out var preamble) ? $"{preamble};" : "";

    /// <summary>Binds a connection to the server that it reaches now.</summary>
    public static async Task BindAsync(
        NpgsqlConnection connection,
        IEnumerable<(string Name, string Value)> settings,
        CancellationToken cancellationToken)
    {
        await using var command = new NpgsqlCommand($"SELECT {Place}", connection);
        var place = (long)(await command.ExecuteScalarAsync(cancellationToken))!;
        var calls = settings.Select(static one => $"pg_catalog.set_config('{one.Name}', '{one.Value}', true)");
        Preambles.Add(connection, string.Create(CultureInfo.InvariantCulture, $"""
            DO $$ BEGIN
                IF {Place} <> {place} THEN
                    RAISE 'caspaxos: the pooler leads to another server, or to one that was restarted'
                        USING ERRCODE = '{PostgresFailures.NotAdmitted}';
                END IF;
                PERFORM {string.Join(", ", calls)};
            END $$
            """));
    }

    /// <summary>Runs a command as a transaction of its own. Behind a pooler, it can do so only once.</summary>
    public static Task<NpgsqlDataReader> RunAsync(this NpgsqlCommand command, CancellationToken cancellationToken) =>
        Preambles.TryGetValue(command.Connection!, out var preamble)
            ? RunAfterAsync(preamble, command, cancellationToken)
            : command.ExecuteReaderAsync(cancellationToken);

#pragma warning disable CA2000, CA2100 // The batch owns nothing, and its statements are those of this library.
    private static async Task<NpgsqlDataReader> RunAfterAsync(
        string preamble, NpgsqlCommand command, CancellationToken cancellationToken)
    {
        try
        {
            // Only a command without parameters may have several statements, and no command of a batch may.
            if (command.Parameters.Count == 0)
            {
                command.CommandText = $"{Isolation}; {preamble}; {command.CommandText}";
                return await command.ExecuteReaderAsync(cancellationToken);
            }

            var last = new NpgsqlBatchCommand(command.CommandText);
            var parameters = command.Parameters.ToArray();
            command.Parameters.Clear();
            last.Parameters.AddRange(parameters);
            var batch = new NpgsqlBatch(command.Connection) { BatchCommands = { new(Isolation), new(preamble), last } };
            return await batch.ExecuteReaderAsync(cancellationToken);
        }
        catch (PostgresException moved) when (moved.SqlState == PostgresFailures.NotAdmitted)
        {
            await command.Connection!.CloseAsync(); // The next connection is bound and verified again.
            throw;
        }
    }
#pragma warning restore CA2000, CA2100

    /// <summary>A connection that relies on its session has found a pooler.</summary>
    public sealed class FoundException() : NpgsqlException("A connection pooler is in front of the server.");
}
