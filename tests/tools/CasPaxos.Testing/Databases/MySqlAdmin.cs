using System.Data.Common;
using MySqlConnector;

namespace CasPaxos.Testing.Databases;

/// <summary>The administrator of a MariaDB or MySQL server.</summary>
public sealed class MySqlAdmin(MariaDbServer server) : DatabaseAdmin
{
    private const string SiloRights = "SELECT, INSERT, UPDATE, DELETE";

    private static readonly string[] Tables = ["caspaxos_head", "caspaxos_mark", "caspaxos_register"];

    public override ITestServer Server => server;

    public override int Port => server.Port;

    public override string DurabilitySetting => "innodb_flush_log_at_trx_commit";

    public override string ReadOnlySetting => "read_only";

    public override string WrongPassword => "Access denied";

    public override string AuthorityKeyword => "SslCa";

    public override string TimeoutKeyword => "Connection Timeout";

    public override string ChangeSession => "SET sql_mode = 'ANSI', innodb_lock_wait_timeout = 7, sql_safe_updates = 1";

    public override string ReadSession =>
        "SELECT CONCAT_WS(' ', CONNECTION_ID(), @@sql_mode, @@innodb_lock_wait_timeout, @@lock_wait_timeout, " +
        "@@sql_safe_updates, @@autocommit, @@character_set_results)";

    protected override string DataFolder => server.DataFolder;

    public override string ConnectionString(string database) =>
        $"Invariant={MariaDbServer.Invariant};{server.ConnectionString(database)}";

    public override DbDataSource CreateDataSource(string database, string user, string password) =>
        new MySqlDataSource($"{server.ConnectionString(database)};User ID={user};Password={password}");

    public override DbDataSource CreateDataSource(string database, string user, Func<string> password) =>
        new RotatingSource(() => $"{server.ConnectionString(database)};User ID={user};Password={password()}");

    public override DbDataSource CreateSingleSessionPool(string database) => new MySqlDataSource(
        $"{server.ConnectionString(database)};ConnectionReset=false;Maximum Pool Size=1;Connection Timeout=120");

    public override Task<object?> QueryAsync(string sql, string? database = null) =>
        server.QueryAsync(sql, database ?? "mysql");

    public override Task<long> CountRegistersAsync(string database, string key) =>
        CountAsync($"caspaxos_register WHERE register_key = '{key}'", database);

    public override Task<long> CountFormerAsync(string database) => CountAsync(
        $"information_schema.tables WHERE table_schema = '{database}' AND table_name LIKE 'caspaxos_former%_head'");

    public override Task<long> CountSessionsAsync(string user) =>
        CountAsync($"information_schema.processlist WHERE user = '{user}'");

    public override Task CreateLoginAsync(string user, string password) =>
        QueryAsync($"CREATE USER {user}@localhost IDENTIFIED BY '{password}'");

    public override Task SetPasswordAsync(string user, string password) =>
        QueryAsync($"ALTER USER {user}@localhost IDENTIFIED BY '{password}'");

    public override Task SetSiloRightsAsync(string user, string database, bool granted) => QueryAsync(granted
        ? $"GRANT {SiloRights} ON {database}.* TO {user}@localhost"
        : $"REVOKE {SiloRights} ON {database}.* FROM {user}@localhost");

    public override async Task EndSessionsAsync(string user)
    {
        var ids = await QueryAsync(
            $"SELECT COALESCE(GROUP_CONCAT(id), '') FROM information_schema.processlist WHERE user = '{user}'");
        foreach (var id in ((string)ids!).Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            // The session may have ended meanwhile.
            await ((Task)QueryAsync($"KILL {id}")).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public override Task RelaxAsync(bool relaxed) =>
        QueryAsync($"SET GLOBAL {DurabilitySetting} = {(relaxed ? 2 : 1)}");

    /// <remarks>The setting is that of the whole server, and does not stop the superuser.</remarks>
    public override Task SetReadOnlyAsync(string database, bool readOnly) =>
        QueryAsync($"SET GLOBAL {ReadOnlySetting} = {readOnly}");

    public override Task BreakMarksAsync(string database, bool broken) =>
        FailAsync(database, broken, "UPDATE", "caspaxos_head", "broken on purpose");

    public override Task BreakTestWriteAsync(string database, bool broken) =>
        FailAsync(database, broken, "INSERT", "caspaxos_mark", "No space left on device");

    public override Task BreakGrowthAsync(string database) =>
        FailAsync(database, broken: true, "INSERT", "caspaxos_register", "The table is full", error: 1114);

    public override Task WipeAsync(string database) => EachTableAsync("DROP TABLE {0}", database);

    public override async Task<Func<Task>> DumpAsync(string database)
    {
        await EachTableAsync("CREATE TABLE old_{0} LIKE {0}", database);
        await QueryAsync(
            $"BEGIN; {Each("INSERT INTO old_{0} SELECT * FROM {0} LOCK IN SHARE MODE")}; COMMIT", database);
        return () => EachTableAsync(
            "DROP TABLE {0}; CREATE TABLE {0} LIKE old_{0}; INSERT INTO {0} SELECT * FROM old_{0}", database);
    }

    public override Task PromoteAsync() => server.PromoteAsync();

    public override async Task ServeTlsAsync(TestCertificate certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        var file = Path.Combine(DataFolder, "own.pem");
        await File.WriteAllTextAsync(file, certificate.Pem + certificate.Key);
        await server.RestartWithAsync($"--ssl-cert={file}", $"--ssl-key={file}");
    }

    public override Task<DbConnection> LockAsync(string database, string key) => BeginAsync(
        NewConnection(database), $"SELECT 1 FROM caspaxos_register WHERE register_key = '{key}' FOR UPDATE");

    /// <remarks>This is the statement of <c>mysqldump</c>.</remarks>
    public override Task<DbConnection> LockTablesAsync(string database) => BeginAsync(
        NewConnection(database), $"LOCK TABLES {string.Join(", ", Tables.Select(table => $"{table} READ LOCAL"))}");

    protected override DbConnection NewConnection(string database, string settings = "") =>
        new MySqlConnection($"{server.ConnectionString(database)};Pooling=false;{settings}");

    private static string Each(string sql) =>
        string.Join(';', Tables.Select(table => sql.Replace("{0}", table, StringComparison.Ordinal)));

    private Task<object?> EachTableAsync(string sql, string database) => QueryAsync(Each(sql), database);

    private Task<object?> FailAsync(
        string database, bool broken, string change, string table, string message, int error = 1644) =>
        QueryAsync(
            broken
                ? $"CREATE TRIGGER fail BEFORE {change} ON {table} FOR EACH ROW " +
                    $"SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = '{message}', MYSQL_ERRNO = {error}"
                : "DROP TRIGGER fail",
            database);

    /// <summary>The driver keeps one pool for each connection string.</summary>
    private sealed class RotatingSource(Func<string> connectionString) : DbDataSource
    {
        public override string ConnectionString => connectionString();

        protected override DbConnection CreateDbConnection() => new MySqlConnection(ConnectionString);
    }
}
