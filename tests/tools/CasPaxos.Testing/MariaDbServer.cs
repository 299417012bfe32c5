using MySqlConnector;

namespace CasPaxos.Testing;

/// <summary>
/// A real MariaDB or MySQL server in a temporary folder, on a free port of the loopback interface. It writes durably.
/// The server and its folder are removed at the latest when the process ends.
/// </summary>
public sealed class MariaDbServer : LoggedProcess, ITestServer
{
    /// <summary>The name of the driver, in the settings of a replica.</summary>
    public const string Invariant = "MySql.Data.MySqlConnector";

    private const string Program = "mariadbd";
    private const string Installer = "mariadb-install-db";

    /// <summary>Where <c>scripts/mysql.sh</c> installs MySQL, unless the environment names another one.</summary>
    private static readonly string MySqlPrograms =
        System.Environment.GetEnvironmentVariable("CASPAXOS_MYSQL") ?? Path.Combine(
            System.Environment.GetFolderPath(System.Environment.SpecialFolder.UserProfile),
            ".local/share/caspaxos-mysql/bin");

    private static readonly Lazy<Task<string>> EmptyMariaDb = new(static () => InstallAsync(isMySql: false));
    private static readonly Lazy<Task<string>> EmptyMySql = new(static () => InstallAsync(isMySql: true));

    private readonly TestScope _scope;
    private readonly string _password;
    private int _serverId = 100;
    private long _readyAt;

    private MariaDbServer(TestScope scope, int port, string password, bool isMySql, string[] settings)
        : base(
            scope.PathOf("log"),
            [
                ServerOf(isMySql), .. Settings(scope, isMySql), $"--port={port}", "--bind-address=127.0.0.1",
                $"--socket={scope.PathOf("socket")}", $"--pid-file={scope.PathOf("pid")}",
                $"--init-file={scope.PathOf("init.sql")}", .. settings,
            ]) => (_scope, _password, Port, IsMySql) = (scope, password, port, isMySql);

    /// <summary>Null if MariaDB is installed. Otherwise the reason to skip what needs it, and how to get it.</summary>
    public static string? SkipReason { get; } = PathOf(Program) is null || PathOf(Installer) is null
        ? $"MariaDB is not installed: no {Program} on PATH or in /usr/sbin. Debian, Ubuntu: apt-get install " +
            "mariadb-server."
        : null;

    /// <summary>The same for MySQL.</summary>
    public static string? MySqlSkipReason { get; } =
        File.Exists(ServerOf(isMySql: true)) ? null : "MySQL 8.4 is not installed. Run scripts/mysql.sh.";

    /// <summary>The port on 127.0.0.1. It stays the same after a restart.</summary>
    public int Port { get; }

    public bool IsMySql { get; }

    /// <summary>The folder with all files of the databases.</summary>
    public string DataFolder => _scope.PathOf("data");

    /// <inheritdoc/>
    public bool IsRunning => Id is not null;

    /// <summary>Creates a MariaDB server and starts it.</summary>
    /// <param name="settings">Further options of the server.</param>
    public static Task<MariaDbServer> StartAsync(params string[] settings) => StartAsync(isMySql: false, settings);

    /// <summary>Creates a MySQL server and starts it.</summary>
    /// <param name="settings">Further options of the server.</param>
    public static Task<MariaDbServer> StartMySqlAsync(params string[] settings) => StartAsync(isMySql: true, settings);

    /// <summary>Returns a connection string of the superuser.</summary>
    public string ConnectionString(string database = "mysql") =>
        $"Server=127.0.0.1;Port={Port};Database={database};User ID=root;Password={_password}" +
        (IsMySql ? ";SslMode=Disabled;AllowPublicKeyRetrieval=true" : "");

    /// <summary>Creates an empty database for a replica.</summary>
    /// <returns>Its connection string with the name of the driver, as settings and commands take it.</returns>
    public async Task<string> CreateReplicaAsync(string name)
    {
        await ExecuteAsync($"CREATE DATABASE {name}");
        return $"Invariant={Invariant};{ConnectionString(name)}";
    }

    /// <summary>Creates a database with this project's tables for Orleans' grain storage.</summary>
    /// <returns>The connection string of the database.</returns>
    public async Task<string> CreateStorageAsync(string name)
    {
        await ExecuteAsync($"CREATE DATABASE {name}");
        await ExecuteAsync(
            await File.ReadAllTextAsync(Checkout.PathOf("sql", "orleans-storage", "mariadb.sql")), name);
        return ConnectionString(name);
    }

    /// <summary>Runs statements as the superuser, over a new connection.</summary>
    public Task ExecuteAsync(string sql, string database = "mysql") => QueryAsync(sql, database);

