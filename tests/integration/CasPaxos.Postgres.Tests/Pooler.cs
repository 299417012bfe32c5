using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using CasPaxos.Testing;
using Npgsql;

namespace CasPaxos.Postgres.Tests;

/// <summary>A PgBouncer in front of a database.</summary>
internal sealed class Pooler(Process process, string folder, string connectionString) : IAsyncDisposable
{
    private const string Program = "/usr/sbin/pgbouncer";

    public string ConnectionString => connectionString;

    /// <summary>Starts it, or skips the test if it is not installed.</summary>
    /// <param name="database">The connection string of the database.</param>
    /// <param name="settings">Further lines of its settings.</param>
    public static async Task<Pooler> StartAsync(string database, params string[] settings)
    {
        Assert.SkipUnless(File.Exists(Program), "pgbouncer is not installed.");
        var folder = Directory.CreateTempSubdirectory("caspaxos-pooler-").FullName;
        var port = FreePorts.Next();
        var way = new NpgsqlConnectionStringBuilder(database);
        await File.WriteAllTextAsync(Path.Combine(folder, "ini"), string.Create(CultureInfo.InvariantCulture, $"""
            [databases]
            * = host=127.0.0.1 port={way.Port} user={way.Username} password={way.Password}
            [pgbouncer]
            listen_addr = 127.0.0.1
            listen_port = {port}
            unix_socket_dir =
            auth_type = any
            admin_users = postgres
            {string.Join('\n', settings)}
            """));
        string[] user = Environment.IsPrivilegedProcess ? ["-u", "postgres"] : [];
        var process = Process.Start(Program, ["-q", .. user, Path.Combine(folder, "ini")]);
        await Eventually.HoldsAsync(() => ListensAsync(port));
        way.Port = port;
        return new Pooler(process, folder, way.ConnectionString);
    }

    /// <summary>Closes its sessions, so that the next ones go where the address leads now. Its clients stay.</summary>
    public async Task ReconnectAsync()
    {
        var way = new NpgsqlConnectionStringBuilder(connectionString);
        using var console = Process.Start(
            PostgresBinaries.PathOf("psql"),
            ["-qc", "RECONNECT", $"postgresql://postgres@127.0.0.1:{way.Port}/pgbouncer"]);
        await console.WaitForExitAsync();
        Assert.Equal(0, console.ExitCode);
    }

    public async ValueTask DisposeAsync()
    {
        process.Kill();
        await process.WaitForExitAsync();
        process.Dispose();
        Directory.Delete(folder, recursive: true);
    }

    private static async Task<bool> ListensAsync(int port)
    {
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync("127.0.0.1", port);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
