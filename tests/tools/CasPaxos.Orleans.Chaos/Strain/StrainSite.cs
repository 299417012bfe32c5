using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Orleans.Chaos.Strain;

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
internal sealed class StrainSite(Backing backing, Machines machines, SiloNetwork? network, string program)
{
    /// <summary>The silos before it have the ordinary grains, and get the requests.</summary>
    public const int Worker = 3;

    private int _turn;

    public SiloProcessCluster Cluster { get; } = new(new()
    {
        Silos = Worker + 1,
        Replicas = backing == Backing.Control ? 0 : Worker,
        Store = backing == Backing.Nodes ? ReplicaKind.Embedded : ReplicaKind.AdoNet,
        Products = ReplicaServer.TwoProducts,
        Disks = machines.HasModelledDisks ? DiskKind.Modelled : DiskKind.Ordinary,
        HasProxies = machines.HasProxies,
        Network = network,
        IsSupervised = true,
        Program = program,
        LauncherOf = place =>
            machines.HasOneProcessor ? ["taskset", "-c", $"{place % Environment.ProcessorCount}"] : [],
        SettingsOf = place => new Dictionary<string, string>
        {
            ["Place"] = $"{place}",
            ["IsWorker"] = $"{place == Worker}",
            ["DOTNET_CONTENTROOT"] = Path.GetDirectoryName(program)!,
        },
    });

    public List<SiloProcess> Silos => [.. Cluster.Silos];

    /// <summary>One for each node, or that of the control's server.</summary>
    public List<CloudDisk> Disks => Cluster.CloudDisks;

    /// <summary>One for each database server, if the event needs them.</summary>
    public List<TcpProxy?> Proxies { get; } = [];

    /// <summary>Sends a request that must succeed, and returns its answer.</summary>
    public static async Task<HttpContent> PostAsync(SiloProcess silo, string path, int[]? numbers = null)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(10));
        var answer = await ClusterExtensions.Http.PostAsJsonAsync(new Uri(silo.HttpUrl!, path), numbers, limit.Token);
        return answer.EnsureSuccessStatusCode().Content;
    }

    /// <summary>Stops a silo in order, as Kubernetes does, and starts it again.</summary>
    public static async Task RestartAsync(SiloProcess silo)
    {
        silo.Hold();
        await Task.Delay(TimeSpan.FromSeconds(1));
        var clock = Stopwatch.StartNew();
        await (silo.Id is null ? Task.CompletedTask : silo.StopAsync());
        var stop = clock.Elapsed;
        silo.Release();
        await Eventually.HoldsAsync(() => Task.FromResult(silo.IsReady));
        silo.TakesCalls = true;
        using var started = Process.GetProcessById(silo.Starts[^1]);
        Console.WriteLine(
            $"  A silo has stopped in {stop.TotalSeconds:F1} s, and started in " +
            $"{(clock.Elapsed - stop).TotalSeconds:F1} s, with {started.TotalProcessorTime.TotalSeconds:F1} s of CPU.");
    }

    /// <summary>Returns the silo that the load balancer chooses next.</summary>
    public SiloProcess ChooseEntrance()
    {
        var ready = Silos[..Worker].FindAll(static silo => silo is { IsReady: true, TakesCalls: true });
        return ready is [] ? Silos[0] : ready[Interlocked.Increment(ref _turn) % ready.Count];
    }

    public async Task StartAsync()
    {
        await Cluster.PrepareAsync();
        Proxies.AddRange(Cluster.Members.Select(static member => member.Proxy));
        await (backing == Backing.Control ? StartControlAsync() : Task.CompletedTask);
        if (machines.HeapMegabytes is { } megabytes)
        {
            Cluster.Set("DOTNET_GCHeapHardLimit", $"{(long)megabytes << 20:x}");
        }

        await Cluster.StartAsync();
    }

    /// <summary>Drops the packets of Orleans between a silo and the others. Its node and the databases stay.</summary>
    public Task CutAsync(int place)
    {
        var siloPorts = Silos.Select(static silo => silo.Settings["Silo__SiloPort"]);
        var ports = $"tcp dport {{ {string.Join(", ", siloPorts)} }} drop";
        return network!.FilterAsync(place, string.Join(
            "; ",
            "add table ip cut",
            "add chain ip cut arriving { type filter hook input priority 0; }",
            "add chain ip cut leaving { type filter hook output priority 0; }",
            $"add rule ip cut arriving iifname eth0 {ports}",
            $"add rule ip cut leaving oifname eth0 {ports}"));
    }

    private async Task StartControlAsync()
    {
        Disks.AddRange(machines.HasModelledDisks ? [Cluster.Scope.AddServer(await CloudDisk.CreateAsync())] : []);
        var server = await Cluster.AddOrleansDatabaseAsync(new()
        {
            // Larger buffers than a node's would hold all the data that the model keeps out of the cache.
            Settings = new Dictionary<string, string> { ["shared_buffers"] = Disks is [] ? "128MB" : "16MB" },
            Disk = Disks.SingleOrDefault(),
        });
        var (at, proxy) = Cluster.Expose(server.Port);
        Proxies.Add(proxy);

        // With Npgsql's default, four silos would want four times the connections that the server allows.
        Cluster.Set("Database", $"{server.ConnectionString()};Host={at.Host};Port={at.Port};Maximum Pool Size=24");
    }
}
