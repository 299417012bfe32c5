using CasPaxos.Registers.Slots;
using Npgsql;
using static CasPaxos.Postgres.AcceptorSchema;

namespace CasPaxos.Postgres;

/// <summary>
/// The tables of an acceptor that will not serve again. A refill moves them to another schema, where a salvage can
/// still get at them, and drops them when their member has left the cluster.
/// </summary>
internal static class FormerTables
{
    /// <summary>What to do if the login may not change the tables.</summary>
    public const string Rights = "Use the login that owns the schema caspaxos, and may create schemas.";

    private const string Prefix = "caspaxos_former_";

    /// <summary>The new objects get the owner of the old ones, also if a superuser runs the command.</summary>
    public const string BecomeOwner = """
        SELECT set_config('role', pg_get_userbyid(c.relowner), true)
          FROM pg_class AS c WHERE c.oid = 'caspaxos.register'::regclass
        """;

    /// <summary>Sets the acceptor aside and creates an empty one, in one transaction.</summary>
    /// <exception cref="ClusterException">The database holds another acceptor now.</exception>
    public static async Task SetAsideAsync(
        NpgsqlConnection connection, Guid former, StoredIdentity identity, CancellationToken stop)
    {
        await using var transaction = await BeginAsync(connection, stop);
        await ExecuteAsync(connection, "LOCK TABLE caspaxos.identity IN ACCESS EXCLUSIVE MODE", stop);
        if (!await IsAsync(connection, $"SELECT incarnation = '{former}' FROM caspaxos.identity", stop))
        {
            throw new ClusterException("Another command has changed this database meanwhile. Repeat this one.");
        }

        var schema = $"{Prefix}{former:n}";
        await ExecuteAsync(connection, $"{BecomeOwner}; ALTER SCHEMA caspaxos RENAME TO {schema}", stop);
        await ExecuteAsync(connection, SqlScripts.Everything(), stop);
        await ExecuteAsync(connection, CopyRights(schema), stop);
        await WriteIdentityAsync(connection, identity, stop);
        await transaction.CommitAsync(stop);
    }

    /// <summary>Drops what was set aside for former members of a cluster.</summary>
    /// <exception cref="ClusterException">Objects of somebody else depend on it.</exception>
    public static async Task DropAsync(NpgsqlConnection connection, Configuration current, CancellationToken stop)
    {
        await using var list = new NpgsqlCommand(
            $"SELECT array(SELECT nspname::text FROM pg_namespace WHERE nspname ~ '^{Prefix}[0-9a-f]{{32}}$')",
            connection);
        foreach (var schema in (string[])(await list.ExecuteScalarAsync(stop))!)
        {
            var former = Guid.Parse(schema[Prefix.Length..]);
            if (current.FindSlot(former) is not null || !await IsAsync(
                connection,
                $"SELECT cluster_id = '{current.ClusterId}' AND incarnation = '{former}' FROM {schema}.identity",
                stop))
            {
                continue;
            }

            try
            {
                await ExecuteAsync(connection, Drop(schema), stop);
            }
            catch (PostgresException used) when (used.SqlState == PostgresErrorCodes.DependentObjectsStillExist)
            {
                throw new ClusterException(
                    $"The schema {schema} has objects of others, or others depend on it. Move them, and drop it.");
            }
        }
    }

    /// <summary>Whoever had a right to an old object gets it for the new one of this name.</summary>
    private static string CopyRights(string schema) => $"""
        DO $$
        DECLARE
            one record;
        BEGIN
            FOR one IN
                SELECT a.privilege_type || objects.target AS what,
                       CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS grantee
                  FROM (SELECT ' ON SCHEMA caspaxos', nspacl FROM pg_namespace WHERE nspname = '{schema}'
                        UNION ALL
                        SELECT ' ON FUNCTION ' || n.oid::regprocedure, o.proacl
                          FROM pg_proc AS o JOIN pg_proc AS n USING (proname, proargtypes)
                         WHERE o.pronamespace = '{schema}'::regnamespace AND n.pronamespace = 'caspaxos'::regnamespace
                        UNION ALL
                        SELECT part.columns || ' ON TABLE ' || n.oid::regclass, part.acl
                          FROM pg_class AS o JOIN pg_class AS n USING (relname),
                               LATERAL (SELECT '', o.relacl
                                        UNION ALL
                                        SELECT format(' (%I)', attname), attacl
                                          FROM pg_attribute WHERE attrelid = o.oid) AS part (columns, acl)
                         WHERE o.relnamespace = '{schema}'::regnamespace AND n.relnamespace = 'caspaxos'::regnamespace
                       ) AS objects (target, acl), aclexplode(objects.acl) AS a
            LOOP
                EXECUTE format('GRANT %s TO %s', one.what, one.grantee);
            END LOOP;
        END
        $$
        """;

    /// <summary>Names our own objects and does not cascade, so that no view or table of others is dropped.</summary>
    private static string Drop(string schema) => $"""
        DO $$
        BEGIN
            EXECUTE (SELECT 'DROP TABLE ' || string_agg(o.oid::regclass::text, ', ')
                       FROM pg_class AS o JOIN pg_class AS n USING (relname, relkind)
                      WHERE o.relnamespace = '{schema}'::regnamespace AND n.relnamespace = 'caspaxos'::regnamespace
                        AND relkind = 'r');
            EXECUTE (SELECT 'DROP FUNCTION ' || string_agg(o.oid::regprocedure::text, ', ')
                       FROM pg_proc AS o JOIN pg_proc AS n USING (proname, proargtypes)
                      WHERE o.pronamespace = '{schema}'::regnamespace AND n.pronamespace = 'caspaxos'::regnamespace);
            DROP SCHEMA {schema};
        END
        $$
        """;
}
