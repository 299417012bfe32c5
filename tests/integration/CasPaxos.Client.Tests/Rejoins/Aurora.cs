using CasPaxos.Testing;
using CasPaxos.Testing.Databases;

namespace CasPaxos.Client.Tests;

/// <summary>Imitates what the documents of Aurora say about its functions and variables.</summary>
internal static class Aurora
{
    /// <summary>A MySQL server gets no further variable, so its proxy renames one. Clients must not use TLS.</summary>
    public static Task ImitateAsync(DatabaseAdmin server, string database, TcpProxy address)
    {
        if (server is PostgresAdmin)
        {
            return server.QueryAsync(
                """
                CREATE FUNCTION pg_catalog.aurora_version() RETURNS text LANGUAGE sql AS $$ SELECT '15.4.0' $$;
                ALTER FUNCTION pg_current_wal_lsn RENAME TO former_wal_lsn;
                CREATE FUNCTION pg_catalog.pg_current_wal_lsn() RETURNS pg_lsn LANGUAGE plpgsql AS
                    $$ BEGIN RAISE 'wal_level must be set to logical'; END $$;
                """,
                database);
        }

        address.Rewrite = static (data, toServer) =>
        {
            var asked = toServer ? "aurora_version"u8 : "tmp_table_size"u8;
            if (data.Span.IndexOf(asked) is >= 0 and var found)
            {
                (toServer ? "tmp_table_size"u8 : "aurora_version"u8).CopyTo(data.Span[found..]);
            }
        };
        return Task.CompletedTask;
    }
}
