using System.Diagnostics;
using System.Net;
using System.Net.NetworkInformation;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using CasPaxos.Testing.Disks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Npgsql;

namespace CasPaxos.Bench;

/// <summary>Three silos on one system, the server of that system, and a client.</summary>
internal sealed class Application(GrainSystem system) : IAsyncDisposable
{
    private const int Silos = 3;
    private const int FillChunk = 200;

    /// <summary>PostgreSQL's own defaults, in place of the smaller ones for tests.</summary>
    private static readonly Dictionary<string, string> PostgresDefaults = new()
    {
        ["shared_buffers"] = "128MB",
        ["min_wal_size"] = "80MB",
        ["max_wal_size"] = "1GB",
    };

    /// <summary>The same for MariaDB.</summary>
    private static readonly string[] MariaDbDefaults = ["--innodb-buffer-pool-size=128M", "--innodb-log-file-size=96M"];

    private readonly TemporaryFolder _folder = new("caspaxos-bench-");
    private readonly List<LoggedProcess> _silos = [];
    private readonly List<ReplicaServer> _databases = [];
    private PostgresServer? _postgres;
    private ReplicatedServer? _replicated;
    private LoggedProcess? _redis;
    private IHost? _client;
    private string _server = "";

    /// <summary>True to give each node, or the one PostgreSQL server, a modelled disk.</summary>
    public bool HasCloudDisks { get; init; }

    public SiloExtras Extras { get; init; }

    public List<CloudDisk> Disks { get; } = [];

    public string[] Nodes { get; } = [NewNode(), NewNode(), NewNode()];

    public PostgresServer? Postgres => _postgres;

    public GrainSystem System => system;

    public string Name => system switch
    {
        GrainSystem.Nodes => "nodes",
        GrainSystem.Binary => "nodes, binary",
        GrainSystem.Unguarded => "nodes, no guard",
        GrainSystem.AdoNet => "ADO.NET",
        GrainSystem.AdoNet3 => "ADO.NET, 3 copies",
        GrainSystem.Json => "only JSON",
        GrainSystem.Redis => "Redis",
        GrainSystem.AdoNetMariaDb => "ADO.NET, 1 MariaDB",
        GrainSystem.MariaDbReplicas => "3 MariaDB replicas",
        GrainSystem.PostgresReplicas => "3 PostgreSQL replicas",
        GrainSystem.MariaDbDirect => "3 MariaDB, direct",
        GrainSystem.PostgresDirect => "3 PostgreSQL, direct",
        _ => "no storage",
    };

    /// <summary>Set by <see cref="StartAsync"/>.</summary>
    public IGrainFactory Grains { get; private set; } = null!;

    /// <summary>The processes, as <see cref="CpuTimes"/> needs them.</summary>
    public Dictionary<string, string[]> Processes => new()
    {
        ["client"] = [$"{Environment.ProcessId}"],
        ["silos"] = [.. _silos.Select(silo => $"{silo.Id}")],
        ["server"] = _postgres is not null ? [_postgres.DataFolder]
            : _redis is not null ? [$"{_redis.Id}"]
            : [.. _databases.Select(static one => one.DataFolder)],
    };

    /// <summary>The mean working set of a silo.</summary>
    public double WorkingSetBytes => _silos.Average(static silo =>
    {
        using var process = Process.GetProcessById(silo.Id!.Value);
        return process.WorkingSet64;
    });

    /// <summary>The size of the warnings and errors that all silos have logged.</summary>
    public long LogBytes =>
        _silos.Sum(static silo => new FileInfo(silo.Log).Length - ApplicationSilo.Started.Length - 1);

    private bool HasNodes => ApplicationSilo.HasNodes(system);

    /// <summary>The size of one copy of the states: a node's file without its log, or PostgreSQL's table.</summary>
    public async Task<double> MeasureStoredBytesAsync()
    {
        if (system is not (GrainSystem.AdoNet or GrainSystem.AdoNet3))
        {
            return HasNodes
                ? Directory.GetFiles(_folder.PathOf("node-0"), "*.db").Sum(path => new FileInfo(path).Length)
                : 0;
        }

        await using var source = NpgsqlDataSource.Create(_server);
        await using var size = source.CreateCommand("SELECT pg_total_relation_size('orleansstorage')");
        return (long)(await size.ExecuteScalarAsync())!;
    }

    public async Task StartAsync()
    {
        var (ports, gateways) = (NewPorts(), NewPorts());
        while (HasCloudDisks && Disks.Count < (HasNodes ? Silos : 1))
        {
            Disks.Add(await CloudDisk.CreateAsync());
        }

        _server = await StartServerAsync();
        _silos.AddRange(ports.Select((port, i) => StartSilo(i, port, gateways[i], ports[0])));
        if (HasNodes)
        {
            await TestNodes.InitializeAsync([.. Nodes.Select(node => new Uri(node))]);
        }

        await Task.WhenAll(_silos.Select(silo => WaitForAsync(silo, ApplicationSilo.Started)));
        _client = await Clients.ConnectAsync(
            "default", [.. gateways.Select(port => new IPEndPoint(IPAddress.Loopback, port))]);
        Grains = _client.Services.GetRequiredService<IGrainFactory>();
    }

    /// <summary>Stores the first states of the grains with these numbers, about in this order.</summary>
    public Task FillAsync(IEnumerable<int> numbers) => Parallel.ForEachAsync(
        numbers.Select(static number => Workload.StoredKey(number)).Chunk(FillChunk),
        new ParallelOptions { MaxDegreeOfParallelism = 6 },
        async (keys, _) => await Grains.GetGrain<IPlainGrain>(keys[0]).FillAsync(keys, Workload.StoredBytes));

