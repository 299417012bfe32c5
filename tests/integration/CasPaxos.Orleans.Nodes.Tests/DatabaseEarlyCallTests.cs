using System.Net;
using CasPaxos.Orleans.Nodes.Tests.Deployments;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Hosts without nodes, which start their services while the silo waits for a database.</summary>
public sealed class DatabaseEarlyCallTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_first_call_of_a_hosted_service_waits_for_the_silo(bool hasOnlyMembership)
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var postgres = await PostgresTestCluster.StartAsync(slots: 1);
        using var host = Build(postgres.ConnectionStrings[0], hasOnlyMembership);
        await postgres.Servers[0].PauseAsync();

        var start = host.StartAsync();
        var call = await host.Services.GetServices<IHostedService>().OfType<Warmup>().Single().Call.Task;
        await postgres.Servers[0].ResumeAsync();

        await start;
        Assert.Equal("early", await call.WaitAsync(Patience));
        await host.StopAsync();
    }

    private static IHost Build(string database, bool hasOnlyMembership)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(silo =>
        {
            if (hasOnlyMembership)
            {
                silo.ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), gatewayPort: 0)
                    .UseCasPaxosClustering(options =>
                    {
                        options.ConnectionStrings.Add(database);
                        options.StartTimeout = Patience;
                    });
            }
            else
            {
                silo.UseLocalhostClustering(FreePorts.Next(), gatewayPort: 0).AddCasPaxos(options =>
                {
                    options.Slots.Add(new() { ConnectionString = database });
                    options.StartTimeout = Patience;
                });
            }

            silo.Configure<ClusterOptions>(static ids => ids.ClusterId = "early");
        });
        builder.Services.Configure<HostOptions>(static host => host.ServicesStartConcurrently = true);
        builder.Services.AddHostedService<Warmup>();
        return builder.Build();
    }

    private sealed class Warmup(IGrainFactory grains) : BackgroundService
    {
        public TaskCompletionSource<Task<string>> Call { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            Call.SetResult(grains.GetGrain<IChoreGrain>("c").GetClusterIdAsync());
            return Task.CompletedTask;
        }
    }
}
