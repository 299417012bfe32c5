using System.Data.Common;
using System.Runtime.Versioning;
using Npgsql;

namespace CasPaxos.Testing.Databases;

/// <inheritdoc/>
public sealed class PostgresAdmin(PostgresServer server) : DatabaseAdmin
{
    private const string Roles = "caspaxos_acceptor, caspaxos_eraser";

    public override ITestServer Server => server;

    public override int Port => server.Port;

    public override string DurabilitySetting => "fsync";

    public override string ReadOnlySetting => "default_transaction_read_only";

    public override string WrongPassword => "password authentication failed";

    public override string AuthorityKeyword => "Root Certificate";

    public override string TimeoutKeyword => "Timeout";

    public override string ChangeSession => "SET search_path = shop, \"Old Shop\"; SET lock_timeout = '7s'";

    public override string ReadSession => """
        SELECT string_agg(name || '=' || setting || ' from ' || source, ', ' ORDER BY name)
               || (SELECT count(*) FROM pg_prepared_statements) || pg_backend_pid()
          FROM pg_settings WHERE source <> 'default'
        """;

    protected override string DataFolder => server.DataFolder;

    public static async Task<PostgresAdmin> StartAsync()
    {
        var server = await PostgresServer.StartAsync(new() { InMemory = true });
        await server.ExecuteAsync("CREATE ROLE caspaxos_acceptor; CREATE ROLE caspaxos_eraser");
        return new(server);
    }

    public override string ConnectionString(string database) => server.ConnectionString(database);

    public override DbDataSource CreateDataSource(string database, string user, string password) =>
        NpgsqlDataSource.Create(ConnectionString(database, user, password));

    public override DbDataSource CreateDataSource(string database, string user, Func<string> password) =>
        new NpgsqlDataSourceBuilder($"Host=127.0.0.1;Port={Port};Database={database};Username={user}")
            .UsePasswordProvider(_ => password(), (_, _) => ValueTask.FromResult(password())).Build();

    public override DbDataSource CreateSingleSessionPool(string database) =>
        NpgsqlDataSource.Create($"{ConnectionString(database)};No Reset On Close=true;Maximum Pool Size=1;Timeout=120");

    public override Task<object?> QueryAsync(string sql, string? database = null) =>
        server.ExecuteAsync(sql, database ?? "postgres");

    public override Task<long> CountRegistersAsync(string database, string key) =>
        CountAsync($"caspaxos.register WHERE key = '{key}'", database);

    public override Task<long> CountFormerAsync(string database) =>
        CountAsync("pg_namespace WHERE nspname LIKE 'caspaxos_former%'", database);

    public override Task<long> CountSessionsAsync(string user) =>
        CountAsync($"pg_stat_activity WHERE usename = '{user}'");

    public override Task CreateLoginAsync(string user, string password) =>
        QueryAsync($"CREATE ROLE {user} LOGIN PASSWORD '{password}'");

    public override Task SetPasswordAsync(string user, string password) =>
        QueryAsync($"ALTER ROLE {user} PASSWORD '{password}'");

    public override Task SetSiloRightsAsync(string user, string database, bool granted) =>
        QueryAsync(granted ? $"GRANT {Roles} TO {user}" : $"REVOKE {Roles} FROM {user}");

    public override Task EndSessionsAsync(string user) =>
        QueryAsync($"SELECT count(pg_terminate_backend(pid, 60000)) FROM pg_stat_activity WHERE usename = '{user}'");

    public override async Task RelaxAsync(bool relaxed)
    {
        await QueryAsync(relaxed ? "ALTER SYSTEM SET fsync = off" : "ALTER SYSTEM RESET fsync");
        await server.ReloadAsync();
    }

    public override Task SetReadOnlyAsync(string database, bool readOnly) =>
        QueryAsync($"ALTER DATABASE {database} SET {ReadOnlySetting} = {readOnly}");

    public override Task BreakMarksAsync(string database, bool broken) =>
        FailAsync(database, broken, "UPDATE", "caspaxos.opening", "broken on purpose");

    public override Task BreakTestWriteAsync(string database, bool broken) =>
        FailAsync(database, broken, "INSERT", "caspaxos.probe", "No space left on device");

    public override Task BreakGrowthAsync(string database) =>
        FailAsync(database, broken: true, "INSERT", "caspaxos.register", "could not extend file");

    public override Task WipeAsync(string database) => QueryAsync("DROP SCHEMA caspaxos CASCADE", database);

    public override async Task<Func<Task>> DumpAsync(string database)
    {
        await server.DumpAsync(database);
        return async () =>
        {
            await WipeAsync(database);
            await server.LoadDumpAsync(database, creates: false);
        };
    }

    public override Task PromoteAsync() => server.PromoteAsync();

    [UnsupportedOSPlatform("windows")]
    public override async Task ServeTlsAsync(TestCertificate certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        foreach (var (name, text) in new[] { ("server.crt", certificate.Pem), ("server.key", certificate.Key) })
        {
            // The server writes the files, because it must own its key.
            var path = Path.Combine(DataFolder, name);
            await QueryAsync($"COPY (SELECT regexp_split_to_table('{text}', E'\\n')) TO '{path}'");
            File.SetUnixFileMode(path, UnixFileMode.UserRead);
        }

        await QueryAsync("ALTER SYSTEM SET ssl = on");
        await server.RestartAsync();
    }

    public override Task<DbConnection> LockAsync(string database, string key) => BeginAsync(
        NewConnection(database), $"SELECT FROM caspaxos.register WHERE key = '{key}' FOR UPDATE");

    /// <remarks><c>pg_dump</c> lets writers in, but <c>VACUUM FULL</c> takes this lock.</remarks>
    public override Task<DbConnection> LockTablesAsync(string database) =>
        BeginAsync(NewConnection(database), "LOCK TABLE caspaxos.register");

    protected override DbConnection NewConnection(string database, string settings = "") =>
        new NpgsqlConnection($"{ConnectionString(database)};Pooling=false;{settings}");

    private Task<object?> FailAsync(string database, bool broken, string change, string table, string message) =>
        QueryAsync(
            broken
                ? $"""
                    CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS
                        $$ BEGIN RAISE disk_full USING MESSAGE = '{message}'; END $$;
                    CREATE TRIGGER fail BEFORE {change} ON {table} EXECUTE FUNCTION fail();
                    """
                : "DROP FUNCTION fail CASCADE",
            database);
}
