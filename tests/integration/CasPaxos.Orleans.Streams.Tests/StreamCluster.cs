using System.Collections.Concurrent;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Providers.Streams.Common;
using Orleans.Runtime.Providers;
using Orleans.Streams;
using Orleans.Streams.Filtering;
using Orleans.TestingHost;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Silos on three nodes, with a provider for each kind of settings. The client has a token.</summary>
public class StreamCluster : IAsyncLifetime
{
    public const string Plain = "plain";

    /// <summary>One queue, with a backlog of 64 KiB and a cache of 2 KiB.</summary>
    public const string Small = "small";

    /// <summary>One queue that retains 4 KiB.</summary>
    public const string Short = "short";

    /// <summary>One queue that retains for a second.</summary>
    public const string Brief = "brief";

    /// <summary>One queue that gives a delivery up after a second, combines batches, and has a filter.</summary>
    public const string Strict = "strict";

    /// <summary>The namespace for which the client has all rights.</summary>
    public const string Open = "open";

    private const string Token = "a-token-of-clients-that-are-only-tests";
    private static readonly string[] Providers = [Plain, Small, Short, Brief, Strict];

    public InProcessTestCluster Cluster { get; private set; } = null!;

    public CasPaxosTestNodes Nodes { get; private set; } = null!;

    public IServiceProvider Silo => Cluster.GetActiveSilos().First().ServiceProvider;

    /// <summary>The number of queues that silos give <see cref="Plain"/> when they start.</summary>
    public int Queues { get; set; } = 2;

    protected virtual short Silos => 1;

    /// <summary>True if <see cref="Plain"/> tries for an hour, and the client may publish numbers there.</summary>
    protected virtual bool IsPatient => false;

    public static StreamId NewStream(string space = Open) => StreamId.Create(space, Guid.NewGuid());

    public async ValueTask InitializeAsync()
    {
        var builder = new InProcessTestClusterBuilder(Silos);
        builder.Options.ConfigureFileLogging = false;
        Nodes = await builder.UseCasPaxosClusterAsync();
        builder.ConfigureSilo((_, silo) => Configure(silo.BeCheap()));
        builder.ConfigureClient(client =>
        {
            client.AddCasPaxos(static options => options.Token = Token).AddCasPaxosStreams("only-here");
            Array.ForEach(Providers, name => client.AddCasPaxosStreams(name));
            Configure(client);
        });
        Cluster = builder.Build();
        await Cluster.DeployAsync();
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        await Cluster.DisposeAsync();
        await Nodes.DisposeAsync();
    }

    public IAsyncStream<T> Get<T>(string provider, StreamId stream) =>
        Cluster.Client.GetStreamProvider(provider).GetStream<T>(stream);

    public StreamAdmin AdminOf(string provider) => Silo.GetRequiredKeyedService<StreamAdmin>(provider);

    public async Task<List<LogState>> LogsOfAsync(string provider)
    {
        var host = Silo.GetRequiredKeyedService<Orleans.Streaming.StreamHost>(provider);
        return await host.Logs.ListAsync(host.Provider.QueuePrefix).ToListAsync();
    }

    /// <summary>Waits until the stored checkpoints have passed all events.</summary>
    public Task DrainAsync(string provider) => Eventually.ReachedAsync(
        async () => (await AdminOf(provider).GetQueuesAsync()).Sum(static queue => queue.Lag), static lag => lag == 0);

    public Task CommandAgentsAsync(string provider, PersistentStreamProviderCommand command) =>
        Task.WhenAll(Cluster.GetActiveSilos().Select(silo =>
            ((global::Orleans.Providers.IControllable)silo.ServiceProvider
                .GetRequiredKeyedService<IStreamProvider>(provider)).ExecuteCommand((int)command, null)));

    protected virtual void Configure(IClientBuilder client)
    {
    }