    /// <summary>The same, and returns the first value of the result.</summary>
    public async Task<object?> QueryAsync(string sql, string database = "mysql")
    {
        await using var connection = new MySqlConnection(
            ConnectionString(database) + ";Pooling=false;AllowUserVariables=true");
        await connection.OpenAsync();
        await using var command = new MySqlCommand(sql, connection);
        return await command.ExecuteScalarAsync();
    }

    /// <inheritdoc/>
    public Task PauseAsync()
    {
        Pause();
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public Task ResumeAsync()
    {
        Resume();
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public async Task RestartAsync()
    {
        await KillAsync();

        // A replica tells two starts of its server apart by their second.
        await Eventually.HoldsAsync(() => Task.FromResult(DateTimeOffset.UtcNow.ToUnixTimeSeconds() != _readyAt));
        Start();
        var deadline = DateTime.UtcNow.AddSeconds(120);
        while (true)
        {
            try
            {
                await ExecuteAsync("DO 0");
                _readyAt = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
                return;
            }
            catch (MySqlException) when (DateTime.UtcNow < deadline && Id is not null)
            {
                await Task.Delay(30);
            }
            catch (MySqlException failure)
            {
                throw new InvalidOperationException($"The server did not start: {ReadLog()}", failure);
            }
        }
    }

    /// <summary>Restarts the server with further options, which it keeps.</summary>
    public Task RestartWithAsync(params string[] settings)
    {
        FurtherArguments = settings;
        return RestartAsync();
    }

    /// <summary>Restarts the server as a promoted standby is: with the same tables, and another identity.</summary>
    public async Task PromoteAsync()
    {
        await KillAsync();
        File.Delete(Path.Combine(DataFolder, "auto.cnf"));
        await File.AppendAllTextAsync(_scope.PathOf("init.sql"), $"SET GLOBAL server_id = {++_serverId};\n");
        await RestartAsync();
    }

    /// <summary>Restarts the server with its files on a modelled disk.</summary>
    public Task MoveToAsync(Disks.CloudDisk disk)
    {
        ArgumentNullException.ThrowIfNull(disk);
        disk.EnvironmentFor(DataFolder).ToList().ForEach(Environment.Add);
        return RestartAsync();
    }

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _scope.DisposeAsync();
    }

    /// <inheritdoc/>
    public override void Remove()
    {
        var id = Id;
        base.Remove();
        while (id is { } ending && Processes.IsAlive(ending))
        {
            Thread.Sleep(5);
        }

        _scope.Dispose();
    }

    /// <summary>Creates the data that all servers of this process copy, which is far cheaper.</summary>
    /// <returns>Its folder, which stays until the process ends.</returns>
    private static async Task<string> InstallAsync(bool isMySql)
    {
        var scope = new TestScope();
        await Processes.RunAsync(isMySql
            ? Processes.Command(ServerOf(isMySql), [.. Settings(scope, isMySql), "--initialize-insecure"])
            : Processes.Command(
                PathOf(Installer)!,
                [.. Settings(scope, isMySql), "--auth-root-authentication-method=normal", "--skip-test-db"]));
        File.Delete(scope.PathOf("data", "auto.cnf")); // Each copy of MySQL then draws its own server_uuid.
        return scope.PathOf("data");
    }

    private static async Task<MariaDbServer> StartAsync(bool isMySql, string[] settings)
    {
        var empty = await (isMySql ? EmptyMySql : EmptyMariaDb).Value;
        var scope = new TestScope();
        await Processes.RunAsync(Processes.Command("cp", "-a", empty, scope.PathOf("data")));

        // The server runs this file before it accepts connections. Only the owner can read the folder.
        var password = Guid.NewGuid().ToString("n");
        await File.WriteAllTextAsync(
            scope.PathOf("init.sql"), $"ALTER USER root@localhost IDENTIFIED BY '{password}';\n");
        var server = new MariaDbServer(scope, scope.NextPort(), password, isMySql, settings);
        try
        {
            await server.RestartAsync();
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    // Without these sizes, an empty server needs 100 MB. Servers that share a folder for temporary files delete each
    // other's.
    private static string[] Settings(TestScope scope, bool isMySql) =>
    [
        "--no-defaults", $"--datadir={scope.PathOf("data")}", $"--user={System.Environment.UserName}",
        $"--tmpdir={scope.PathOf()}", "--innodb-buffer-pool-size=64M",
        .. isMySql
            ? ["--innodb-redo-log-capacity=32M", "--loose-mysqlx=OFF", "--performance-schema=OFF"]
            : new[] { "--innodb-log-file-size=16M" },
    ];

    private static string ServerOf(bool isMySql) => isMySql ? Path.Combine(MySqlPrograms, "mysqld") : PathOf(Program)!;

    /// <summary>Finds a program. The folder with the server is often not on the path of ordinary users.</summary>
    private static string? PathOf(string program) =>
        $"{System.Environment.GetEnvironmentVariable("PATH")}:/usr/sbin".Split(':')
            .Select(folder => Path.Combine(folder, program)).FirstOrDefault(File.Exists);
}
