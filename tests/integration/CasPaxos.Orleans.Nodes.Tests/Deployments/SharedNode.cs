using System.Collections.Concurrent;
using System.Net;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests.Deployments;

/// <summary>One node, on which the silos of several Orleans clusters keep their state.</summary>
public sealed class SharedNode : IAsyncLifetime
{
    /// <summary>The service id and the cluster id of the node's own silo.</summary>
    public const string OwnId = "node";

    private const string ClientSecret = "a secret of clients that are only tests";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-deployments-");
    private IHost _node = null!;

    public string Address { get; } = $"http://127.0.0.1:{FreePorts.Next()}";

    public async ValueTask InitializeAsync()
    {
        _node = Build(Address, OwnId, OwnId, silo => silo.Configure<CasPaxosClusterOptions>(options =>
        {
            (options.Node, options.DataDirectory, options.AllowAnyFileSystem) = (Address, _folder.FullName, true);
            options.ClientSecrets.Add(ClientSecret);
        }));
        await _node.Services.InitializeCasPaxosAsync();
        await _node.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _node.StopAsync();
        _node.Dispose();
        _folder.Delete(recursive: true);
    }

    /// <summary>Starts a cluster of one silo that has every provider.</summary>
    internal Task<Deployment> StartAsync(string serviceId, string clusterId) =>
        StartAsync(Address, serviceId, clusterId);

    internal static async Task<Deployment> StartAsync(string node, string serviceId, string clusterId)
    {
        var host = Build(node, serviceId, clusterId, silo => silo
            .UseCasPaxosGrainDirectoryAsDefault()
            .UseTransactions()
            .AddCasPaxosLogConsistencyProviderAsDefault()
            .UseCasPaxosDurableJobs()
            .Configure<DurableJobsOptions>(jobs => jobs.ShouldRetry = (_, _) => DateTimeOffset.UtcNow.AddSeconds(1))
            .Configure<ReminderOptions>(reminders => reminders.MinimumReminderPeriod = TimeSpan.FromSeconds(1))
            .Services.AddSingleton<ConcurrentQueue<string>>());
        await host.StartAsync();
        return new(host);
    }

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

    private static IHost Build(string node, string serviceId, string clusterId, Action<ISiloBuilder> more)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.ClearProviders();
        builder.UseOrleans(silo => more(InProcessCluster.BePatient(silo)
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), FreePorts.Next())
            .Configure<ClusterOptions>(ids => (ids.ServiceId, ids.ClusterId) = (serviceId, clusterId))
            .UseCasPaxosCluster(options =>
            {
                options.Nodes.Add(node);
                options.ClusterSecrets.Add(InProcessCluster.Secret);
            })));
        return builder.Build();
    }
}

/// <summary>A running silo.</summary>
internal sealed class Deployment(IHost host) : IAsyncDisposable
{
    private bool _hasEnded;

    public T Get<T>()
        where T : notnull => host.Services.GetRequiredService<T>();

    public T Grain<T>()
        where T : IGrainWithStringKey => Get<IGrainFactory>().GetGrain<T>("grain");

    /// <summary>True if a job or a reminder with this name was run in this silo.</summary>
    public bool HasRun(string name) => Get<ConcurrentQueue<string>>().Contains(name);

    public Task RunsAsync(string name) => Eventually.HoldsAsync(() => Task.FromResult(HasRun(name)));

    public async ValueTask DisposeAsync()
    {
        if (!_hasEnded)
        {
            _hasEnded = true;
            await host.StopAsync();
            await ((IAsyncDisposable)host).DisposeAsync();
        }
    }
}
