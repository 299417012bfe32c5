using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Messaging;

namespace Orleans.TestingHost;

/// <summary>Tells the client of an <see cref="InProcessTestCluster"/> the gateways of the active silos.</summary>
internal sealed class RunningGateways : IGatewayListProvider
{
    private readonly ConcurrentDictionary<SiloAddress, Uri> _gateways = new();

    public TimeSpan MaxStaleness => TimeSpan.FromSeconds(1);

    public bool IsUpdatable => true;

    /// <summary>Lists the gateway of a silo for as long as the silo is active.</summary>
    public void Follow(IServiceCollection silo) => silo.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
        services => new Entry(_gateways, services.GetRequiredService<ILocalSiloDetails>()));

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    public Task<IList<Uri>> GetGateways() => Task.FromResult<IList<Uri>>([.. _gateways.Values]);

    private sealed class Entry(ConcurrentDictionary<SiloAddress, Uri> gateways, ILocalSiloDetails silo)
        : ILifecycleParticipant<ISiloLifecycle>, IDisposable
    {
        public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
            nameof(RunningGateways),
            ServiceLifecycleStage.Active,
            _ =>
            {
                if (silo.GatewayAddress is { Endpoint.Port: > 0 } gateway)
                {
                    gateways[silo.SiloAddress] = gateway.ToGatewayUri();
                }

                return Task.CompletedTask;
            },
            _ =>
            {
                Dispose();
                return Task.CompletedTask;
            });

        public void Dispose() => gateways.TryRemove(silo.SiloAddress, out _);
    }
}
