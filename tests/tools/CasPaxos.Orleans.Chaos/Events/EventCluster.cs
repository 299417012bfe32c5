using System.Collections.Concurrent;
using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Silos, each a node with the application. Like a supervisor, it restarts those that end.</summary>
/// <param name="network">Gives each silo an address of its own; null to use the loopback address.</param>
/// <param name="application">The settings of the application.</param>
internal sealed class EventCluster(SiloNetwork? network, Dictionary<string, string> application) : IAsyncDisposable
{
    public const int TeamSize = 3;

    /// <summary>The nodes of two teams, and the silo of a second cluster.</summary>
    public const int Places = (2 * TeamSize) + 1;

    private readonly ConcurrentQueue<SiloProcess> _processes = [];
    private readonly ConcurrentQueue<int> _faked = [];
    private readonly int[] _cuts = new int[Places];
    private readonly SemaphoreSlim _cutting = new(1);
    private readonly PeriodicTimer _supervision = new(TimeSpan.FromMilliseconds(500));
    private int _deployments;

    public DirectoryInfo Folder { get; } = Directory.CreateTempSubdirectory("caspaxos-events-");

    /// <summary>How long the campaign waits for something that makes no progress.</summary>
    public required TimeSpan Patience { get; set; }

    /// <summary>In the order of their teams.</summary>
    public IReadOnlyList<Machine> Nodes { get; private set; } = [];

    public int Teams => Nodes.Count / TeamSize;

    /// <summary>True if there are two teams. The silos get less load and longer probes.</summary>
    public bool IsCrowded => Teams > 1;

    /// <summary>The silo of a second cluster, if there is one. It is not restarted, since it may be refused.</summary>
    public Machine? Guest { get; set; }

    /// <summary>The disk of each node, if they are to fill up or hang.</summary>
    public List<NodeDisk> Disks { get; } = [];

    /// <summary>The modelled network disk of each node, if they have such.</summary>
    public List<CloudDisk> CloudDisks { get; } = [];

    /// <summary>Null if the replicas are in the nodes' files.</summary>
    public EventDatabases? Databases { get; private set; }

    /// <summary>Gets the reason of each request that fails.</summary>
    public Action<string>? CallFailed { get; set; }

    /// <summary>The clock of the first node, if it is to jump.</summary>
    public FakeClock? Clock { get; private set; }

    /// <summary>How far that clock jumps.</summary>
    public int ClockHours { get; set; }

    public SiloNetwork? Network => network;

    /// <summary>The size of the first node's file.</summary>
    public long StoreBytes => new FileInfo(Path.Combine(Nodes[0].DataDirectory, "registers.db")).Length;

    /// <summary>How many processes have been started so far.</summary>
    public int Starts => _processes.Count;

    /// <summary>Call it before the start.</summary>
    public async Task AddCloudDisksAsync(int teams)
    {
        while (CloudDisks.Count < teams * TeamSize)
        {
            CloudDisks.Add(await CloudDisk.CreateAsync());
        }
    }

    /// <summary>Puts the replicas into database servers. Call it before the start.</summary>
    public void UseDatabases() => Databases = new(network?.Host ?? IPAddress.Loopback, CloudDisks);

    /// <summary>Returns a machine's replica as settings and commands name it.</summary>
    /// <param name="machine">The machine.</param>
    /// <param name="proxy">Another address that leads to the replica; null for its own.</param>
    public string ReplicaOf(Machine machine, Uri? proxy = null) =>
        Databases?.ConnectionStringOf(machine, proxy ?? machine.Node)
        ?? (proxy ?? machine.Node).GetLeftPart(UriPartial.Authority);

    /// <summary>Deletes the replica of a machine that is held down. A database always gets a new address.</summary>
    public Task WipeAsync(Machine machine, bool takesNewAddress)
    {
        machine.Wipe(takesNewAddress && Databases is null);
        return machine == Guest ? Task.CompletedTask : Databases?.RenewAsync(machine) ?? Task.CompletedTask;
    }

    /// <summary>Starts empty nodes, which wait for their initialisation.</summary>
    /// <param name="programs">The folder with the application.</param>
    public async Task StartAsync(string programs, int teams, bool hasDisks, bool hasClock)
    {
        while (hasDisks && Disks.Count < teams * TeamSize)
        {
            Disks.Add(await NodeDisk.CreateAsync());
        }

        Clock = hasClock ? new FakeClock(Path.Combine(Folder.FullName, "clock")) : null;
        Clock?.Set(hours: 0);
        Nodes = [.. Enumerable.Range(0, teams * TeamSize).Select(place => CreateMachine(place, programs))];
        await Task.WhenAll(Nodes.Select(node => Databases?.RenewAsync(node) ?? Task.CompletedTask));
        _ = SuperviseAsync();
    }

