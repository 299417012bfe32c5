using System.Text;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Placement;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Zones;
using CasPaxos.Partitions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Runtime.Placement;

namespace CasPaxos.Orleans;

/// <summary>See <see cref="CasPaxosClusterOptions.PlaceGrainsNearState"/>.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.NearStatePlacement")]
internal sealed class NearStatePlacement : PlacementStrategy
{
    /// <summary>
    /// Takes the place of the default placement if the setting asks for it, which is known only later.
    /// </summary>
    public static void AddTo(IServiceCollection services)
    {
        services.AddPlacementDirector<NearStatePlacement, NearStateDirector>();
        services.AddTransient<IConfigurationValidator, Validator>();
        DefaultPlacement.Replace(services, static (provider, usual) =>
            provider.GetRequiredService<IOptions<CasPaxosClusterOptions>>().Value.PlaceGrainsNearState
                ? new NearStatePlacement()
                : usual);
    }

    /// <summary>A default placement that the application registers later would win without a word.</summary>
    private sealed class Validator(IOptions<CasPaxosClusterOptions> options, PlacementStrategy used)
        : IConfigurationValidator
    {
        public void ValidateConfiguration()
        {
            if (options.Value.PlaceGrainsNearState
                && used is not (NearStatePlacement or CallerZonePlacement { Within: NearStatePlacement }))
            {
                throw new OrleansConfigurationException(
                    "The setting PlaceGrainsNearState has no effect, because the silo registers " +
                    $"{used.GetType().Name} as its default placement. Remove one of the two.");
            }
        }
    }
}

/// <summary>Places a grain on a node of the team that has its state, or that is taking it.</summary>
internal sealed class NearStateDirector(RegisterHost stores, AcceptorMap map) : IPlacementDirector
{
    public Task<SiloAddress> OnAddActivation(
        PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        var silos = context.GetCompatibleSilos(target);
        if (IPlacementDirector.GetPlacementHint(target.RequestContextData, silos) is { } hint)
        {
            return Task.FromResult(hint);
        }

        var team = stores.IsOpen ? FindTeam(stores.View.Configuration, target.GrainIdentity) : default;
        var near = Array.FindAll(silos, silo => map.FindSlot(silo) is { } slot && team.Contains(slot));
        var fit = near.Length > 0 ? near : silos;
        return Task.FromResult(fit[Random.Shared.Next(fit.Length)]);
    }

    private static SlotSet FindTeam(Configuration configuration, GrainId grain)
    {
        var name = new StringBuilder();
        GrainStateKey.Escape(name, grain.Type.AsSpan());
        GrainStateKey.Escape(name.Append('/'), grain.Key.AsSpan());
        return (configuration.Routes?.Find(Partition.OfGrain(name.ToString())) ?? configuration).Halves[^1].Slots;
    }
}
