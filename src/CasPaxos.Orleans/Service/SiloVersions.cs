using CasPaxos.Orleans.Placement;

namespace CasPaxos.Orleans.Service;

/// <summary>
/// Knows the software of all active silos, from their manifests (docs/internals/design.md, Versions).
/// </summary>
internal sealed class SiloVersions(IClusterManifestProvider manifests)
{
    /// <summary>Returns the version of a silo's software; null if it is not known.</summary>
    public string? Find(SiloAddress silo) =>
        manifests.Current.Silos.TryGetValue(silo, out var manifest) ? ManifestLabel.FindVersion(manifest) : null;

    /// <summary>False if a silo has no register service, or if its manifest has not arrived yet.</summary>
    public bool HasService(SiloAddress silo) =>
        manifests.Current.Silos.TryGetValue(silo, out var manifest)
        && manifest.Grains.ContainsKey(SlotLabel.AcceptorType);
}
