using System.Collections.Concurrent;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Supervised silos with the campaigns' application. Its faults may overlap.</summary>
/// <param name="workloads">The <see cref="Application.Features"/> that the silos have.</param>
/// <param name="isHurried">True for Orleans' timeouts in seconds.</param>
internal sealed class ApplicationCluster(SiloProcessClusterOptions options, string[] workloads, bool isHurried)
    : SiloProcessCluster(options with
    {
        Program = options.Program ?? Present,
        IsSupervised = true,
        Settings = SettingsFor(workloads, isHurried, options.Network).Concat(options.Settings).ToDictionary(),
    })
{
    public const int TeamSize = 3;

    /// <summary>Faults that concern the network, or the server of the same slot, take turns.</summary>
    private readonly ConcurrentDictionary<int, SemaphoreSlim> _turns = [];
    private readonly List<int> _cuts = [];

    /// <summary>The application of this checkout.</summary>
    public static string Present { get; } = typeof(Application.Features).Assembly.Location;

    /// <summary>How long the campaign waits for something that makes no progress.</summary>
    public TimeSpan Patience { get; set; } = TimeSpan.FromMinutes(3);

    /// <summary>The silos without the <see cref="Guest"/>, in the order of their teams.</summary>
    public SiloProcess[] Hosts => [.. Silos.Take(Options.Silos)];

    public int Teams => Options.Silos / TeamSize;

    public bool HasDatabases => Options.Store != ReplicaKind.Embedded;

    /// <summary>The silo of a second cluster, while there is one.</summary>
    public SiloProcess? Guest { get; set; }

    /// <summary>Gets the reason of each request that fails.</summary>
    public Action<string>? CallFailed { get; set; }

    /// <summary>The size of the first node's file.</summary>
    public long StoreBytes => new FileInfo(Path.Combine(DataDirectoryOf(0), "registers.db")).Length;

    /// <summary>Builds the application on the latest release.</summary>
    public static async Task<string> BuildReleasedAsync() =>
        Path.Combine(await Baseline.BuildApplicationAsync(), Path.GetFileName(Present));

    /// <summary>Until something listens for its reports, a grain that complains fails its call.</summary>
    public static Dictionary<string, string> SettingsFor(string[] workloads, bool isHurried, SiloNetwork? network) =>
        new()
        {
            ["Workloads"] = string.Join(' ', workloads),
            ["Reporter"] = $"http://{network?.Host.ToString() ?? "127.0.0.1"}:{FreePorts.Next()}",
            ["Silo:KeepsTimeouts"] = $"{!isHurried}",
        };

    /// <summary>Starts the campaign's side of <see cref="Application.Reporter"/>.</summary>
    /// <param name="observe">Gets the name of a workload and a grain's text, and returns the answer.</param>
    public Task ListenAsync(Func<string, string, string> observe)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddSingleton<IHostLifetime, NoSignals>();
        var app = Scope.AddServer(builder.Build());
        app.Urls.Add(Options.Settings["Reporter"]);
        app.MapPost("/{name}", async (string name, HttpRequest request) =>
        {
            using var body = new StreamReader(request.Body);
            return observe(name, await body.ReadToEndAsync());
        });
        return app.StartAsync();
    }

    /// <summary>Makes the <see cref="Guest"/> with a cluster id, and does not start it.</summary>
    public SiloProcess AddGuest(string clusterId)
    {
        Guest = Silos.ElementAtOrDefault(Options.Silos) ?? AddSilo();
        Introduce(Guest, Members);
        Guest.Set("Silo:ClusterId", clusterId);
        return Guest;
    }

    /// <summary>Deletes the replica of a silo that is held down. A database always gets a new server.</summary>
    public async Task WipeAsync(SiloProcess silo, bool takesNewAddress)
    {
        var slot = silo.Number;
        using var turn = await TakeTurnAsync(slot);
        if (Members[slot] is NodeReplica node)
        {
            if (Directory.Exists(silo.DataDirectory))
            {
                Directory.Delete(silo.DataDirectory, recursive: true);
            }

            node.Location = takesNewAddress ? new($"http://{node.Location.Host}:{Scope.NextPort()}") : node.Location;
            silo.Set("CasPaxos:Cluster:Node", node.Address);
        }
        else
        {
            await Members[slot].StopAsync();
            Members[slot] = await AddDatabaseAsync(slot);
        }

        Silos.ToList().ForEach(each => Introduce(each, Members.ToArray()));
    }

    /// <summary>Kills or freezes the database servers beside some silos for a time.</summary>
    /// <returns>When all of them have stopped: a task that ends when they serve again.</returns>
    public async Task<Task> InterruptAsync(IEnumerable<SiloProcess> silos, TimeSpan duration, ReplicaHarm harm)
    {
        var hurt = new List<(Turn Turn, TestReplica Replica)>();
        foreach (var slot in silos.Select(static silo => silo.Number).Order())
        {
            hurt.Add((await TakeTurnAsync(slot), Members[slot]));
        }

        await Task.WhenAll(hurt.Select(one => one.Replica.HurtAsync(harm)));
        return Task.WhenAll(hurt.Select(async one =>
        {
            using var turn = one.Turn;
            await Task.Delay(duration);
            await one.Replica.HealAsync(harm);
        }));
    }

    /// <summary>Cuts silos off from all others, or ends this. Without a network, it does nothing.</summary>
    public async Task CutAsync(IEnumerable<SiloProcess> silos, bool isCut)
    {
        if (Options.Network is { } network)
        {
            using var turn = await TakeTurnAsync(slot: -1);
            silos.Select(static silo => silo.Number).ToList().ForEach(isCut ? _cuts.Add : one => _cuts.Remove(one));
            await (isCut ? Task.CompletedTask : network.JoinAllAsync());
            await Task.WhenAll(_cuts.Distinct().Select(place => network.CutAsync(place)));
        }
    }

    /// <summary>Kills a silo whose last writes have reached only one replica, and leaves it held.</summary>
    public async Task CutAndKillAsync(SiloProcess victim, Random random)
    {
        var reached = random.Next(Members.Count);
        var ways = Members.Where((_, slot) => slot != reached).Select(one => one.Proxy).OfType<TcpProxy>().ToList();
        ways.ForEach(static way => way.Mode = ProxyMode.Refuse);
        await CutAsync([victim], isCut: true);
        await Task.Delay(random.Next(1, 30));
        await victim.HoldDownAsync();
        ways.ForEach(static way => way.Mode = ProxyMode.Pass);
        await CutAsync([victim], isCut: false);
    }

    private async Task<Turn> TakeTurnAsync(int slot)
    {
        var gate = _turns.GetOrAdd(slot, static _ => new(1));
        await gate.WaitAsync();
        return new(gate);
    }

    private sealed class Turn(SemaphoreSlim gate) : IDisposable
    {
        public void Dispose() => gate.Release();
    }

    /// <summary>The usual lifetime would take Ctrl+C and SIGTERM for itself, and the campaign would go on.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
