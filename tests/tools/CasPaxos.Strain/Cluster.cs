using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Strain;

/// <summary>What holds the application's membership, states, reminders and events.</summary>
internal enum Backing
{
    /// <summary>Three of its silos.</summary>
    Nodes,

    /// <summary>Replicas in two MariaDB servers and one PostgreSQL server.</summary>
    AdoNet,

    /// <summary>Orleans' ADO.NET providers on one PostgreSQL server.</summary>
    Control,
}

/// <summary>The machines that an event needs. They are the same for each system.</summary>
internal sealed record Machines(int? HeapMegabytes = null, bool HasOneProcessor = false)
{
    public bool HasModelledDisks { get; init; }

    public bool HasFirewalls { get; init; }

    /// <summary>True if the silos reach their databases through proxies, which can delay the messages.</summary>
    public bool HasProxies { get; init; }
}

/// <summary>Three silos with the ordinary grains, a worker silo, and their databases.</summary>
internal sealed class Cluster(Backing backing, Machines machines, string logs) : IAsyncDisposable
{
    /// <summary>The silos before it have the ordinary grains, and get the requests.</summary>
    public const int Worker = 3;

    /// <summary>Orleans' packages contain no scripts. The first one creates the table that the others add to.</summary>
    private static readonly string[] Scripts =
    [
        "bench/orleans/reminders.sql", "sql/orleans-storage/postgresql.sql", "sql/orleans/clustering.sql",
        "tests/tools/CasPaxos.Strain/streams.sql",
    ];

    private readonly TemporaryFolder _folder = new("caspaxos-strain-");
    private readonly PeriodicTimer _supervision = new(TimeSpan.FromMilliseconds(200));
    private readonly List<IAsyncDisposable> _servers = [];
    private readonly int[] _siloPorts = [.. Enumerable.Range(0, Worker + 1).Select(static _ => FreePorts.Next())];
    private SiloNetwork? _network;
    private int _turn;

    public List<Silo> Silos { get; } = [];

    /// <summary>One for each node, or that of the control's server.</summary>
    public List<CloudDisk> Disks { get; } = [];

    /// <summary>One for each database server, if the event needs them.</summary>
    public IEnumerable<TcpProxy> Proxies => _servers.OfType<TcpProxy>();

    /// <summary>Returns the silo that the load balancer chooses next.</summary>
    public Silo ChooseEntrance()
    {
        var ready = Silos[..Worker].FindAll(static silo => silo is { IsReady: true, IsAvoided: false });
        return ready is [] ? Silos[0] : ready[Interlocked.Increment(ref _turn) % ready.Count];
    }

    public async Task StartAsync(string program)
    {
        _network = machines.HasFirewalls ? await SiloNetwork.CreateAsync(Worker + 1) : null;
        while (machines.HasModelledDisks && Disks.Count < (backing == Backing.Nodes ? Worker : 1))
        {
            Disks.Add(await CloudDisk.CreateAsync());
        }

        var shared = backing == Backing.Control ? await StartControlAsync() : await StartReplicasAsync();
        shared["DOTNET_CONTENTROOT"] = Path.GetDirectoryName(program)!;
        Silos.AddRange(Enumerable.Range(0, Worker + 1).Select(place => CreateSilo(program, place, new(shared))));
        _ = SuperviseAsync();
        await Task.WhenAll(Silos.Select(static silo => silo.StartAsync()));
    }

    /// <summary>Drops the packets of Orleans between a silo and the others. Its node and the databases stay.</summary>
    public Task CutAsync(int place)
    {
        var ports = $"tcp dport {{ {string.Join(", ", _siloPorts)} }} drop";
        return _network!.FilterAsync(place, string.Join(
            "; ",
            "add table ip cut",
            "add chain ip cut arriving { type filter hook input priority 0; }",
            "add chain ip cut leaving { type filter hook output priority 0; }",
            $"add rule ip cut arriving iifname eth0 {ports}",
            $"add rule ip cut leaving oifname eth0 {ports}"));
    }

    public async ValueTask DisposeAsync()
    {
        _supervision.Dispose();
        await Task.WhenAll(Silos.Select(static silo => silo.DisposeAsync().AsTask()));
        await Task.WhenAll(_servers.Select(static server => server.DisposeAsync().AsTask()));
        await (_network?.DisposeAsync() ?? ValueTask.CompletedTask);
        Disks.ForEach(static disk => disk.Dispose());
        _folder.Dispose();
    }

