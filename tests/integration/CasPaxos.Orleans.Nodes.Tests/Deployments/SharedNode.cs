using System.Collections.Concurrent;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests.Deployments;

/// <summary>One node, on which the silos of several Orleans clusters keep their state.</summary>
public sealed class SharedNode : IAsyncLifetime
{
    /// <summary>The service id and the cluster id of the node's own silo.</summary>
    public const string OwnId = "node";

    private const string ClientSecret = "a secret of clients that are only tests";

    private readonly TestCluster _node =
        new(new ClusterSpec { Store = new TestStore.Nodes(1), ServiceId = OwnId, ClusterId = OwnId });

    public string Address => _node.AddressOf(0);

    public async ValueTask InitializeAsync()
    {
        _node.Configure = static silo =>
            silo.Configure<CasPaxosClusterOptions>(static options => options.ClientSecrets.Add(ClientSecret));
        await _node.StartAsync(0);
    }

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    /// <summary>Starts a cluster of one silo that has every provider.</summary>
    internal Task<Deployment> StartAsync(string serviceId, string clusterId) =>
        StartAsync(Address, serviceId, clusterId);

    internal static async Task<Deployment> StartAsync(string node, string serviceId, string clusterId) =>
        new(await TestSilo.StartAsync(new()
        {
            Store = new TestStore.Custom(),
            ServiceId = serviceId,
            ClusterId = clusterId,
            Configure = silo => silo
                .UseCasPaxosCluster(options =>
                {
                    options.Nodes.Add(node);
                    options.ClusterSecrets.Add(TestNodes.ClusterSecret);
                })
                .UseCasPaxosGrainDirectoryAsDefault().UseTransactions()
                .AddCasPaxosLogConsistencyProviderAsDefault().UseCasPaxosDurableJobs()
                .Configure<DurableJobsOptions>(one => one.ShouldRetry = (_, _) => DateTimeOffset.UtcNow.AddSeconds(1))
                .Configure<ReminderOptions>(reminders => reminders.MinimumReminderPeriod = TimeSpan.FromSeconds(1))
                .Services.AddSingleton<ConcurrentQueue<string>>(),
        }));

    internal IHost BuildClient(string serviceId, string clusterId, TimeSpan patience)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleansClient(client => client
            .Configure<ClusterOptions>(ids => (ids.ServiceId, ids.ClusterId) = (serviceId, clusterId))
            .UseCasPaxosCluster(options =>
            {
                options.Nodes.Add(Address);
                options.ClientSecrets.Add(ClientSecret);
                options.StartTimeout = patience;
            })
            .UseConnectionRetryFilter((_, _) => Task.FromResult(false)));
        return builder.Build();
    }
}

/// <summary>A running silo.</summary>
internal sealed class Deployment(TestSilo silo) : IAsyncDisposable
{
    public T Get<T>()
        where T : notnull => silo.Get<T>();

    public T Grain<T>()
        where T : IGrainWithStringKey => Get<IGrainFactory>().GetGrain<T>("grain");

    /// <summary>True if a job or a reminder with this name was run in this silo.</summary>
    public bool HasRun(string name) => Get<ConcurrentQueue<string>>().Contains(name);

    public Task RunsAsync(string name) => Eventually.HoldsAsync(() => Task.FromResult(HasRun(name)));

    public ValueTask DisposeAsync() => silo.DisposeAsync();
}
