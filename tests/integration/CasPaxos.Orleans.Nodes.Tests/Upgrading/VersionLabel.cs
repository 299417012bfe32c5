using Orleans.Metadata;

namespace CasPaxos.Orleans.Nodes.Tests.Upgrading;

/// <summary>Replaces the version wherever a silo publishes one.</summary>
internal sealed class VersionLabel(string version) : IGrainPropertiesProvider
{
    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        if (properties.ContainsKey(ManifestLabel.VersionProperty))
        {
            properties[ManifestLabel.VersionProperty] = version;
        }
    }
}
