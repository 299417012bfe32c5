namespace Shop;

/// <summary>A PostgreSQL server for development, on the loopback address.</summary>
public sealed class PostgresServer(string folder, int port, string password)
{
    public const int FirstPort = 5500;

    private static readonly ServerProgram Installer = new("initdb", "postgresql");
    private static readonly ServerProgram Control = new("pg_ctl", "postgresql");

    public string Folder => folder;

    public bool Exists => Directory.Exists(Path.Combine(folder, "files"));

    public string ConnectionString =>
        $"Host=127.0.0.1;Port={port};Database=postgres;Username=postgres;Password={password}";

    public static void Require()
    {
        Array.ForEach([Installer, Control], program => program.Find());
        if (Environment.IsPrivilegedProcess)
        {
            throw new IOException("PostgreSQL refuses to run as root. Run the application as an ordinary user.");
        }
    }

    public async Task CreateAsync()
    {
        await File.WriteAllTextAsync(Path.Combine(folder, "password"), password);
        await Installer.RunAsync(
            folder, "-D", "files", "-U", "postgres", "--auth=scram-sha-256", "--pwfile=password", "--no-locale");
    }

    public Task StartAsync() =>
        Control.RunAsync(folder, "start", "-D", "files", "-l", "log", "-o", $"-h 127.0.0.1 -p {port} -k ''");

    public Task StopAsync() => Exists ? Control.TryAsync(folder, "stop", "-D", "files") : Task.CompletedTask;
}
