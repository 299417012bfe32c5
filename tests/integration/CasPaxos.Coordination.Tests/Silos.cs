using CasPaxos.Orleans;
using CasPaxos.Orleans.Tests;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Coordination.Tests;

/// <summary>Three silos without periodic reads, so that only notices can wake their watches.</summary>
public sealed class Silos : ServiceCluster, IAsyncLifetime
{
    public Silos() => ConfigureSilo = silo => Set(silo, TimeSpan.FromDays(1))
        .AddMemoryStreams("leased", streams =>
        {
            streams.ConfigureStreamPubSub(global::Orleans.Streams.StreamPubSubType.ImplicitOnly);
            streams.ConfigurePartitioning(3);
            streams.UseLeaseBasedQueueBalancer();
        });

    /// <summary>Gives the client the same long timeout as the silos. It reads its options at every call.</summary>
    async ValueTask IAsyncLifetime.InitializeAsync()
    {
        await InitializeAsync();
        if (PostgresBinaries.SkipReason is null)
        {
            Get<IOptions<GrainRegisterClientOptions>>(-1).Value.Timeout = TimeSpan.FromMinutes(1);
        }
    }

    /// <summary>Returns a service of a silo, or of the client for -1.</summary>
    public T Get<T>(int silo)
        where T : notnull
    {
        Skip.For(PostgresBinaries.SkipReason);
        return (silo < 0 ? Cluster.Client.ServiceProvider : Cluster.Silos[silo].ServiceProvider)
            .GetRequiredService<T>();
    }

    /// <summary>Starts a silo of the same service that knows nothing of the others, as after a split.</summary>
    public async Task<IHost> StartRivalAsync(TimeSpan duration)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleans(silo => Set(silo, TimeSpan.FromMilliseconds(50))
            .UseLocalhostClustering(FreePorts.Next(), FreePorts.Next(), null, Cluster.Options.ServiceId, "rival")
            .AddCasPaxos(options =>
            {
                Postgres.ConnectionStrings.ToList().ForEach(one => options.Slots.Add(new() { ConnectionString = one }));
                options.Coordination.SessionDuration = duration;
            }));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private static ISiloBuilder Set(ISiloBuilder silo, TimeSpan watchInterval) => silo
        .AddCasPaxosGrainStorageAsDefault()
        .UseCasPaxosLeaseProvider()
        .Configure<GrainCollectionOptions>(options => options.ActivationTimeout = TimeSpan.FromHours(2))
        .Configure<CasPaxosOptions>(options => (options.Timeout, options.Coordination) = (
            TimeSpan.FromMinutes(1), new() { WatchInterval = watchInterval, SessionDuration = TimeSpan.FromHours(1) }));
}

[CollectionDefinition(nameof(Silos))]
public sealed class SharedSilos : ICollectionFixture<Silos>;
