using CasPaxos.Orleans.Placement;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Service;

/// <summary>
/// Knows the software of all active silos, from their manifests (docs/internals/design.md, Versions).
/// </summary>
internal sealed class SiloVersions(IClusterManifestProvider manifests)
{
    private volatile Tuple<ClusterManifest, bool>? _checked;

    /// <summary>True if a silo of release 0.8 has the register service. Only later ones have that property.</summary>
    public bool HasOldService()
    {
        var (current, known) = (manifests.Current, _checked);
        if (known?.Item1 != current)
        {
            _checked = known = new(current, current.Silos.Values.Any(static silo =>
                silo.Grains.ContainsKey(SlotLabel.AcceptorType)
                && !ManifestLabel.Has(silo, ManifestLabel.RejoinProperty)));
        }

        return known!.Item2;
    }

    /// <summary>Returns the version of a silo's software; null if it is not known.</summary>
    public string? Find(SiloAddress silo) =>
        manifests.Current.Silos.TryGetValue(silo, out var manifest) ? ManifestLabel.FindVersion(manifest) : null;

    /// <summary>False if a silo has no register service, or if its manifest has not arrived yet.</summary>
    public bool HasService(SiloAddress silo) =>
        manifests.Current.Silos.TryGetValue(silo, out var manifest)
        && manifest.Grains.ContainsKey(SlotLabel.AcceptorType);
}
