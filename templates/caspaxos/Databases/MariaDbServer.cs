namespace Shop;

/// <summary>A MariaDB server for development, on the loopback address.</summary>
public sealed class MariaDbServer(string folder, int port, string password)
{
    public const int FirstPort = 5600;

    private static readonly ServerProgram Installer = new("mariadb-install-db", "mariadb-server");
    private static readonly ServerProgram Server = new("mariadbd", "mariadb-server");
    private static readonly ServerProgram Admin = new("mariadb-admin", "mariadb-server");

    // The paths are relative, because that of a socket must be short, and the installer fails on some characters.
    private static readonly string[] Options = ["--no-defaults", "--datadir=./files", $"--user={Environment.UserName}"];
    private static readonly string[] Login = ["--no-defaults", "--socket=./socket", $"--user={Environment.UserName}"];

    public string Folder => folder;

    public bool Exists => Directory.Exists(Path.Combine(folder, "files"));

    public string ConnectionString =>
        $"Invariant=MySql.Data.MySqlConnector;Server=127.0.0.1;Port={port};Database=app;Uid=app;Password={password}";

    public static void Require() => Array.ForEach([Server, Installer, Admin], program => program.Find());

    public async Task CreateAsync()
    {
        // The application initialises this server, and only an administrator can give it a change log.
        await File.WriteAllLinesAsync(Path.Combine(folder, "init.sql"), [
            "CREATE DATABASE IF NOT EXISTS app;",
            $"GRANT ALL ON *.* TO app@'127.0.0.1' IDENTIFIED BY '{password}' WITH GRANT OPTION;",
        ]);
        await Installer.RunAsync(
            folder, [.. Options, "--skip-test-db", $"--auth-root-socket-user={Environment.UserName}"]);
    }

    public async Task StartAsync()
    {
        var log = Path.Combine(folder, "log");
        using var server = Server.Start(folder, [
            .. Options, "--bind-address=127.0.0.1", $"--port={port}", "--skip-name-resolve", "--socket=../socket",
            $"--init-file={Path.Combine(folder, "init.sql")}", $"--log-error={log}",
        ]);
        while (await Admin.TryAsync(folder, [.. Login, "ping"]) is not null)
        {
            if (server.HasExited)
            {
                throw new IOException($"mariadbd has ended. {log} says why.");
            }

            await Task.Delay(100);
        }
    }

    public Task StopAsync() => Exists ? Admin.TryAsync(folder, [.. Login, "shutdown"]) : Task.CompletedTask;
}
