using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// The database of a slot, for a salvage. After a restart, its functions serve only if other slots confirm its data. So
/// this reads the table itself, which needs the login of its owner.
/// </summary>
internal sealed class SurvivingDatabase(NpgsqlConnection connection, DatabaseFacts facts) : ISurvivingStore
{
    /// <summary>Has the parameters and the result of <c>caspaxos.scan</c>.</summary>
    private const string Scan = """
        SELECT key, accepted_counter, accepted_proposer, value, promised_counter, promised_proposer
          FROM (SELECT *, sum(octet_length(value)) OVER (ORDER BY key) - octet_length(value) AS bytes_before
                  FROM caspaxos.register
                 WHERE key >= $3 AND key < $3 || decode('ff', 'hex') AND key > coalesce($4, ''::bytea)
                 ORDER BY key
                 LIMIT $6) AS page
         WHERE bytes_before < $7
        UNION ALL
        SELECT NULL, floor_counter, floor_proposer, NULL, version_floor, floor_proposer FROM caspaxos.identity
         ORDER BY 1
        """;

    public StoredIdentity Identity => facts.Identity;

    public IReadOnlyList<Guid> Formers { get; private init; } = [];

    public long RowsEstimate => facts.RowsEstimate;

    /// <exception cref="ArgumentException">The connection string is malformed.</exception>
    /// <exception cref="ClusterException">The database cannot be read, or holds no acceptor.</exception>
    public static async Task<SurvivingDatabase> OpenAsync(string connectionString, CancellationToken cancellationToken)
    {
        var connection = new NpgsqlConnection(Connections.Parse(connectionString, slot: 0).ConnectionString);
        string problem;
        try
        {
            await Detached.Start(() => ProductCheck.OpenAsync(connection, cancellationToken));
            await Sessions.ApplyAsync(connection, Sessions.Untimed, cancellationToken);
            var facts = await DatabaseFacts.ReadAsync(connection, cancellationToken);
            if (facts is { Identity.Unreadable: null })
            {
                var formers = await ReadFormersAsync(connection, cancellationToken);
                return new SurvivingDatabase(connection, facts) { Formers = formers };
            }

            problem = facts?.Identity.Unreadable ?? "it holds no acceptor.";
        }
        catch (NpgsqlException failure)
        {
            problem = $"{DatabaseFailures.Causes(failure)}.";
        }

        await connection.DisposeAsync();
        throw new ClusterException($"The database cannot be read: {problem}");
    }

    public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        try
        {
            for (var after = request.After?.ToUtf8(); ;)
            {
                await using var command = ScanStatement.ToCommand(connection, Identity.Incarnation, request, after);
                command.CommandText = Scan;
                await using var reader = await command.ExecuteReaderAsync(cancellationToken);
                (var page, after) = await ScanStatement.ReadAsync(reader, request);
                if (page.Complete || page.Rows.Count > 0) // Otherwise all its keys are invalid.
                {
                    return page;
                }
            }
        }
        catch (NpgsqlException failure)
        {
            throw new ClusterException(
                $"The table caspaxos.register cannot be read: {DatabaseFailures.Causes(failure)}. " +
                "A salvage needs the login of its owner.");
        }
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();

    private static async Task<Guid[]> ReadFormersAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        await using var command = new NpgsqlCommand(
            "SELECT formers FROM caspaxos.rejoin JOIN caspaxos.identity USING (incarnation)", connection);
        try
        {
            return await command.ExecuteScalarAsync(cancellationToken) as Guid[] ?? [];
        }
        catch (PostgresException failure)
            when (PostgresFailures.IsMissingObject(failure) || PostgresFailures.IsMissingRight(failure))
        {
            return []; // A database of release 0.8 lacks the table. The scan explains a missing right.
        }
    }
}
