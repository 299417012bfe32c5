using System.Net;
using CasPaxos.Silo;
using CasPaxos.Testing;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Orleans.Testing;

// Makes silos and replicas. It starts the servers, but no silo.
public partial class SiloProcessCluster
{
    private const string Section = SiloSettings.ClusterSection;

    /// <summary>The settings of each silo that come from the options, and so replace those of the cluster.</summary>
    private readonly Dictionary<SiloProcess, HashSet<string>> _chosen = [];

    /// <summary>With <see cref="DiskKind.Small"/>, the disk of each node.</summary>
    public List<NodeDisk> Disks { get; } = [];

    /// <summary>With <see cref="DiskKind.Modelled"/>, the disk of each replica.</summary>
    public List<CloudDisk> CloudDisks { get; } = [];

    /// <summary>The address at which all silos reach this process.</summary>
    public IPAddress Host => Options.Network?.Host ?? IPAddress.Loopback;

    /// <summary>Makes the members and the silos that the options describe.</summary>
    public async Task PrepareAsync()
    {
        for (var slot = 0; slot < Options.Replicas; slot++)
        {
            if (Options.Disks == DiskKind.Small)
            {
                Disks.Add(Scope.AddServer(await NodeDisk.CreateAsync()));
            }
            else if (Options.Disks == DiskKind.Modelled)
            {
                CloudDisks.Add(Scope.AddServer(await CloudDisk.CreateAsync()));
            }

            Members.Add((Options.Store, slot) switch
            {
                (ReplicaKind.Embedded, _) or (ReplicaKind.Mixed, 0) => AddNode(Options.HasProxies),
                (ReplicaKind.Mixed, 2) => await AddStorageAsync(),
                _ => await AddDatabaseAsync(slot),
            });
        }

        while (Silos.Count < Options.Silos)
        {
            AddSilo();
        }

        foreach (var silo in Silos)
        {
            Introduce(silo, Members, Options.Store == ReplicaKind.Mixed);
            Configure(silo, [($"{Section}:ClientSecrets:0", ClientSecret)]);
            if (Members.ElementAtOrDefault(silo.Number) is { Server: not null })
            {
                Configure(silo, [("CasPaxos:Slot", $"{silo.Number}")]);
            }
        }
    }

    /// <summary>Adds a silo that knows no replica yet.</summary>
    public SiloProcess AddSilo()
    {
        var number = Silos.Count;
        var silo = Create(number, "run", $"silo-{number}");
        Apply(silo, Options.Network?.SettingsOf(number) ?? []);
        silo.Launcher = [.. Options.Network?.LauncherOf(number) ?? [], .. Options.LauncherOf(number)];
        _silos.Add(silo);
        return silo;
    }

    /// <summary>Adds a silo that is a node, but not yet a member.</summary>
    public NodeReplica AddNode(bool hasProxy = false)
    {
        var silo = AddSilo();
        var (number, network) = (silo.Number, Options.Network);
        var own = Options.NodeAddressOf?.Invoke(number)
            ?? new(network is null ? $"http://{Host}:{Scope.NextPort()}" : $"http://{network.AddressOf(number)}:7070");
        var proxy = hasProxy ? Scope.AddServer(new TcpProxy(own.Port)) : null;
        var node = new NodeReplica(silo, network)
        {
            Location = proxy is null ? own : new($"http://{Host}:{proxy.Port}"),
            Proxy = proxy,
        };
        var directory = DataDirectoryOf(number);
        Configure(silo, [($"{Section}:Node", node.Address), ($"{Section}:DataDirectory", directory)]);
        Configure(silo, proxy is null ? [] : [($"{Section}:Listen", own.Authority)]);
        Apply(silo, CloudDisks.ElementAtOrDefault(number)?.EnvironmentFor(directory) ?? []);
        return node;
    }

    /// <summary>Starts a server with an empty database, of the product and on the disk of a slot.</summary>
    public async Task<DatabaseReplica> AddDatabaseAsync(int slot)
    {
        var disk = CloudDisks.ElementAtOrDefault(slot);
        var server = Scope.AddServer(await ReplicaServer.StartAsync(
            Options.Store == ReplicaKind.AdoNet
                ? (Options.Products ?? ReplicaServer.InstalledProducts)[slot]
                : DatabaseProduct.Postgres,
            new() { Disk = disk },
            [
                "--log-bin-trust-function-creators=1", // The triggers of the change log need it on MySQL.
                .. disk is null ? Array.Empty<string>() : ["--innodb-use-native-aio=0"], // For the disk's model.
            ]));
        if (server.Server is MariaDbServer mariaDb && disk is not null)
        {
            await mariaDb.MoveToAsync(disk);
        }

        var (location, proxy) = Expose(server.Port);
        return new(server) { Location = location, Proxy = proxy, Server = server.Server };
    }

    /// <summary>Starts a server with an empty grain storage.</summary>
    public async Task<StorageReplica> AddStorageAsync()
    {
        var server = Scope.AddServer(await MariaDbServer.StartAsync());
        await server.CreateStorageAsync(StorageReplica.Database);
        var (location, proxy) = Expose(server.Port);
        return new(server) { Location = location, Proxy = proxy, Server = server };
    }

    /// <summary>Returns where silos reach a port of the loopback interface, which namespaces do not share.</summary>
    public (Uri Location, TcpProxy? Proxy) Expose(int port)
    {
        var proxy =
            Options is { Network: null, HasProxies: false } ? null : Scope.AddServer(new TcpProxy(port, Host));
        return (new($"tcp://{Host}:{proxy?.Port ?? port}"), proxy);
    }

    /// <summary>Names replicas in the settings of a silo, for its next start.</summary>
    /// <param name="namesSlots">True to list them as slots too, which a grain storage needs.</param>
    public void Introduce(SiloProcess silo, IReadOnlyList<TestReplica> seeds, bool namesSlots = false)
    {
        Apply(silo, TestNodes.SettingsOf([], node: null, directory: ""));
        Configure(silo, seeds.Select(static seed => seed.Seed).OfType<string>()
            .Select(static (seed, index) => ($"{Section}:Nodes:{index}", seed)));
        Configure(silo, namesSlots ? seeds.SelectMany(static (one, i) => one.SettingsAt($"CasPaxos:Slots:{i}")) : []);
    }

    /// <summary>Starts the command <c>init</c> of the silos' program, with the number after the members.</summary>
    public SiloProcess StartInit()
    {
        var init = Create(Members.Count, "init", $"init-{_chosen.Count}");
        Introduce(init, Members, Options.Store == ReplicaKind.Mixed);
        init.Start();
        return init;
    }

    /// <summary>Returns the folder with the store of a node.</summary>
    public string DataDirectoryOf(int slot) =>
        slot < Disks.Count ? Path.Combine(Disks[slot].Directory, "node") : Scope.PathOf($"node-{slot}");

    private SiloProcess Create(int number, string command, string name)
    {
        var log = Scope.PathOf($"{name}.log");
        var silo = Scope.AddSilo(new SiloProcess(log, command, Options.Program) { Number = number });
        var chosen = Options.Settings.Concat(Options.SettingsOf(number)).ToList();
        silo.Set(CommonSettings(number, Scope).Concat(chosen));
        _chosen[silo] = [.. chosen.Select(static setting => setting.Key)];
        return silo;
    }

    private void Apply(SiloProcess silo, Dictionary<string, string> settings) =>
        silo.Set(settings.ExceptBy(_chosen[silo], static setting => setting.Key));

    private void Configure(SiloProcess silo, IEnumerable<(string Name, string Value)> settings) =>
        Apply(silo, settings.ToDictionary());
}