    private IPAddress AddressOf(int place) => _network?.AddressOf(place) ?? IPAddress.Loopback;

    private Silo CreateSilo(string program, int place, Dictionary<string, string> settings)
    {
        var url = new Uri($"http://{AddressOf(place)}:{FreePorts.Next()}");
        (settings["Silo"], settings["IsWorker"]) = ($"{place}", $"{place == Worker}");
        (settings["Address"], settings["SiloPort"]) = ($"{AddressOf(place)}", $"{_siloPorts[place]}");
        settings["HttpUrl"] = url.OriginalString;
        settings["CasPaxos__AllowOpenSiloPort"] = $"{_network is not null}";
        if (backing != Backing.Control && place == 0)
        {
            settings["InitFile"] = _folder.PathOf("initialised");
        }

        if (backing == Backing.AdoNet && place < Worker)
        {
            settings["CasPaxos__Slot"] = $"{place}";
        }
        else if (backing == Backing.Nodes && place < Worker)
        {
            settings["CasPaxos__Cluster__Node"] = settings[$"CasPaxos__Cluster__Nodes__{place}"];
            var data = settings["CasPaxos__Cluster__DataDirectory"] = _folder.PathOf($"node-{place}");
            settings = settings.Concat(Disks.ElementAtOrDefault(place)?.EnvironmentFor(data) ?? []).ToDictionary();
        }

        if (machines.HeapMegabytes is { } megabytes)
        {
            settings["DOTNET_GCHeapHardLimit"] = $"{(long)megabytes << 20:x}";
        }

        string[] pinning = machines.HasOneProcessor ? ["taskset", "-c", $"{place % Environment.ProcessorCount}"] : [];
        File.Delete($"{logs}-{place}.log");
        return new(url, new LoggedProcess(
            $"{logs}-{place}.log", [.. _network?.LauncherOf(place) ?? [], .. pinning, "dotnet", program], settings));
    }

    private async Task<Dictionary<string, string>> StartControlAsync()
    {
        var server = await PostgresServer.StartAsync(new()
        {
            // Larger buffers than a node's would hold all the data that the model keeps out of the cache.
            Settings = new Dictionary<string, string> { ["shared_buffers"] = Disks is [] ? "128MB" : "16MB" },
            Disk = Disks.SingleOrDefault(),
        });
        _servers.Add(server);
        foreach (var script in Scripts)
        {
            await server.ExecuteAsync(await File.ReadAllTextAsync(Checkout.PathOf(script)));
        }

        // With Npgsql's default, four silos would want four times the connections that the server allows.
        var (host, port) = Expose(server.Port);
        return new() { ["Database"] = $"{server.ConnectionString()};Host={host};Port={port};Maximum Pool Size=24" };
    }

    private async Task<Dictionary<string, string>> StartReplicasAsync()
    {
        var settings = new Dictionary<string, string>
        {
            ["CasPaxos__Cluster__ClusterSecrets__0"] = Guid.NewGuid().ToString("n") + Guid.NewGuid().ToString("n"),
            ["CasPaxos__Cluster__AllowSharedServer"] = "true",
            ["CasPaxos__Cluster__AllowAnyFileSystem"] = "true",
        };
        for (var place = 0; place < Worker; place++)
        {
            settings[$"CasPaxos__Cluster__Nodes__{place}"] = backing == Backing.Nodes
                ? $"http://{AddressOf(place)}:{FreePorts.Next()}"
                : await StartDatabaseAsync(ReplicaServer.TwoProducts[place]);
        }

        return settings;
    }

    private async Task<string> StartDatabaseAsync(DatabaseProduct product)
    {
        var server = await ReplicaServer.StartAsync(product);
        _servers.Add(server);
        var (host, port) = Expose(server.Port);
        return server.ConnectionStringAt(host, port);
    }

    /// <summary>The servers listen on the loopback interface, which silos behind firewalls do not share.</summary>
    private (string Host, int Port) Expose(int port)
    {
        if (_network is null && !machines.HasProxies)
        {
            return ("127.0.0.1", port);
        }

        var host = _network?.Host ?? IPAddress.Loopback;
        var proxy = new TcpProxy(port, host);
        _servers.Add(proxy);
        return ($"{host}", proxy.Port);
    }

    private async Task SuperviseAsync()
    {
        while (await _supervision.WaitForNextTickAsync())
        {
            await Task.WhenAll(Silos.Select(static silo => silo.SuperviseAsync()));
        }
    }
}
