using System.Net;
using System.Security.Cryptography;
using CasPaxos.Orleans;
#if (mariadb)
using Server = Shop.MariaDbServer;
#else
using Server = Shop.PostgresServer;
#endif

namespace Shop;

/// <summary>
/// For development: three servers that run as long as the application, with their files in the folder <c>data</c>.
/// Only these are ever initialised here. In production, an operator runs <c>caspaxos init</c> once.
/// </summary>
public sealed class LocalDatabases(string folder) : IAsyncDisposable
{
    private const string PortSetting = "LocalDatabases:Port";
    private const int Count = 3;

    private readonly List<Server> _servers = [];
    private FileStream? _lock;

    /// <summary>Once this file exists, a missing database is a loss, which an empty one must not hide.</summary>
    private string Marker => Path.Combine(folder, "initialised");

    /// <summary>Starts the servers. If that fails, it says why and ends the process.</summary>
    public static async Task<LocalDatabases> StartAsync(WebApplicationBuilder builder)
    {
        var databases = new LocalDatabases(Path.Combine(builder.Environment.ContentRootPath, "data"));
        try
        {
            await databases.StartAsync(builder.Configuration[PortSetting] ?? $"{Server.FirstPort}");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            await databases.DisposeAsync();
            await Console.Error.WriteLineAsync($"The local databases cannot start. {failure.Message}");
            Environment.Exit(1);
        }

        return databases;
    }

    public void AddTo(ISiloBuilder silo, int siloPort, int gatewayPort) => silo
        .ConfigureEndpoints(IPAddress.Loopback, siloPort, gatewayPort)
        .UseCasPaxosCluster(cluster => _servers.ForEach(server => cluster.Databases.Add(server.ConnectionString)));

    public async Task InitializeOnceAsync(IServiceProvider services)
    {
        if (!File.Exists(Marker))
        {
            await services.InitializeCasPaxosAsync(new() { Resume = true });
            await File.WriteAllTextAsync(Marker, "");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_servers.Select(server => server.StopAsync()));
        _lock?.Dispose();
    }

    private async Task StartAsync(string firstPort)
    {
        if (!int.TryParse(firstPort, out var port) || port is < 1 or > IPEndPoint.MaxPort - Count + 1)
        {
            throw new IOException($"{PortSetting} is '{firstPort}'. Set it to a number from 1 to 65533.");
        }

        Server.Require();
        _ = OperatingSystem.IsWindows()
            ? Directory.CreateDirectory(folder)
            : Directory.CreateDirectory(
                folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);

        // A second run of the application must not stop the servers of the first.
        _lock = File.Open(Path.Combine(folder, "lock"), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        var passwordFile = Path.Combine(folder, "password");
        if (!File.Exists(passwordFile) && !File.Exists(Marker))
        {
            await File.WriteAllTextAsync(passwordFile, RandomNumberGenerator.GetHexString(32));
        }

        var password = await File.ReadAllTextAsync(passwordFile);
        _servers.AddRange(Enumerable.Range(0, Count)
            .Select(number => new Server(Path.Combine(folder, $"db{number}"), port + number, password)));
        await Task.WhenAll(_servers.Select(StartAsync));
    }

    private async Task StartAsync(Server server)
    {
        var beginAgain = $"To begin with empty databases, delete the folder {folder}.";
        if (!server.Exists && File.Exists(Marker))
        {
            throw new IOException($"The files in {server.Folder} are lost. {beginAgain}");
        }

        try
        {
            Directory.CreateDirectory(server.Folder);
            await (server.Exists ? server.StopAsync() : server.CreateAsync()); // A killed run leaves its servers.
            await server.StartAsync();
        }
        catch (IOException failure)
        {
            throw new IOException(
                $"{failure.Message}\nIf its port is in use, choose three others with {PortSetting}. {beginAgain}");
        }
    }
}
