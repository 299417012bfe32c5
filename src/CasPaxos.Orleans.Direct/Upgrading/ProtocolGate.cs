using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Knows whether every running silo has a protocol version. Silos with databases of their own have no register service,
/// so it asks Orleans' manifests itself.
/// </summary>
internal sealed class ProtocolGate(IServiceProvider services, int protocol)
{
    private static readonly TimeSpan ManifestPatience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(100);

    private IClusterMembershipService? _membership;
    private IClusterManifestProvider? _manifests;
    private volatile Verdict? _last;
    private volatile bool _wasOpen;

    /// <summary>Null while a silo has not told its version. True in a process that is no silo.</summary>
    public bool? IsOpen
    {
        get
        {
            // Resolved late, because the membership may itself be in registers.
            if ((_membership ??= services.GetService<IClusterMembershipService>()) is not { } membership
                || (_manifests ??= services.GetService<IClusterManifestProvider>()) is not { } manifests)
            {
                return true;
            }

            // Once all were new, a silo that has just joined does not count. Each start would stop the writers.
            var (_, _, old, unknown) = Judge(membership.CurrentSnapshot, manifests.Current);
            var isOpen = _wasOpen = old is null && (unknown is null || _wasOpen);
            return isOpen || old is not null ? isOpen : null;
        }
    }

    /// <summary>Returns <see cref="IsOpen"/>, but waits a little for the versions.</summary>
    public async ValueTask<bool?> WaitAsync(CancellationToken cancellationToken)
    {
        for (var began = RunningTime.OfProcess.GetTimestamp(); ; await Task.Delay(LookAgainAfter, cancellationToken))
        {
            if (IsOpen is var isOpen
                && (isOpen is not null || RunningTime.OfProcess.GetElapsedTime(began) >= ManifestPatience))
            {
                return isOpen;
            }
        }
    }

    private Verdict Judge(ClusterMembershipSnapshot members, ClusterManifest manifest)
    {
        if (_last is { } last && ReferenceEquals(last.Members, members) && ReferenceEquals(last.Manifest, manifest))
        {
            return last;
        }

        var own = services.GetService<ILocalSiloDetails>()?.SiloAddress;
        var others = members.Members.Values.Where(member => !member.SiloAddress.Equals(own)).ToList();

        // A silo that is shutting down still runs its grains, and they write when they are deactivated.
        var running = others.Where(static member => member.Status != SiloStatus.Dead);
        var active = others.Where(static member => member.Status == SiloStatus.Active);
        return _last = new Verdict(
            members,
            manifest,
            Old: running.Select(static member => member.SiloAddress)
                .FirstOrDefault(silo => manifest.Silos.TryGetValue(silo, out var its) && IsOld(its)),
            Unknown: active.Select(static member => member.SiloAddress)
                .FirstOrDefault(silo => !manifest.Silos.ContainsKey(silo)));
    }

    private bool IsOld(GrainManifest silo)
    {
        var service = services.GetRequiredService<GrainInterfaceTypeResolver>()
            .GetGrainInterfaceType(typeof(IRegisterServiceGrain));
        const string Label = ProtocolLabelAttribute.Property;
        return silo.Grains.Values.Select(static grain => grain.Properties.GetValueOrDefault(Label))
            .Append(silo.Interfaces.GetValueOrDefault(service)?.Properties.GetValueOrDefault(Label, "1"))
            .OfType<string>()
            .Any(text => int.Parse(text, CultureInfo.InvariantCulture) < protocol);
    }

    private sealed record Verdict(
        ClusterMembershipSnapshot Members, ClusterManifest Manifest, SiloAddress? Old, SiloAddress? Unknown);
}