    public Machine CreateMachine(int place, string programs) => new(
        place,
        network?.AddressOf(place) ?? IPAddress.Loopback,
        Path.Combine(Disks.ElementAtOrDefault(place)?.Directory ?? Folder.FullName, $"node-{place}"),
        Start)
    {
        Programs = programs,
    };

    /// <summary>Gives the silos that start from now on another Orleans cluster id.</summary>
    public void ChangeClusterId() => _deployments++;

    /// <summary>True if a silo has started.</summary>
    public static async Task<bool> IsReadyAsync(Machine machine)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.Timeout = TimeSpan.FromSeconds(5);
        try
        {
            return await http.GetStringAsync(new Uri(machine.HttpUrl, "health/ready")) == "ready";
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            return false;
        }
    }

    public Task WaitUntilReadyAsync(IEnumerable<Machine> machines) => Task.WhenAll(machines.Select(async machine =>
    {
        // A silo may have to wait for the end of another event, and to start twice.
        using var limit = new CancellationTokenSource(2 * (Patience + Application.Timeouts.Outage));
        while (!await IsReadyAsync(machine))
        {
            Expect.That(!limit.IsCancellationRequested, $"Silo {machine.Place} does not start.");
            await Task.Delay(200);
        }
    }));

    /// <summary>Cuts silos off from all others, or ends this. Cuts may overlap.</summary>
    public async Task CutAsync(IEnumerable<Machine> machines, bool isCut)
    {
        await _cutting.WaitAsync();
        try
        {
            foreach (var machine in machines)
            {
                _cuts[machine.Place] += isCut ? 1 : -1;
            }

            await (isCut ? Task.CompletedTask : network!.JoinAllAsync());
            await Task.WhenAll(Enumerable.Range(0, Places).Where(place => _cuts[place] > 0)
                .Select(place => network!.CutAsync(place)));
        }
        finally
        {
            _cutting.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        _supervision.Dispose();
        await Task.WhenAll(Nodes.Select(static node => node.HoldDownAsync()));
        await Task.WhenAll(_processes.Select(static process => process.DisposeAsync().AsTask()));
        await Task.WhenAll(Disks.Select(static disk => disk.DisposeAsync().AsTask()));
        await (Databases?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (network?.JoinAllAsync() ?? Task.CompletedTask);
        _faked.ToList().ForEach(FakeClock.CleanUpAfter);
        CloudDisks.ForEach(static disk => disk.Dispose());
        _cutting.Dispose();
    }

    private async Task SuperviseAsync()
    {
        do
        {
            Nodes.ToList().ForEach(static node => node.Supervise());
        }
        while (await _supervision.WaitForNextTickAsync());
    }

    private SiloProcess Start(Machine machine)
    {
        var isNode = machine.Place < Nodes.Count;
        var ofNodes = TestNodes.SettingsOf(
            [.. Nodes.Select(static node => node.Node)],
            isNode && Databases is null ? machine.Place : null,
            machine.DataDirectory);
        if (Databases is not null)
        {
            Nodes.ToList().ForEach(node => ofNodes[DatabaseSilos.SettingOf(node.Place)] = ReplicaOf(node));
            ofNodes["CasPaxos:Slot"] = $"{machine.Place % TeamSize}";
        }

        var ofDisk = CloudDisks.ElementAtOrDefault(machine.Place)?.EnvironmentFor(machine.DataDirectory) ?? [];
        var settings = new Dictionary<string, string>(application.Concat(ofNodes).Concat(ofDisk))
        {
            ["Silo:AdvertisedIPAddress"] = machine.HttpUrl.Host,
            ["CasPaxos:AllowOpenSiloPort"] = $"{network is not null}",
            ["Silo:SiloPort"] = $"{machine.SiloPort}",
            ["Silo:HttpUrl"] = machine.HttpUrl.GetLeftPart(UriPartial.Authority),
            ["Silo:IsCrowded"] = $"{IsCrowded}",
            ["Silo:ClusterId"] = isNode ? $"deployment-{_deployments}" : $"second-{machine.SiloPort}",
        };
        var log = Path.Combine(Folder.FullName, $"silo-{machine.Place}.log");
        var clock = machine.Place == 0 ? Clock : null;
        File.AppendAllText(log, $"{DateTime.Now:HH:mm:ss} The campaign starts {machine.Programs}\n");
        var silo = SiloProcess.Start(
            settings,
            log,
            command: "",
            [.. network?.LauncherOf(machine.Place) ?? [], .. clock?.Launcher ?? []],
            Path.Combine(machine.Programs, "CasPaxos.Orleans.Chaos.Application.dll"));
        _processes.Enqueue(silo);
        if (clock is not null && silo.Id is { } id)
        {
            _faked.Enqueue(id);
        }

        return silo;
    }
}
