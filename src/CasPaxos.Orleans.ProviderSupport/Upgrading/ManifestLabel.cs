using System.Globalization;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace CasPaxos.Orleans;

/// <summary>Writes the version of this silo into its manifest (docs/internals/design.md, Versions).</summary>
internal sealed class ManifestLabel(IServiceProviderIsService services) : IGrainPropertiesProvider
{
    public const string VersionProperty = "caspaxos.version";
    public const string FiltersProperty = "caspaxos.filters";
    public const string GuardProperty = "caspaxos.eviction-guard";
    public const string RejoinProperty = "caspaxos.rejoin";

    /// <summary>The grain type that only silos with the register service have.</summary>
    public static readonly GrainType AcceptorType = GrainType.Create("caspaxos.acceptor");

    /// <summary>Returns the version of the software that a manifest names; null if it names none.</summary>
    public static string? FindVersion(GrainManifest silo) => silo.Grains.Values
        .Select(static grain => grain.Properties.GetValueOrDefault(VersionProperty))
        .FirstOrDefault(static version => version is not null);

    public static bool Has(GrainManifest silo, string property) =>
        silo.Grains.Values.Any(grain => grain.Properties.ContainsKey(property));

    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        // Every silo has Orleans' management grain.
        if (grainClass.IsAssignableTo(typeof(IManagementGrain)))
        {
            properties[VersionProperty] = Versions.Software;
            properties[RejoinProperty] = "true";
        }

        AddForLastRelease(grainClass, grainType, properties);
    }

    /// <summary>
    /// A silo of release 0.8 looks for these properties at these grains. Without them, it takes this silo for an older
    /// one, and holds back its features and evictions.
    /// </summary>
    private void AddForLastRelease(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        if (grainClass.IsAssignableTo(typeof(IManagementGrain)))
        {
            properties[FiltersProperty] = "true";
            if (services.IsService(typeof(EvictionHistory))) // Only failover adds it.
            {
                properties[GuardProperty] = "true";
                properties["caspaxos.lifeline"] = "true";
            }
        }

        if (grainType == AcceptorType)
        {
            properties[VersionProperty] = Versions.Software;
            properties[ProtocolLabelAttribute.Property] = Versions.Protocol.ToString(CultureInfo.InvariantCulture);
            properties["caspaxos.roll-call"] = "true";
            properties["caspaxos.clock"] = "true";
            properties["caspaxos.reach"] = "true";
            properties["caspaxos.team-expiry"] = "true";
        }
    }
}
