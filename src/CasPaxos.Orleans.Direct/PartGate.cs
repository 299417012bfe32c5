using System.Globalization;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Allows roots and parts only if every active silo can read them, and if the collector can list them. Silos with
/// databases of their own have no register service, so it asks Orleans' manifests itself.
/// </summary>
internal sealed class PartGate(RegisterHost host)
{
    private static readonly TimeSpan ManifestPatience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(100);

    private volatile Verdict? _last;
    private volatile bool _wasOpen;

    /// <summary>Says why no root may be written now; null if it may.</summary>
    public async ValueTask<string?> FindRefusalAsync(CancellationToken cancellationToken)
    {
        if (host.IsOpen && !host.View.CanList)
        {
            return "Parts need slots that can list their registers, and slots in grain storage cannot.";
        }

        // Resolved late, because the membership may itself be in these slots.
        if (host.Services.GetService<IClusterMembershipService>() is not { } membership
            || host.Services.GetService<IClusterManifestProvider>() is not { } manifests)
        {
            return null;
        }

        for (var began = TimeProvider.System.GetTimestamp(); ; await Task.Delay(LookAgainAfter, cancellationToken))
        {
            var (_, _, old, unknown) = Judge(membership.CurrentSnapshot, manifests.Current);
            if (old is not null)
            {
                _wasOpen = false;
                return "A silo is too old for logs and large values. Finish the upgrade of all silos first.";
            }

            // Once all were new, a silo that has just joined does not count. Each start would stop the writers.
            if (unknown is null || _wasOpen)
            {
                _wasOpen = true;
                return null;
            }

            if (TimeProvider.System.GetElapsedTime(began) >= ManifestPatience)
            {
                return "A silo has not told its version yet. Try again.";
            }
        }
    }

    private Verdict Judge(ClusterMembershipSnapshot members, ClusterManifest manifest)
    {
        if (_last is { } last && ReferenceEquals(last.Members, members) && ReferenceEquals(last.Manifest, manifest))
        {
            return last;
        }

        var own = host.Services.GetService<ILocalSiloDetails>()?.SiloAddress;
        var others = members.Members.Values.Where(static member => member.Status == SiloStatus.Active)
            .Select(static member => member.SiloAddress).Where(silo => !silo.Equals(own)).ToList();
        return _last = new Verdict(
            members,
            manifest,
            Old: others.Find(silo => manifest.Silos.TryGetValue(silo, out var its) && IsOld(its)),
            Unknown: others.Find(silo => !manifest.Silos.ContainsKey(silo)));
    }

    private bool IsOld(GrainManifest silo)
    {
        var service = host.Services.GetRequiredService<GrainInterfaceTypeResolver>()
            .GetGrainInterfaceType(typeof(IRegisterServiceGrain));
        const string Label = ProtocolLabelAttribute.Property;
        return silo.Grains.Values.Select(static grain => grain.Properties.GetValueOrDefault(Label))
            .Append(silo.Interfaces.GetValueOrDefault(service)?.Properties.GetValueOrDefault(Label, "1"))
            .OfType<string>()
            .Any(static text => int.Parse(text, CultureInfo.InvariantCulture) < Versions.ProtocolWithParts);
    }

    private sealed record Verdict(
        ClusterMembershipSnapshot Members, ClusterManifest Manifest, SiloAddress? Old, SiloAddress? Unknown);
}
