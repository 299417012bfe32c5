using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>What expiry needs to know of Orleans.</summary>
internal interface IExpirySilo
{
    /// <summary>The address of this silo.</summary>
    string Self { get; }

    /// <summary>The silos that may run grains, with this one.</summary>
    IReadOnlySet<string> ListLive();

    /// <summary>The grains that have an activation on this silo.</summary>
    IReadOnlySet<GrainId> ListActive();

    /// <summary>True if any live silo has a grain type. The name has no type arguments.</summary>
    bool HasType(string type);

    /// <summary>The grain types of the live silos, without type arguments.</summary>
    IEnumerable<string> ListTypes() => [];

    /// <inheritdoc cref="SweepShare.Find"/>
    SweepShare? FindShare(IRegisterClient registers) => SweepShare.Find(registers);

    /// <summary>Returns true if a listing has to read the states from a disk.</summary>
    bool IsCold(IRegisterClient registers) =>
        registers.Find<HostedRegisters>() is { IsOpen: true } hosted && hosted.Client.Configurations.IsAnyCold();
}

/// <summary>Resolves its services late, as providers come first.</summary>
internal sealed class ExpirySilo(IServiceProvider services) : IExpirySilo
{
    /// <summary>Returns false for the silos that take no part.</summary>
    public Func<SiloAddress, bool> Counts { get; init; } = static _ => true;

    public string Self => services.GetRequiredService<ILocalSiloDetails>().SiloAddress.ToParsableString();

    /// <summary>A silo that has died while it joined keeps that status for long, and would stop the clock.</summary>
    public IReadOnlySet<string> ListLive() =>
        services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
            .Where(silo => silo.Status is SiloStatus.Active or SiloStatus.ShuttingDown && Counts(silo.SiloAddress))
            .Select(static silo => silo.SiloAddress.ToParsableString()).Append(Self).ToHashSet();

    public IReadOnlySet<GrainId> ListActive() =>
        services.GetRequiredService<LocalActivations>().All.Select(static one => one.GrainId).ToHashSet();

    public bool HasType(string type) => ListTypes().Contains(type);

    public IEnumerable<string> ListTypes() => services.GetRequiredService<IClusterManifestProvider>().Current.Silos
        .Values.SelectMany(static silo => silo.Grains.Keys).Distinct()
        .Select(static one => ScannedState.NameOf($"{one}"));
}
