using System.Globalization;
using CasPaxos.Orleans.Placement;
using CasPaxos.Registers;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Service;

/// <summary>Knows the versions of all silos, from their manifests (docs/design.md, Versions).</summary>
internal sealed class SiloVersions(IClusterMembershipService membership, IClusterManifestProvider manifests)
{
    /// <summary>The property with the newest protocol version of a silo.</summary>
    internal const string ProtocolProperty = "caspaxos.protocol";

    private const string SoftwareProperty = "caspaxos.version";
    private const string HeartbeatRequestProperty = "caspaxos.roll-call";
    private const string ClockProperty = "caspaxos.clock";
    private const string ReachProperty = "caspaxos.reach";
    private const string ExpiryProperty = "caspaxos.team-expiry";
    private const int ProtocolWithJobs = 6;

    /// <summary>The newest protocol version that every silo has. No silo may use a newer one.</summary>
    public int CommonProtocol => membership.CurrentSnapshot.Members.Values
        .Where(static member => member.Status != SiloStatus.Dead)
        .Select(member => ProtocolOf(member.SiloAddress))
        .Append(Versions.Protocol)
        .Min();

    /// <summary>
    /// Refuses an operation with a token while a silo is known that cannot read fences. A silo that has only just
    /// joined does not count, because every start would then stop fenced writes. If it is old, it refuses fenced
    /// registers.
    /// </summary>
    public Outcome? FindRefusal(Operation operation)
    {
        const string Reason = "A silo is too old for fencing tokens. Finish the upgrade of all silos first.";
        var hasOldSilo = operation is { Token: not null, Change.IsRead: false } && manifests.Current.Silos.Keys.Any(
            silo => ProtocolOf(silo) < Versions.Protocol);
        return !hasOldSilo ? null
            : operation.RetryPosition is { } since ? new Outcome.Unknown(operation.Id, since, Reason)
            : new Outcome.Unavailable(Reason);
    }

    /// <summary>Returns the version of a silo's software; null if it is not known.</summary>
    public string? Find(SiloAddress silo) => FindProperties(silo)?.Properties.GetValueOrDefault(SoftwareProperty);

    /// <summary>False if a silo has no register service, or has not joined yet.</summary>
    public bool HasService(SiloAddress silo) => FindProperties(silo) is not null;

    /// <summary>False if a silo may need frequent heartbeats without asking for them, as those of 5e1264c do.</summary>
    public bool RequestsHeartbeats(SiloAddress silo) =>
        FindProperties(silo)?.Properties.ContainsKey(HeartbeatRequestProperty) == true;

    /// <summary>False if a silo lacks <see cref="IStoreProbeGrain.TimeAsync"/>, as those of release 0.3 do.</summary>
    public bool TellsTime(SiloAddress silo) => FindProperties(silo)?.Properties.ContainsKey(ClockProperty) == true;

    /// <summary>False if a silo lacks <see cref="IStoreProbeGrain.JobsAsync"/>, as those of release 0.4 do.</summary>
    public bool TellsJobs(SiloAddress silo) => HasService(silo) && ProtocolOf(silo) >= ProtocolWithJobs;

    /// <summary>False if a silo lacks <see cref="IStoreProbeGrain.ReachAsync"/>, as those of release 0.5 do.</summary>
    public bool ReachesMembers(SiloAddress silo) => FindProperties(silo)?.Properties.ContainsKey(ReachProperty) == true;

    /// <summary>False if a silo sweeps only as the caretaker of the cluster, as those of release 0.4 do.</summary>
    public bool SweepsItsTeam(SiloAddress silo) => TellsJobs(silo);

    /// <summary>The same for expired states, and release 0.5.</summary>
    public bool ExpiresItsTeam(SiloAddress silo) =>
        FindProperties(silo)?.Properties.ContainsKey(ExpiryProperty) == true;

    private int ProtocolOf(SiloAddress silo) =>
        !manifests.Current.Silos.ContainsKey(silo) ? Versions.ProtocolMin // It has only just joined.
        : FindProperties(silo) is not { } grain ? Versions.Protocol // It has no register service.
        : int.Parse(grain.Properties.GetValueOrDefault(ProtocolProperty, "1"), CultureInfo.InvariantCulture);

    private GrainProperties? FindProperties(SiloAddress silo) =>
        manifests.Current.Silos.GetValueOrDefault(silo)?.Grains.GetValueOrDefault(SlotLabel.AcceptorType);

    /// <summary>Writes the versions of this silo into its manifest.</summary>
    public sealed class Label : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (grainType == SlotLabel.AcceptorType)
            {
                properties[SoftwareProperty] = Versions.Software;
                properties[HeartbeatRequestProperty] = "true";
                properties[ClockProperty] = "true";
                properties[ReachProperty] = "true";
                properties[ExpiryProperty] = "true";
                properties[ProtocolProperty] = Versions.Protocol.ToString(CultureInfo.InvariantCulture);
            }
        }
    }
}
