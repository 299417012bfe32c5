using CasPaxos.Acceptors;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>Creates the schema of an acceptor, and writes its identity.</summary>
internal static class AcceptorSchema
{
    /// <summary>What to do if the login may not initialise the database.</summary>
    public const string Rights =
        "Use a login that may create a schema. Or let an administrator run the scripts of sql/postgres of this " +
        "release, and: GRANT caspaxos_acceptor, caspaxos_eraser TO the login.";

    private const string Timeline = "('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint";

    private const string HasFunctions = "SELECT to_regproc('caspaxos.create_identity') IS NOT NULL";

    /// <summary>Does the work of <c>create_identity</c>, which the scripts of earlier releases lack.</summary>
    private const string CreateAsOwner = $"""
        WITH known AS (
            INSERT INTO caspaxos.configuration (epoch, content) SELECT $5, $7 WHERE $7 IS NOT NULL)
        INSERT INTO caspaxos.identity
            (format_version, complete, cluster_id, incarnation, epoch, is_member, configuration,
             system_identifier, timeline, database_oid, identity_oid, register_oid)
        SELECT $1, $2, $3, $4, $5, $6, $7, (SELECT system_identifier FROM pg_control_system()), {Timeline},
               (SELECT oid FROM pg_database WHERE datname = current_database()),
               'caspaxos.identity'::regclass, 'caspaxos.register'::regclass
        """;

    /// <summary>Runs the scripts unless an administrator has, and writes the identity.</summary>
    /// <exception cref="ClusterException">The tables are not empty.</exception>
    public static async Task CreateAsync(NpgsqlConnection connection, StoredIdentity identity, CancellationToken stop)
    {
        // One transaction, so that the tables and the identity exist together or not at all.
        await using var transaction = await BeginAsync(connection, stop);
        if (!await IsAsync(
            connection,
            "SELECT to_regclass('caspaxos.register') IS NOT NULL AND to_regclass('caspaxos.identity') IS NOT NULL",
            stop))
        {
            await ExecuteAsync(connection, SqlScripts.Everything(), stop);
        }

        await WriteIdentityAsync(connection, identity, stop);
        await transaction.CommitAsync(stop);
    }

    /// <inheritdoc cref="CreateAsync" path="/exception"/>
    public static async Task WriteIdentityAsync(
        NpgsqlConnection connection, StoredIdentity identity, CancellationToken stop)
    {
        const string HasRows =
            "SELECT EXISTS (SELECT FROM caspaxos.register) OR EXISTS (SELECT FROM caspaxos.identity)";
        var hasFunctions = await IsAsync(connection, HasFunctions, stop);
        if (!hasFunctions && await IsAsync(connection, HasRows, stop))
        {
            throw NotEmpty();
        }

        var state = new StoreState(identity.Incarnation, identity.Configuration).Of(row: null);
        try
        {
            await IsAsync(
                connection,
                hasFunctions ? "SELECT caspaxos.create_identity($1, $2, $3, $4, $5, $6, $7)" : CreateAsOwner,
                stop,
                new NpgsqlParameter<int> { TypedValue = SqlScripts.FormatVersion },
                new NpgsqlParameter<bool> { TypedValue = identity.Complete },
                new NpgsqlParameter<Guid> { TypedValue = identity.ClusterId },
                new NpgsqlParameter<Guid> { TypedValue = identity.Incarnation },
                new NpgsqlParameter<long> { TypedValue = state.Epoch },
                new NpgsqlParameter<bool> { TypedValue = !state.IsRemoved },
                ConfigurationStatement.ToParameter(identity.Configuration));
        }
        catch (PostgresException refusal) when (refusal.SqlState == PostgresFailures.NotEmpty)
        {
            throw NotEmpty();
        }

        ClusterException NotEmpty() =>
            new($"{connection.DataSource}/{connection.Database} has tables of an acceptor that are not empty.");
    }

    /// <returns>False if the database has no identity with this configuration.</returns>
    public static async Task<bool> CompleteAsync(
        NpgsqlConnection connection, Configuration configuration, CancellationToken stop)
    {
        await using var transaction = await BeginAsync(connection, stop);
        var isFound = await IsAsync(
            connection,
            await IsAsync(connection, HasFunctions, stop)
                ? "SELECT caspaxos.complete_identity($1)"
                : "UPDATE caspaxos.identity SET complete = true WHERE configuration = $1 RETURNING true",
            stop,
            ConfigurationStatement.ToParameter(configuration));
        await transaction.CommitAsync(stop);
        return isFound;
    }

    /// <summary>Records the timeline of a promoted server. All other checks of rule 5 still apply to it.</summary>
    /// <exception cref="ClusterException">The database holds another acceptor now.</exception>
    public static async Task AdoptTimelineAsync(NpgsqlConnection connection, Guid incarnation, CancellationToken stop)
    {
        await using var transaction = await BeginAsync(connection, stop);
        var hasFunction = await IsAsync(connection, "SELECT to_regproc('caspaxos.timeline') IS NOT NULL", stop);
        var timeline = hasFunction ? "caspaxos.timeline()" : Timeline;
        if (!await IsAsync(
            connection,
            $"UPDATE caspaxos.identity SET timeline = {timeline}, opened = NULL WHERE incarnation = $1 RETURNING true",
            stop,
            new NpgsqlParameter<Guid> { TypedValue = incarnation }))
        {
            throw new ClusterException($"{connection.DataSource}/{connection.Database} holds another acceptor now.");
        }

        await transaction.CommitAsync(stop);
    }

    /// <summary>Begins a transaction that has our settings, also behind a pooler.</summary>
    public static async Task<NpgsqlTransaction> BeginAsync(NpgsqlConnection connection, CancellationToken stop)
    {
        var transaction = await connection.BeginTransactionAsync(stop);
        if (Poolers.IsBehind(connection))
        {
            await ExecuteAsync(connection, Poolers.PreambleOf(connection), stop);
        }

        return transaction;
    }

    /// <summary>Runs one statement to its end, and returns true if its first value is true.</summary>
    public static async Task<bool> IsAsync(
        NpgsqlConnection connection, string sql, CancellationToken stop, params NpgsqlParameter[] parameters)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        command.Parameters.AddRange(parameters);
        await using var reader = await command.ExecuteReaderAsync(stop);
        var isTrue = await reader.ReadAsync(stop) && reader.GetValue(0) is true;
        await reader.NextResultAsync(stop); // A change is durable only at the end of the answer.
        return isTrue;
    }

    /// <summary>Runs any number of statements.</summary>
    public static async Task ExecuteAsync(NpgsqlConnection connection, string sql, CancellationToken stop)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        await command.ExecuteNonQueryAsync(stop);
    }
}
