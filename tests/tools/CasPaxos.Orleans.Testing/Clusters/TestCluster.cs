using System.Collections.Concurrent;
using System.Net;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Testing;

/// <summary>Numbered silos in this process, which a test can stop and start again, and their clients.</summary>
public sealed class TestCluster : IAsyncDisposable
{
    private readonly ConcurrentDictionary<int, TestSilo> _latest = [];
    private readonly ConcurrentStack<TestSilo> _built = [];
    private readonly ConcurrentDictionary<int, string> _addresses = [];

    /// <summary>Its own, because a scope may have several clusters.</summary>
    private readonly Lazy<string> _folder;
    private IClusterClient? _client;

    /// <summary>Starts nothing.</summary>
    /// <param name="spec">The shape of the cluster.</param>
    /// <param name="scope">Ends the cluster. Without one, the cluster has its own, and must be disposed.</param>
    public TestCluster(ClusterSpec spec, TestScope? scope = null)
    {
        Spec = spec;
        Configure = spec.Configure;
        Scope = scope ?? new TestScope();
        _folder = new(Scope.NewFolder);
        Scope.AddSilo(_built, _ => StopAsync(_built));
        Initialize = spec.Store.NeedsInit ? static first => first.InitializeCasPaxosAsync() : null;
    }

    public TestCluster(TestStore store)
        : this(new ClusterSpec { Store = store })
    {
    }

    public TestScope Scope { get; }

    /// <summary>Adds to the silos that start from now on.</summary>
    public Action<ISiloBuilder> Configure { get; set; }

    /// <summary>Initialises the replicas at the next start, before its first silo starts.</summary>
    public Func<TestSilo, Task>? Initialize { get; set; }

    /// <summary>Silo 0. It has the membership, unless the store has it.</summary>
    public TestSilo Silo => this[0];

    /// <summary>The running silos, by their numbers.</summary>
    public IReadOnlyList<TestSilo> Silos =>
        [.. _latest.Values.Where(static silo => silo.IsRunning).OrderBy(static silo => silo.Number)];

    /// <summary>The client of <see cref="ClusterSpec.ConfigureClient"/>, or else that of silo 0.</summary>
    public IClusterClient Client => _client ?? Silo.Client;

    public string ServiceId => Ids.ServiceId;

    internal ClusterSpec Spec { get; }

    /// <summary>The address of the silo with Orleans' membership for development.</summary>
    internal IPEndPoint? Primary { get; set; }

    private ClusterOptions Ids => Silo.Get<IOptions<ClusterOptions>>().Value;

    /// <summary>The latest silo with this number.</summary>
    public TestSilo this[int number] => _latest[number];

    /// <summary>Starts the silos and the client of a spec. Dispose of the result.</summary>
    public static Task<TestCluster> StartAsync(ClusterSpec spec)
    {
        var cluster = new TestCluster(spec);
        return StartOrEndAsync();

        async Task<TestCluster> StartOrEndAsync()
        {
            try
            {
                return await cluster.DeployAsync();
            }
            catch
            {
                await cluster.DisposeAsync();
                throw;
            }
        }
    }

    /// <summary>Returns the address of a node, which it keeps over restarts.</summary>
    public string AddressOf(int node) => _addresses.GetOrAdd(node, _ => $"http://127.0.0.1:{Scope.NextPort()}");

    /// <summary>Returns the folder of a node's store.</summary>
    public string DataOf(int node) => Path.Combine(_folder.Value, $"{node}");

    /// <summary>Builds a silo, and does not start it.</summary>
    /// <param name="number">No running silo may have it.</param>
    /// <param name="configure">Replaces <see cref="Configure"/>, for a silo of another build.</param>
    public TestSilo Build(int number, Action<ISiloBuilder>? configure = null)
    {
        var silo = new TestSilo(this, number, configure ?? Configure);
        _built.Push(silo);
        return _latest[number] = silo;
    }

    /// <summary>Starts silos. A call that initialises the cluster must name all nodes.</summary>
    public async Task StartAsync(params int[] numbers)
    {
        var silos = Array.ConvertAll(numbers, number => Build(number));
        var others = Spec.Store.HasPrimary ? [] : Array.ConvertAll(silos[1..], static silo => silo.StartAsync());
        await Eventually.HoldsAsync(async () =>
        {
            await Task.WhenAll(others.Where(static start => start.IsFaulted)); // The init would wait for it in vain.
            return await TryInitializeAsync(silos[0]);
        });
        await Task.WhenAll([silos[0].StartAsync(), .. others]);
        await Task.WhenAll(silos.Select(static silo => silo.StartAsync()));
    }

