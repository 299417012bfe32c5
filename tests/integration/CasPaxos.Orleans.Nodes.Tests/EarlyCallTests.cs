using System.Net;
using CasPaxos.Grpc;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>The tutorial's host, which starts its services while the node waits for its init.</summary>
public sealed class EarlyCallTests : IDisposable
{
    private const string ClientSecret = "a secret of clients that are only tests";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-early-");
    private readonly Uri _node = new($"http://127.0.0.1:{FreePorts.Next()}");
    private readonly ErrorLog _log = new();
    private readonly IHost _host;

    public EarlyCallTests()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(_log);
        builder.UseOrleans(silo => silo.BeCheap().BePatient()
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), FreePorts.Next())
            .UseCasPaxosCluster(options =>
            {
                options.Nodes.Add(options.Node = _node.OriginalString);
                options.ClusterSecrets.Add(TestNodes.ClusterSecret);
                options.ClientSecrets.Add(ClientSecret);
                (options.DataDirectory, options.AllowAnyFileSystem) = (_folder.FullName, true);
            }));
        builder.Services.AddHealthChecks().AddCasPaxos().AddCasPaxosMayStop()
            .AddCheck("own", static () => HealthCheckResult.Unhealthy(), ["own"]);
        builder.Services.Configure<HostOptions>(static host => host.ServicesStartConcurrently = true);
        builder.Services.AddHostedService<Warmup>();
        _host = builder.Build();
    }

    private Warmup Service => _host.Services.GetServices<IHostedService>().OfType<Warmup>().Single();

    public void Dispose()
    {
        _host.Dispose();
        _log.Dispose();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task The_first_call_of_a_hosted_service_waits_for_the_silo()
    {
        var start = _host.StartAsync();
        var call = await Service.Call.Task;

        await InitializeAsync();

        await start;
        await call.WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal("warm", await _host.Services.GetRequiredService<IGrainFactory>().GetGrain<INoteGrain>("n")
            .ReadAsync());
        await _host.StopAsync();
    }

    [Fact]
    public async Task A_waiting_call_is_cancelled_if_the_host_stops_instead()
    {
        var start = _host.StartAsync();
        var call = await Service.Call.Task;
        await AskForGatewaysAsync();

        _host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call.WaitAsync(TimeSpan.FromMinutes(1)));
        await start;
    }

    [Fact]
    public async Task Probes_and_clients_that_come_during_the_start_and_the_stop_cause_no_error_in_the_log()
    {
        var health = _host.Services.GetRequiredService<HealthCheckService>();
        var start = _host.StartAsync();

        await AskForGatewaysAsync();
        var starting = await health.CheckHealthAsync(static check => check.Name != "own");
        await InitializeAsync();
        await start;
        await health.CheckHealthAsync(static check => check.Name != "own");
        await _host.StopAsync();
        var stopped = await health.CheckHealthAsync(static check => check.Name != "own");

        Assert.Equal((HealthStatus.Unhealthy, HealthStatus.Unhealthy), (starting.Status, stopped.Status));
        _log.RequireNone();
        await health.CheckHealthAsync(static check => check.Name == "own");
        Assert.Contains("Health check own", Assert.Single(_log.Errors));
    }

    /// <summary>Waits until the node answers that it cannot tell them yet.</summary>
    private async Task AskForGatewaysAsync()
    {
        using var client = new GatewayClient([_node], With(ClientSecret));
        await Eventually.ReachedAsync(
            async () => (await Assert.ThrowsAsync<AcceptorUnavailableException>(() => client.ListAsync())).Message,
            static answer => answer.Contains("the node", StringComparison.Ordinal));
    }

    private Task InitializeAsync() => Eventually.HoldsAsync(async () =>
    {
        try
        {
            await GrpcCluster.InitializeAsync([_node], With(TestNodes.ClusterSecret));
            return true;
        }
        catch (GrpcClusterException failure) when (failure.Message.Contains("does not answer"))
        {
            return false;
        }
    });

    private static PeerOptions With(string secret) => new() { Security = new() { Secrets = () => [secret] } };

    private sealed class Warmup(IGrainFactory grains) : BackgroundService
    {
        public TaskCompletionSource<Task> Call { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            Call.SetResult(grains.GetGrain<INoteGrain>("n").WriteAsync("warm"));
            return Task.CompletedTask;
        }
    }
}
