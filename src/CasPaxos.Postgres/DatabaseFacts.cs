using System.Text;
using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>Facts that a server reports about itself.</summary>
/// <param name="Problem">Null if the server can hold an acceptor; otherwise what is wrong and what to do.</param>
/// <param name="SystemIdentifier">Identifies the server. Copies of a server have the same one.</param>
/// <param name="DatabaseOid">Identifies the database within the server.</param>
internal sealed record ServerFacts(string? Problem, long SystemIdentifier, long DatabaseOid)
{
    /// <summary>
    /// The server's name. The check of ADO.NET grain storage uses the same text, so that slots of both kinds on one
    /// server are found.
    /// </summary>
    public string Name => $"PostgreSQL, system_identifier {SystemIdentifier}";

    /// <summary>What to do about a read-only database. The setting is the operator's, and is not overridden.</summary>
    public const string ReadOnlyRemedy =
        "The server, the database or the login has default_transaction_read_only = on. Turn it off to " +
        "use this replica.";

    /// <summary>True if the session may not write.</summary>
    public bool IsReadOnly { get; init; }

    private const int OldestVersion = 140000;

    /// <summary>Reads the settings of the server.</summary>
    public const string Query = """
        SELECT current_setting('fsync'), current_setting('full_page_writes'), current_setting('synchronous_commit'),
               pg_is_in_recovery(), current_setting('server_version_num')::int,
               (SELECT system_identifier FROM pg_control_system()),
               (SELECT oid::bigint FROM pg_database WHERE datname = current_database()), pg_backend_pid(),
               current_setting('default_transaction_read_only')::boolean
        """;

    /// <summary>Checks whether a commit that the server confirms survives a crash.</summary>
    public static async Task<ServerFacts> ReadAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        await using var command = new NpgsqlCommand(Query, connection);
        await using var reader = await command.RunAsync(cancellationToken);
        await reader.ReadAsync(cancellationToken);
        var problem = FindPooler(reader, connection) ?? FindProblem(reader);
        return new ServerFacts(problem, reader.GetInt64(5), reader.GetInt64(6)) { IsReadOnly = reader.GetBoolean(8) };
    }

    /// <summary>
    /// Compares the server's process id with the one that the driver received when it connected. A pooler makes them
    /// differ.
    /// </summary>
    private static string? FindPooler(NpgsqlDataReader reader, NpgsqlConnection connection) =>
        reader.GetInt32(7) == connection.ProcessID || Poolers.IsBehind(connection) ? null : Pooler;

    /// <summary>A migration relies on its session, and does not go through <see cref="Poolers"/>.</summary>
    private const string Pooler =
        "a connection pooler, such as PgBouncer, is between this process and the server. Connect to the server " +
        "directly: this command relies on its session.";

    /// <summary>Finds a <see cref="Problem"/> other than a pooler in the row of <see cref="Query"/>.</summary>
    public static string? FindProblem(NpgsqlDataReader reader)
    {
        if (reader.GetInt32(4) < OldestVersion)
        {
            return $"PostgreSQL {OldestVersion / 10000} or later is required.";
        }

        if (reader.GetBoolean(3))
        {
            return "the server is a replica (pg_is_in_recovery). An acceptor needs a primary: connect to a primary.";
        }

        string[] settings = ["fsync", "full_page_writes", "synchronous_commit"];
        for (var i = 0; i < settings.Length; i++)
        {
            var value = reader.GetString(i);
            if (value != "on" && (settings[i], value) is not ("synchronous_commit", "remote_apply"))
            {
                return $"{settings[i]} is {value}. A crash could lose promises: set {settings[i]} = on.";
            }
        }

        return null;
    }
}

/// <summary>Facts that an initialised database reports about itself.</summary>
/// <param name="Identity">The acceptor that it holds.</param>
/// <param name="Floors">What it has promised for registers that it has erased.</param>
/// <param name="RowsEstimate">Approximate number of its registers, as of its last vacuum.</param>
internal sealed record DatabaseFacts(StoredIdentity Identity, Floors Floors, long RowsEstimate)
{
    /// <summary>The state from which the acceptor adopts configurations.</summary>
    public StoreState State => new(Identity.Incarnation, Identity.Configuration, Floors);

    /// <summary>Reads the identity row.</summary>
    public const string Query = "SELECT * FROM caspaxos.describe()";

    /// <summary>Reads the identity row.</summary>
    /// <returns>Null if the database holds no acceptor.</returns>
    public static async Task<DatabaseFacts?> ReadAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        try
        {
            await using var command = new NpgsqlCommand(Query, connection);
            await using var reader = await command.RunAsync(cancellationToken);
            return await ReadAsync(reader, cancellationToken);
        }
        catch (PostgresException failure) when (PostgresFailures.IsMissingObject(failure))
        {
            return null;
        }
    }

    /// <summary>Reads the answer to <see cref="Query"/>.</summary>
    public static async Task<DatabaseFacts?> ReadAsync(NpgsqlDataReader reader, CancellationToken cancellationToken) =>
        await reader.ReadAsync(cancellationToken) ? From(reader) : null;

    /// <summary>Reads the answers to <see cref="ServerFacts.Query"/> and <see cref="Query"/>.</summary>
    public static async Task<(string? Problem, DatabaseFacts? Facts)> ReadWithServerAsync(NpgsqlDataReader reader)
    {
        await reader.ReadAsync(CancellationToken.None);
        var problem = ServerFacts.FindProblem(reader);
        await reader.NextResultAsync(CancellationToken.None);
        return (problem, await ReadAsync(reader, CancellationToken.None));
    }

    private static DatabaseFacts From(NpgsqlDataReader reader)
    {
        var format = reader.GetInt32(0);
        if (format != SqlScripts.FormatVersion)
        {
            var problem = $"its tables have format {format}, this library reads {SqlScripts.FormatVersion}."
                + (format == 1 ? " Stop the silos and run 'caspaxos migrate', or repeat an interrupted run." : "");
            return new DatabaseFacts(new StoredIdentity { Unreadable = problem }, default, 0);
        }

        var displaced = reader.GetString(8);
        var identity = new StoredIdentity
        {
            Complete = reader.GetBoolean(1),
            ClusterId = reader.GetGuid(2),
            Incarnation = reader.GetGuid(3),
            Displaced = displaced.Length == 0 ? null : displaced,
            IsPromoted = displaced == "timeline",
            HowToRefill = displaced.Length == 0 ? null : DatabaseFailures.HowToRefill,
        };
        var floors = new Floors(new Ballot(reader.GetInt64(5), new ProposerId(reader.GetGuid(6))), reader.GetInt64(7));
        return new DatabaseFacts(WithConfiguration(identity, reader), floors, reader.GetInt64(9));
    }

    private static StoredIdentity WithConfiguration(StoredIdentity identity, NpgsqlDataReader reader)
    {
        if (reader.IsDBNull(4))
        {
            return identity;
        }

        try
        {
            var record = ConfigurationCodec.Decode(Encoding.UTF8.GetBytes(reader.GetString(4)));
            return identity with { Configuration = record.Configuration };
        }
        catch (RecordFormatException unreadable)
        {
            return identity with { Unreadable = unreadable.Message };
        }
    }
}