    protected virtual void Configure(ISiloBuilder silo)
    {
        if (Environment.GetEnvironmentVariable("CASPAXOS_TEST_LOG") is not null)
        {
            silo.ConfigureLogging(static logging => logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning));
        }

        silo.AddCasPaxos(options =>
        {
            foreach (var name in Providers)
            {
                options.Access.Add(Rule($"streams/{name}/{Open}/", AccessRights.Write));
            }

            options.Access.Add(Rule($"streams/{Plain}/readable/", AccessRights.Read));
            if (IsPatient)
            {
                options.Access.Add(Rule($"streams/{Plain}/{NumberReaderGrain.Namespace}/", AccessRights.Write));
            }
        });
        if (IsPatient)
        {
            silo.AddCasPaxosStreams(
                Plain,
                static options => options.PublishTimeout = TimeSpan.FromHours(1),
                static orleans => orleans.ConfigurePullingAgent(static agents =>
                    agents.Configure(static options => options.MaxEventDeliveryTime = TimeSpan.FromHours(1))));
        }

        silo.AddCasPaxosStreams(Plain, options => options.Queues = Queues)
            .AddCasPaxosStreams(
                Small, static one => (one.Queues, one.BacklogBytesMax, one.CacheBytes) = (1, 65536, 2048))
            .AddCasPaxosStreams(Short, static one => (one.Queues, one.RetentionBytes) = (1, 4096))
            .AddCasPaxosStreams(Brief, static one => (one.Queues, one.RetentionAge) = (1, TimeSpan.FromSeconds(1)))
            .AddStreamFilter<WordFilter>(Strict)
            .AddCasPaxosStreams(Strict, static one => one.Queues = 1, static orleans =>
            {
                orleans.ConfigureBackoffProvider(static (_, _) => (IMessageDeliveryBackoffProvider)new ShortBackoff());
                orleans.ConfigurePullingAgent(static agents => agents.Configure(static options =>
                    (options.MaxEventDeliveryTime, options.BatchContainerBatchSize) = (TimeSpan.FromSeconds(1), 4)));
            });

        static CasPaxosAccessRule Rule(string prefix, AccessRights rights) =>
            new() { Name = "tests", Token = Token, Prefix = prefix, Rights = rights };
    }

    private sealed class ShortBackoff : IMessageDeliveryBackoffProvider
    {
        public TimeSpan Next(int attempt) => TimeSpan.FromMilliseconds(200);
    }

    private sealed class WordFilter : IStreamFilter
    {
        public bool ShouldDeliver(StreamId streamId, object item, string? filterData) =>
            $"{item}".Contains(filterData ?? "", StringComparison.Ordinal);
    }
}

[CollectionDefinition(nameof(StreamCluster))]
public sealed class StreamClusterCollection : ICollectionFixture<StreamCluster>;

/// <summary>A subscriber that remembers what it gets.</summary>
internal sealed class Inbox<T> : IAsyncObserver<T>
{
    private readonly ConcurrentQueue<(T Item, StreamSequenceToken Token)> _received = [];

    /// <summary>Runs before an event counts as received.</summary>
    public Func<T, Task> Handle { get; set; } = static _ => Task.CompletedTask;

    public ConcurrentQueue<Exception> Errors { get; } = [];

    public List<T> Items => [.. _received.Select(static one => one.Item)];

    public StreamSequenceToken TokenOf(T item) => _received.First(one => Equals(one.Item, item)).Token;

    public async Task<List<T>> WaitForAsync(T last)
    {
        await Eventually.ReachedAsync(
            () => Task.FromResult($"{Items.Count} events, {string.Join(' ', Errors)}"), _ => Items.Contains(last));
        return Items;
    }

    public async Task OnNextAsync(T item, StreamSequenceToken? token = null)
    {
        await Handle(item);
        _received.Enqueue((item, token!));
    }

    public Task OnErrorAsync(Exception ex)
    {
        Errors.Enqueue(ex);
        return Task.CompletedTask;
    }
}
