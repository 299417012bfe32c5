using CasPaxos.Registers.Acceptors;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>The statements by which a health check tests whether an acceptor can write.</summary>
internal sealed class PostgresWriteTest(PostgresAcceptor acceptor, string place)
{
    /// <summary>The functions run with the rights of their owner, and so do the triggers of the change log.</summary>
    private const string MissingGrants = """
        WITH f AS (SELECT p.oid, p.proname, p.proowner FROM pg_proc AS p
                    WHERE p.pronamespace = 'caspaxos'::regnamespace
                      AND p.proname IN ('write', 'write_repeated', 'accept_many', 'accept_one', 'read', 'read_one'))
        SELECT format('GRANT EXECUTE ON FUNCTION caspaxos.%s TO caspaxos_acceptor', f.proname)
          FROM f WHERE NOT has_function_privilege(f.oid, 'EXECUTE')
        UNION
        SELECT format('GRANT ALL ON %s.%s TO %s', n.nspname, c.relname, f.proowner::regrole)
          FROM f, pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace,
               unnest(ARRAY['SELECT', 'INSERT', 'UPDATE']) AS r (name)
         WHERE (n.nspname, c.relname) IN (('caspaxos', 'register'), ('caspaxos_log', 'change'))
           AND NOT has_table_privilege(f.proowner, c.oid, r.name)
        UNION
        SELECT format('GRANT USAGE ON SCHEMA %s TO %s', n.nspname, f.proowner::regrole)
          FROM f, pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
         WHERE (n.nspname, c.relname) = ('caspaxos_log', 'change')
           AND NOT has_schema_privilege(f.proowner, n.oid, 'USAGE')
        """;

    private volatile bool _avoidsProbeTable;

    /// <summary>Makes one small durable write.</summary>
    /// <remarks>
    /// Registers do not need the table of the probe. So if only that is in the way, such as in a publication while it
    /// has no replica identity, the replica raises its mark instead.
    /// </remarks>
    public async Task WriteAsync()
    {
        try
        {
            if (!_avoidsProbeTable)
            {
                await CallAsync("SELECT caspaxos.prove_write($1)");
                return;
            }
        }
        catch (AcceptorUnavailableException failure)
            when (failure.InnerException is PostgresException { SqlState: ['4', '2', ..] or ['5', '5', ..] } answer)
        {
            _avoidsProbeTable = answer.SqlState != PostgresErrorCodes.LockNotAvailable; // The server logs each error.
        }

        await CallAsync("SELECT caspaxos.raise_mark($1)");
    }

    /// <summary>Fails if a right is missing that writes of registers need, and the small write does not.</summary>
    public async Task CheckRightsAsync()
    {
        var grants = await acceptor.RunAsync(
            static connection => new NpgsqlCommand(MissingGrants, connection), ReadAllAsync, CancellationToken.None);
        if (grants.Count > 0)
        {
            var log = grants.Exists(static grant => grant.Contains("caspaxos_log", StringComparison.Ordinal))
                ? " for the change log"
                : "";
            throw new AcceptorUnavailableException(
                $"{place}: rights{log} were revoked. Let an administrator run: {string.Join("; ", grants)}.",
                mayHaveTakenEffect: false);
        }
    }

    private static async Task<List<string>> ReadAllAsync(NpgsqlDataReader reader)
    {
        List<string> texts = [];
        while (await reader.ReadAsync(CancellationToken.None))
        {
            texts.Add(reader.GetString(0));
        }

        return texts;
    }

    private Task<bool> CallAsync(string sql) => acceptor.RunAsync(
        connection => new NpgsqlCommand(sql, connection)
        {
            Parameters = { new NpgsqlParameter<Guid> { TypedValue = acceptor.Identity.Incarnation } },
        },
        static reader => reader.ReadAsync(CancellationToken.None),
        CancellationToken.None);
}