    /// <summary>Starts a silo with the next number.</summary>
    /// <param name="configure">Replaces <see cref="Configure"/>, for a silo of another build.</param>
    public async Task<TestSilo> AddSiloAsync(Action<ISiloBuilder>? configure = null)
    {
        var silo = Build(_latest.Keys.DefaultIfEmpty(-1).Max() + 1, configure);
        await silo.StartAsync();
        return silo;
    }

    /// <summary>Starts a silo that must refuse its settings, and returns the reason.</summary>
    public async Task<string> RefuseAsync(int number)
    {
        await using var silo = Build(number);
        try
        {
            await silo.StartAsync();
        }
        catch (OrleansConfigurationException refusal)
        {
            return refusal.Message;
        }

        throw new InvalidOperationException($"Silo {number} has started, although it should refuse.");
    }

    /// <summary>Stops silos, as SIGTERM does.</summary>
    public Task StopAsync(params int[] numbers) => StopAsync(numbers.OrderDescending().Select(number => this[number]));

    /// <summary>Connects an external client, which the scope stops.</summary>
    /// <param name="configure">Adds providers and options.</param>
    /// <param name="silos">The only silos that it knows. Without any, it knows all that run now.</param>
    public async Task<IClusterClient> ConnectAsync(Action<IClientBuilder> configure, params int[] silos)
    {
        var gateways = Silos.Where(silo => silos is [] || silos.Contains(silo.Number))
            .Select(static silo => silo.Get<ILocalSiloDetails>().GatewayAddress.Endpoint);
        var builder = new HostBuilder().UseOrleansClient(client =>
        {
            client.UseStaticClustering([.. gateways]).Configure<ClusterOptions>(ids =>
            {
                ids.ServiceId = Ids.ServiceId;
                ids.ClusterId = Ids.ClusterId;
            });
            configure(Spec.IsPatient ? client.BePatient() : client);
        });
        var host = Scope.AddClient(await builder.StartAsync(), static host => host.StopAsync());
        return host.Services.GetRequiredService<IClusterClient>();
    }

    /// <summary>Ends the scope, and so all that it owns.</summary>
    public ValueTask DisposeAsync() => Scope.DisposeAsync();

    internal async Task<TestCluster> DeployAsync()
    {
        await StartAsync([.. Enumerable.Range(0, Spec.Silos)]);

        // A silo places grains on another only after it has fetched that one's manifest.
        await Eventually.HoldsAsync(() => Task.FromResult(
            Silos.All(silo => silo.Get<IClusterManifestProvider>().Current.Silos.Count >= Spec.Silos)));
        _client = Spec.ConfigureClient is null ? null : await ConnectAsync(Spec.ConfigureClient);
        return this;
    }

    private async Task<bool> TryInitializeAsync(TestSilo first)
    {
        try
        {
            await (Initialize?.Invoke(first) ?? Task.CompletedTask);
            Initialize = null;
            return true;
        }
        catch (SlotStoreException failure) when (failure.MayPass)
        {
            return false; // Another node does not listen yet.
        }
    }

    /// <summary>Nodes need each other until the end, and all other silos need the one with the membership.</summary>
    private async Task StopAsync(IEnumerable<TestSilo> latestFirst)
    {
        List<Task> stops = [];
        foreach (var silo in latestFirst)
        {
            stops.Add(silo.StopAsync());
            await Task.WhenAny(Spec.Store.HasPrimary ? stops[^1] : Task.CompletedTask);
        }

        await Task.WhenAll(stops);
    }
}

/// <summary>Starts clusters in a scope.</summary>
public static class TestScopeExtensions
{
    /// <summary>Starts the silos and the client of a spec.</summary>
    public static Task<TestCluster> StartClusterAsync(this TestScope scope, ClusterSpec spec) =>
        new TestCluster(spec, scope).DeployAsync();

    /// <summary>Starts one node, for a test that needs only the silo.</summary>
    /// <param name="scope">It stops the silo.</param>
    /// <param name="configure">Adds providers and options.</param>
    /// <param name="folder">The data of its node; null for a new folder.</param>
    public static async Task<TestSilo> StartSiloAsync(
        this TestScope scope, Action<ISiloBuilder> configure, string? folder = null) =>
        (await scope.StartClusterAsync(new() { Store = new TestStore.Sqlite(folder), Configure = configure })).Silo;
}