    /// <summary>Kills silos, and starts empty nodes with new addresses on their disks.</summary>
    public async Task LoseNodesAsync(params int[] lost)
    {
        foreach (var i in lost)
        {
            await _silos[i].DisposeAsync();
            Directory.Delete(_folder.PathOf($"node-{i}"), recursive: true);
            Nodes[i] = NewNode();
        }

        Array.ForEach(lost, i => _silos[i] = StartSilo(i, FreePorts.Next(), FreePorts.Next(), primary: 0));
        await Task.WhenAll(lost.Select(i => Eventually.HoldsAsync(() => Task.FromResult(
            IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners()
                .Any(listener => listener.Port == new Uri(Nodes[i]).Port)))));
    }

    public Task KillSilosAsync() => Task.WhenAll(_silos.Select(static silo => silo.KillAsync()));

    public void CopyLogs(DirectoryInfo folder)
    {
        folder.Create();
        foreach (var log in _silos.Select(static silo => silo.Log))
        {
            File.Copy(log, Path.Combine(folder.FullName, $"{system}-{Path.GetFileName(log)}"), overwrite: true);
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _silos.Append(_redis).OfType<LoggedProcess>())
        {
            await process.DisposeAsync();
        }

        _client?.Dispose();
        await (_postgres?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_replicated?.DisposeAsync() ?? ValueTask.CompletedTask);
        await Task.WhenAll(_databases.Select(static database => database.DisposeAsync().AsTask()));
        _folder.Dispose();
        Disks.ForEach(static disk => disk.Dispose());
    }

    private static int[] NewPorts() => [.. Enumerable.Range(0, Silos).Select(_ => FreePorts.Next())];

    private static string NewNode() => $"http://127.0.0.1:{FreePorts.Next()}";

    private static Task WaitForAsync(LoggedProcess process, string line) => Eventually.HoldsAsync(() =>
        process.Id is null
            ? throw new InvalidOperationException($"A process has ended before it was ready: {process.ReadLog()}")
            : Task.FromResult(process.ReadLog().Contains(line, StringComparison.Ordinal)));

    private LoggedProcess StartSilo(int i, int port, int gateway, int primary)
    {
        string[] place = HasNodes ? [_folder.PathOf($"node-{i}"), Nodes[i], .. Nodes]
            : ApplicationSilo.ReplicasOf(system) is null ? [_server]
            : [$"{i}", .. _databases.Select(static database => database.ConnectionString)];
        var silo = new LoggedProcess(
            _folder.PathOf($"silo-{i}.log"),
            [
                "dotnet", "exec", typeof(Application).Assembly.Location, ApplicationSilo.Command, $"{system}",
                $"{port}", $"{gateway}", $"{primary}", $"{Extras}", .. place,
            ],
            HasNodes && HasCloudDisks ? Disks[i].EnvironmentFor(place[0]) : null);
        silo.Start();
        return silo;
    }

    /// <summary>Starts the server of the system, and returns its connection string; empty if there is none.</summary>
    private async Task<string> StartServerAsync()
    {
        switch (system)
        {
            case GrainSystem.AdoNet:
                _postgres = await PostgresServer.StartAsync(new PostgresServerOptions
                {
                    // Larger buffers than a node's would hold all the data that the model keeps out of the cache.
                    Settings = HasCloudDisks ? new(PostgresDefaults) { ["shared_buffers"] = "16MB" } : PostgresDefaults,
                    Disk = Disks.SingleOrDefault(),
                });
                if (Extras.HasFlag(SiloExtras.Cluster))
                {
                    await GrainSilo.CreateTablesAsync(_postgres.ConnectionString(), ApplicationSilo.Membership);
                    await GrainSilo.CreateTablesAsync(_postgres.ConnectionString(), ApplicationSilo.Reminders);
                }

                return await GrainSilo.CreateTablesAsync(_postgres.ConnectionString());
            case GrainSystem.AdoNet3:
                _replicated = await ReplicatedServer.StartAsync(PostgresDefaults);
                return await GrainSilo.CreateTablesAsync(_replicated.Primary.ConnectionString());
            case GrainSystem.Redis:
                var port = FreePorts.Next();
                _redis = new LoggedProcess(
                    _folder.PathOf("redis.log"),
                    [
                        "redis-server", "--bind", "127.0.0.1", "--port", $"{port}", "--dir", _folder.PathOf(),
                        "--appendonly", "yes", "--appendfsync", "always", "--save", "",
                    ]);
                _redis.Start();
                await WaitForAsync(_redis, "Ready to accept connections");
                return $"127.0.0.1:{port}";
            case GrainSystem.AdoNetMariaDb:
                var server = (MariaDbServer)(await StartDatabaseAsync(DatabaseProduct.MariaDb)).Server;
                return $"{await server.CreateStorageAsync("storage")};Maximum Pool Size=25";
            case var _ when ApplicationSilo.ReplicasOf(system) is { } product:
                while (_databases.Count < Silos)
                {
                    await StartDatabaseAsync(product);
                }

                await CommandLine.RunAsync(_databases.Select(static database => database.ConnectionString), "init");
                return "";
            default:
                return "";
        }
    }

    private async Task<ReplicaServer> StartDatabaseAsync(DatabaseProduct product)
    {
        _databases.Add(await ReplicaServer.StartAsync(product, new() { Settings = PostgresDefaults }, MariaDbDefaults));
        return _databases[^1];
    }
}
