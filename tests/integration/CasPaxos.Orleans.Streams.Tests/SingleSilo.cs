using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>A cluster of one silo with one queue, which a test can cut off from its store.</summary>
internal sealed class SingleSilo(TestStore.Memory store) : IAsyncDisposable
{
    public const string Provider = "single";
    public const string TurnLog = $"orleans/streams/turns/s/{Provider}/cluster";

    private readonly TestScope _scope = new();
    private TestCluster _cluster = null!;
    private TestSilo _silo = null!;

    public string Cluster { get; init; } = "blue";

    public Action<CasPaxosStreamOptions> Options { get; init; } = static _ => { };

    public Action<StreamPullingAgentOptions> Agents { get; init; } = static _ => { };

    public Action<ISiloBuilder> Silo { get; init; } = static _ => { };

    /// <summary>False for a test whose calls must fail while the silo is cut off.</summary>
    public bool IsPatient { get; init; } = true;

    /// <summary>The silo whose cluster it joins; null for a cluster of its own.</summary>
    public SingleSilo? Primary { get; init; }

    public IServiceProvider Services => _silo.Services;

    public bool IsCutOff { get => _silo.IsCutOff; set => _silo.IsCutOff = value; }

    public RecordingLogger Logged { get; } = new();

    public IClusterClient Client => _silo.Client;

    public StreamAdmin Admin => Services.GetRequiredKeyedService<StreamAdmin>(Provider);

    public async Task<SingleSilo> StartAsync()
    {
        _cluster = Primary?._cluster
            ?? await _scope.StartClusterAsync(new() { Store = store, IsPatient = IsPatient, Configure = Configure });
        _silo = Primary is null ? _cluster.Silo : _scope.AddSilo(await _cluster.AddSiloAsync(Configure));
        return this;
    }

    public IAsyncStream<T> Get<T>(StreamId stream) => Client.GetStreamProvider(Provider).GetStream<T>(stream);

    public async Task PublishAsync(StreamId stream, int first, int count)
    {
        foreach (var number in Enumerable.Range(first, count))
        {
            await Get<int>(stream).OnNextAsync(number);
        }
    }

    /// <summary>Ends a subscription without telling its consumer.</summary>
    public Task RemoveAsync(StreamSubscriptionHandle<int> handle) =>
        Services.GetRequiredService<IStreamSubscriptionManagerAdmin>()
            .GetStreamSubscriptionManager(StreamSubscriptionManagerType.ExplicitSubscribeOnly)
            .RemoveSubscription(Provider, handle.StreamId, handle.HandleId);

    public Task DrainAsync() => Eventually.HoldsAsync(async () => await Admin.GetQueuesAsync() is [{ Lag: 0 }]);

    public Task WaitForLogAsync(int id) => Eventually.HoldsAsync(() => Task.FromResult(Logged.Ids.Contains(id)));

    /// <summary>Has the queue read by a new agent, as after a move.</summary>
    public async Task RestartAgentAsync(Func<Task> between)
    {
        var provider = (IControllable)Services.GetRequiredKeyedService<IStreamProvider>(Provider);
        await provider.ExecuteCommand((int)PersistentStreamProviderCommand.StopAgents, null);
        await between();
        await provider.ExecuteCommand((int)PersistentStreamProviderCommand.StartAgents, null);
    }

    public ValueTask DisposeAsync() => _scope.DisposeAsync();

    private void Configure(ISiloBuilder silo) => Silo(silo
        .Configure<ClusterOptions>(ids => (ids.ServiceId, ids.ClusterId) = ("s", Cluster))
        .ConfigureLogging(logging => logging.AddProvider(Logged))
        .AddCasPaxosStreams(Provider, static options => options.Queues = 1)
        .AddCasPaxosStreams(
            Provider, Options, orleans => orleans.ConfigurePullingAgent(agents => agents.Configure(Agents))));
}
