using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Metadata;
using Orleans.Runtime.Placement;

namespace CasPaxos.Orleans.Zones;

/// <summary>See <see cref="CasPaxosClusteringOptions.PlaceGrainsInCallerZone"/>.</summary>
/// <remarks>
/// It is a default placement, and no placement filter. A filter is named in the properties of a grain type, which a
/// silo may take from any other silo. One that lacks the filter, as during an upgrade, could then place no such grain.
/// </remarks>
/// <param name="within">The placement that chooses among the silos of the zone.</param>
internal sealed class CallerZonePlacement(PlacementStrategy within) : PlacementStrategy
{
    private const string ZoneProperty = "caspaxos.zone";

    public PlacementStrategy Within => within;

    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(static service => service.ImplementationType == typeof(Label)))
        {
            return;
        }

        services.AddSingleton<IGrainPropertiesProvider, Label>();
        services.AddKeyedSingleton<IPlacementDirector, Director>(typeof(CallerZonePlacement));
        services.AddTransient<IConfigurationValidator, Validator>();
        DefaultPlacement.Replace(services, static (provider, usual) =>
            provider.GetRequiredService<IOptions<CasPaxosClusteringOptions>>().Value.PlaceGrainsInCallerZone
                ? new CallerZonePlacement(usual)
                : usual);
    }

    /// <summary>Announces the zone in the manifest. So it is known as soon as the silo can get grains.</summary>
    private sealed class Label(IOptions<CasPaxosClusteringOptions> options) : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (grainClass.IsAssignableTo(typeof(IManagementGrain)) && ZoneName.Of(options.Value.Zone) is { } zone)
            {
                properties[ZoneProperty] = zone;
            }
        }
    }

    private sealed class Director(PlacementDirectorResolver directors, IClusterManifestProvider manifests)
        : IPlacementDirector
    {
        private readonly KeyValuePair<GrainType, GrainProperties> _labelled = manifests.LocalGrainManifest.Grains
            .First(static grain => grain.Value.Properties.ContainsKey(ZoneProperty));

        public Task<SiloAddress> OnAddActivation(
            PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
        {
            var silos = context.GetCompatibleSilos(target);
            if (IPlacementDirector.GetPlacementHint(target.RequestContextData, silos) is { } hint)
            {
                return Task.FromResult(hint);
            }

            var (near, within) = (Array.FindAll(silos, IsInOwnZone), ((CallerZonePlacement)strategy).Within);
            return directors.GetPlacementDirector(within)
                .OnAddActivation(within, target, near.Length > 0 ? new Narrowed(context, near) : context);
        }

        private bool IsInOwnZone(SiloAddress silo) => _labelled.Value.Properties[ZoneProperty] == manifests.Current
            .Silos.GetValueOrDefault(silo)?.Grains.GetValueOrDefault(_labelled.Key)?.Properties
            .GetValueOrDefault(ZoneProperty);
    }

    private sealed class Narrowed(IPlacementContext all, SiloAddress[] silos) : IPlacementContext
    {
        public SiloAddress LocalSilo => all.LocalSilo;

        public SiloStatus LocalSiloStatus => all.LocalSiloStatus;

        public SiloAddress[] GetCompatibleSilos(PlacementTarget target) => silos;

        public IReadOnlyDictionary<ushort, SiloAddress[]> GetCompatibleSilosWithVersions(PlacementTarget target) =>
            all.GetCompatibleSilosWithVersions(target)
                .ToDictionary(static one => one.Key, one => one.Value.Intersect(silos).ToArray());
    }

    private sealed class Validator(IOptions<CasPaxosClusteringOptions> options, PlacementStrategy used)
        : IConfigurationValidator
    {
        public void ValidateConfiguration()
        {
            if (options.Value.PlaceGrainsInCallerZone && ZoneName.Of(options.Value.Zone) is null)
            {
                throw new OrleansConfigurationException(
                    "The setting PlaceGrainsInCallerZone is true, but this silo has no zone. Set Zone beside it, to " +
                    "a name such as eu-west.");
            }

            if (options.Value.PlaceGrainsInCallerZone && used is not CallerZonePlacement)
            {
                throw new OrleansConfigurationException(
                    "The setting PlaceGrainsInCallerZone has no effect, because the silo later registers " +
                    $"{used.GetType().Name} as its default placement. Register that first, or remove one of the two.");
            }
        }
    }
}
