using System.Globalization;
using Orleans.Metadata;

namespace CasPaxos.Orleans;

/// <summary>Decides whether a silo is too old to run beside this one (rule F8).</summary>
internal static class ReleaseRules
{
    /// <summary>The protocol of the releases from 0.5 on.</summary>
    private const int ProtocolMin = 6;

    /// <summary>The oldest release that may run beside this one.</summary>
    private static readonly Version Oldest = new(0, 8);

    /// <summary>Says why a silo must not join another one; null if nothing proves that it is too old.</summary>
    /// <param name="name">The other silo, for the message.</param>
    /// <param name="other">Its manifest.</param>
    /// <param name="own">The version of the silo that joins.</param>
    public static string? FindRefusal(string name, GrainManifest other, string own) =>
        DescribeOlder(other, own) is { } release
            ? $"This silo cannot join the cluster, because silo {name} runs {release} of CasPaxos.Orleans. This " +
                $"silo has version {own}, which runs only beside release {Oldest} or later. Upgrade all silos to " +
                $"{Oldest} first, or stop all of them before you start the first one with this version."
            : null;

    private static string? DescribeOlder(GrainManifest other, string own)
    {
        // Whoever builds the packages can give them any number. A low one of our own shows that numbers say nothing.
        if (ManifestLabel.FindVersion(other) is { } version && Parse(version) is { } number && Parse(own) >= Oldest)
        {
            return number < Oldest ? $"version {version}" : null;
        }

        // Up to 0.8, only silos with the register service name their version.
        if (FindInterface(other, "caspaxos.IRegisterServiceGrain") is { } service && ProtocolOf(service) < ProtocolMin)
        {
            return "release 0.4 or earlier";
        }

        // From 0.7 on, each provider adds the second property.
        if (ManifestLabel.Has(other, ManifestLabel.GuardProperty)
            && !ManifestLabel.Has(other, ManifestLabel.FiltersProperty))
        {
            return "release 0.5 or 0.6";
        }

        // One assembly has both interfaces, but the second one only from 0.8 on.
        return FindInterface(other, "caspaxos.IAcceptorGrain") is not null
            && FindInterface(other, "caspaxos.IProbeGrain") is null
            ? "release 0.7 or earlier"
            : null;
    }

    private static Version? Parse(string version) =>
        Version.TryParse(version.Split('+', '-')[0], out var number) ? number : null;

    private static int ProtocolOf(GrainInterfaceProperties service) => int.Parse(
        service.Properties.GetValueOrDefault(ProtocolLabelAttribute.Property, "1"), CultureInfo.InvariantCulture);

    private static GrainInterfaceProperties? FindInterface(GrainManifest silo, string alias) =>
        silo.Interfaces.GetValueOrDefault(GrainInterfaceType.Create(alias));
}
