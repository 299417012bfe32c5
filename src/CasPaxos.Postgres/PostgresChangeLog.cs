using CasPaxos.ChangeLogs;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Slots;
using Npgsql;
using static CasPaxos.Postgres.AcceptorSchema;

namespace CasPaxos.Postgres;

/// <summary>The change log of a replica on PostgreSQL. See <c>sql/change-log/postgres.sql</c>.</summary>
internal sealed class PostgresChangeLog(PostgresAcceptor acceptor) : IChangeTable
{
    /// <summary>It asks the catalogue, because the server logs each statement that fails.</summary>
    private static readonly string Presence = $"""
        SELECT obj_description(n.oid, 'pg_namespace') IS NOT DISTINCT FROM '{ClusterLogs.Label}'
               AND has_schema_privilege(n.oid, 'USAGE')
               AND EXISTS (SELECT FROM pg_class AS c WHERE c.relnamespace = n.oid AND c.relname = 'change')
               AND EXISTS (SELECT FROM pg_proc AS p WHERE p.pronamespace = n.oid AND p.proname = 'look'),
               EXISTS (SELECT FROM pg_proc AS p WHERE p.pronamespace = n.oid AND p.proname = 'note'
                          AND obj_description(p.oid, 'pg_proc') IS NULL)
          FROM pg_namespace AS n WHERE n.nspname = 'caspaxos_log'
        """;

    private static readonly string IsForeign = $"""
        SELECT obj_description(oid, 'pg_namespace') IS DISTINCT FROM '{ClusterLogs.Label}'
          FROM pg_namespace WHERE nspname = 'caspaxos_log'
        """;

    /// <summary>Only triggers depend on the first function. Nothing else cascades, so no view of others goes.</summary>
    private const string Drop = """
        DROP FUNCTION IF EXISTS caspaxos_log.note CASCADE;
        DROP FUNCTION IF EXISTS caspaxos_log.look, caspaxos_log.fence, caspaxos_log.read;
        DROP TABLE IF EXISTS caspaxos_log.change;
        DROP SCHEMA IF EXISTS caspaxos_log
        """;

    /// <summary>Null for the lock timeout of the session.</summary>
    public TimeSpan? FenceWaitMax { get; init; }

    /// <inheritdoc cref="IChangeLogStore.ResetChangeLogAsync"/>
    public static async Task ResetAsync(
        NpgsqlConnection connection, string place, Guid incarnation, bool isWanted, CancellationToken stop)
    {
        // With the guard first, the locks have the order of the writers. Those wait no longer than for an erasure.
        await using var transaction = await BeginAsync(connection, stop);
        try
        {
            await ExecuteAsync(
                connection,
                $"SET LOCAL lock_timeout = '500ms'; {FormerTables.BecomeOwner}; LOCK caspaxos.guard IN EXCLUSIVE MODE",
                stop);
            if (!await IsAsync(connection, $"SELECT incarnation = '{incarnation}' FROM caspaxos.identity", stop))
            {
                throw new ClusterException($"{place} holds another replica now. Repeat the command.");
            }

            if (await IsAsync(connection, IsForeign, stop))
            {
                throw new ClusterException(
                    $"{place}: its schema caspaxos_log is no change log of this release, so it stays. Use the " +
                    "release that has created it, or rename it.");
            }

            await ExecuteAsync(connection, isWanted ? $"{Drop};\n{SqlScripts.ChangeLog()}" : Drop, stop);
        }
        catch (PostgresException busy)
            when (busy.SqlState is PostgresErrorCodes.LockNotAvailable or PostgresErrorCodes.DeadlockDetected)
        {
            throw new ClusterException($"{place}: {IChangeLogStore.InUse}", mayPass: true);
        }
        catch (PostgresException used) when (used.SqlState == PostgresErrorCodes.DependentObjectsStillExist)
        {
            throw new ClusterException(
                $"{place}: the schema caspaxos_log has objects of others, or others depend on it. Remove those first.");
        }

        await transaction.CommitAsync(stop);
    }

    public async Task<ChangeLogView> LookAsync(long epoch, CancellationToken cancellationToken) =>
        await QueryAsync(Presence, [], static row => (row.GetBoolean(0), row.GetBoolean(1)), cancellationToken) switch
        {
            [] => ChangeLogView.Off,
            [(false, _), ..] => new(History: null, Last: 0),
            [(_, var isOutdated), ..] => (await QueryAsync(
                "SELECT * FROM caspaxos_log.look($1, $2)",
                [acceptor.Identity.Incarnation, epoch],
                static row => new ChangeLogView(row.IsDBNull(0) ? null : row.GetString(0), row.GetInt64(1)),
                cancellationToken))[0] with { IsOutdated = isOutdated },
        };

    public Task FenceAsync(CancellationToken cancellationToken) => QueryAsync(
        FenceWaitMax is { } most
            ? "SELECT caspaxos_log.fence($1) " +
                $"FROM set_config('lock_timeout', '{DatabaseSnapshot.Milliseconds(most)}', true)"
            : "SELECT FROM caspaxos_log.fence($1)",
        [acceptor.Identity.Incarnation],
        static _ => true,
        cancellationToken);

    public Task<List<LoggedChange>> ReadAsync(long first, long last, int limit, CancellationToken cancellationToken) =>
        QueryAsync(
            "SELECT id, key, counter, proposer FROM caspaxos_log.read($1, $2, $3)",
            [first, last, limit],
            static row => new LoggedChange(
                row.GetInt64(0), row.GetFieldValue<byte[]>(1), new Ballot(row.GetInt64(2), new(row.GetGuid(3)))),
            cancellationToken);

    private Task<List<T>> QueryAsync<T>(
        string sql, object[] arguments, Func<NpgsqlDataReader, T> toRow, CancellationToken stop) => acceptor.RunAsync(
        connection =>
        {
            var command = new NpgsqlCommand(sql, connection);
            Array.ForEach(arguments, argument => command.Parameters.Add(new NpgsqlParameter { Value = argument }));
            return command;
        },
        async reader =>
        {
            var rows = new List<T>();
            while (await reader.ReadAsync(CancellationToken.None))
            {
                rows.Add(toRow(reader));
            }

            return rows;
        },
        stop,
        Purpose.Read);
}
