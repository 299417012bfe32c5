using CasPaxos.Orleans;
using CasPaxos.Orleans.Testing;
using CasPaxos.Orleans.Tests;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace CasPaxos.Coordination.Tests;

/// <summary>Three silos without periodic reads, so that only notices can wake their watches.</summary>
public sealed class Silos : ServiceCluster
{
    public Silos() => ConfigureSilo = silo => Set(silo, TimeSpan.FromDays(1))
        .AddMemoryStreams("leased", streams =>
        {
            streams.ConfigureStreamPubSub(global::Orleans.Streams.StreamPubSubType.ImplicitOnly);
            streams.ConfigurePartitioning(3);
            streams.UseLeaseBasedQueueBalancer();
        });

    /// <summary>Returns a service of a silo, or of the client for -1.</summary>
    public T Get<T>(int silo)
        where T : notnull
    {
        Skip.For(PostgresBinaries.SkipReason);
        return (silo < 0 ? Cluster.Client.ServiceProvider : Cluster[silo]).GetRequiredService<T>();
    }

    /// <summary>Starts a silo of the same service that knows nothing of the others, as after a split.</summary>
    public Task<TestCluster> StartRivalAsync(TimeSpan duration) => TestCluster.StartAsync(new()
    {
        Store = new TestStore.Postgres(Postgres),
        ServiceId = Cluster.ServiceId,
        ClusterId = "rival",
        Configure = silo => Set(silo, TimeSpan.FromMilliseconds(50))
            .Configure<CasPaxosOptions>(options => options.Coordination.SessionDuration = duration),
    });

    private static ISiloBuilder Set(ISiloBuilder silo, TimeSpan watchInterval) => silo
        .AddCasPaxosGrainStorageAsDefault()
        .UseCasPaxosLeaseProvider()
        .Configure<GrainCollectionOptions>(options => options.ActivationTimeout = TimeSpan.FromHours(2))
        .Configure<CasPaxosOptions>(options =>
            options.Coordination = new() { WatchInterval = watchInterval, SessionDuration = TimeSpan.FromHours(1) });
}

[CollectionDefinition(nameof(Silos))]
public sealed class SharedSilos : ICollectionFixture<Silos>;
