using CasPaxos.Orleans;
using CasPaxos.Testing;

namespace CasPaxos.Parity.Tests;

/// <summary>Where the application keeps its state. This is all that differs between the two runs of a test.</summary>
public interface IProviders : IAsyncDisposable
{
    string[] ClientSettings { get; }

    string[] SettingsOf(int silo);

    /// <summary>Does what an operator does once, after starting the silos for the first time.</summary>
    Task InitializeAsync();
}

/// <summary>The first silos are nodes. Further silos have no slot.</summary>
internal sealed class NodeProviders(int count, string? serializer = null) : IProviders
{
    public const string Secret = "a secret of silos that are only tests";

    private const string Section = "--CasPaxos:Cluster:";

    // In memory, like the control's data. On a disk that other suites keep busy, all nodes would stall at once.
    private readonly DirectoryInfo _folder = MemoryFolder.Create("caspaxos-parity-");

    private readonly int[] _ports = [.. Enumerable.Range(0, count).Select(_ => FreePorts.Next())];

    public string[] Addresses => [.. _ports.Select(port => $"http://127.0.0.1:{port}")];

    public string[] ClientSettings =>
    [
        .. Addresses.Select((address, node) => $"{Section}Nodes:{node}={address}"),
        $"{Section}ClientSecrets:0=a secret of clients that are only tests",
    ];

    private string[] SiloSettings =>
    [
        .. ClientSettings,
        $"{Section}ClusterSecrets:0={Secret}",
        $"{Section}AllowSharedServer=true",
        $"{Section}AllowAnyFileSystem=true",
        $"--Serializer={serializer}",
    ];

    public string[] SettingsOf(int silo) => silo >= count
        ? SiloSettings
        :
        [
            .. SiloSettings,
            $"{Section}Node={Addresses[silo]}",
            $"{Section}DataDirectory={Path.Combine(_folder.FullName, $"node{silo}")}",
        ];

    public async Task InitializeAsync()
    {
        using var host = Hosts.BuildSilo(SiloSettings);
        await Eventually.ReachedAsync<Exception?>(
            async () =>
            {
                try
                {
                    await host.Services.InitializeCasPaxosAsync(new CasPaxosStorageInitOptions { Resume = true });
                    return null;
                }
                catch (SlotStoreException starting)
                {
                    await Task.Delay(200); // A node does not answer yet.
                    return starting;
                }
            },
            failure => failure is null);
    }

    /// <summary>Runs <c>caspaxos</c> on all nodes, and requires that it succeeds.</summary>
    public Task CommandAsync(params string[] command) => Command.RunAsync(_folder.FullName, Addresses, command);

    public ValueTask DisposeAsync()
    {
        _folder.Delete(recursive: true);
        return ValueTask.CompletedTask;
    }
}

/// <summary>The replicas are three databases, of all products that are installed.</summary>
internal sealed class DatabaseProviders(TestScope scope, string[] databases) : IProviders
{
    /// <summary>There is no node that a client could ask, so it reads the membership itself.</summary>
    public string[] ClientSettings =>
        [.. databases.Select((database, replica) => $"--{Hosts.Membership}:ConnectionStrings:{replica}={database}")];

    public static async Task<IProviders> StartAsync()
    {
        Skip.For(ReplicaServer.SkipReason);
        var scope = new TestScope("parity");
        var servers = await ReplicaServer.StartAllAsync(scope, ReplicaServer.InstalledProducts);
        return new DatabaseProviders(scope, [.. servers.Select(server => server.ConnectionString)]);
    }

    public string[] SettingsOf(int silo) =>
    [
        .. databases.Select((database, replica) => $"--CasPaxos:Cluster:Databases:{replica}={database}"),
        $"--CasPaxos:Cluster:ClusterSecrets:0={NodeProviders.Secret}",
        .. silo < databases.Length ? [$"--CasPaxos:Slot={silo}"] : Array.Empty<string>(),
        "--StorageTimeout=00:00:30", // As long as the control waits. Other suites can keep the servers' disk busy.
    ];

    public Task InitializeAsync() => Command.RunAsync(scope.PathOf(), databases, "init");

    public ValueTask DisposeAsync() => scope.DisposeAsync();
}

/// <summary>The control: Orleans' own clustering, storage and reminders on one PostgreSQL server.</summary>
internal sealed class AdoNetProviders(PostgresServer server) : IProviders
{
    /// <summary>Orleans' packages contain no scripts. The first one creates the table that the others add to.</summary>
    private static readonly string[] Scripts =
        ["bench/orleans/reminders.sql", "sql/orleans-storage/postgresql.sql", "sql/orleans/clustering.sql"];

    public string[] ClientSettings => [$"--Database={server.ConnectionString()};Maximum Pool Size=8;Timeout=120"];

    public static async Task<IProviders> StartAsync()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var server = await PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true });
        foreach (var script in Scripts)
        {
            await server.ExecuteAsync(await File.ReadAllTextAsync(Checkout.PathOf(script)));
        }

        return new AdoNetProviders(server);
    }

    public string[] SettingsOf(int silo) => ClientSettings;

    public Task InitializeAsync() => Task.CompletedTask;

    public ValueTask DisposeAsync() => server.DisposeAsync();
}
