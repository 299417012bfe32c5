using CasPaxos.Orleans.Clocks;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Placement;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;
using Orleans.Runtime.Placement;

namespace CasPaxos.Orleans.Service;

/// <summary>Tries to reach a store from one silo. Key: the address of the silo. Only silos may call it.</summary>
[Alias("caspaxos.IStoreProbeGrain")]
internal interface IStoreProbeGrain : IGrainWithStringKey
{
    /// <summary>Says why the silo cannot use the store with its own credentials; null if it can.</summary>
    [Alias("Probe")]
    Task<string?> ProbeAsync(string address);

    /// <summary>
    /// Says why the silo cannot use the store of a member; null if it can. Unlike <see cref="ProbeAsync"/>, it notices
    /// if another node answers at the member's former IP address.
    /// </summary>
    [Alias("Reach")]
    Task<string?> ReachAsync(int slot, Guid incarnation);

    /// <summary>Returns the <see cref="SiloReport"/> of the silo, as JSON.</summary>
    [Alias("Report")]
    Task<byte[]> ReportAsync();

    /// <summary>Returns the time of the silo; null if it is not active, so that another one has answered.</summary>
    [Alias("Time")]
    Task<DateTimeOffset?> TimeAsync();

    /// <summary>Returns the background jobs of the silo; null if it is not active.</summary>
    [Alias("Jobs")]
    Task<JobStatusInfo[]?> JobsAsync();
}

/// <inheritdoc cref="IStoreProbeGrain"/>
[Reentrant, RandomPlacement, Immovable, GrainDirectory(ComputedDirectory.Name)]
internal abstract class StoreProbeGrain(RegisterHost stores, ClusterMonitor monitor, ILocalSiloDetails silo)
    : Grain, IStoreProbeGrain
{
    public const string Name = "caspaxos.probe";

    public async Task<byte[]> ReportAsync()
    {
        ThrowIfElsewhere();
        return Documents.Write(await monitor.ReportAsync());
    }

    public async Task<string?> ReachAsync(int slot, Guid incarnation)
    {
        ThrowIfElsewhere();
        var problem = stores.Find(slot, incarnation) is { } store
            ? (await store.StatusAsync(CancellationToken.None)).Problem
            : "It does not know this member yet.";
        return problem is null ? null : $"Silo {silo.Name} cannot use replica {slot}. {problem}";
    }

    public Task<DateTimeOffset?> TimeAsync()
    {
        if (this.GetPrimaryKeyString() == silo.SiloAddress.ToParsableString())
        {
            return Task.FromResult<DateTimeOffset?>(ServiceProvider.GetRequiredService<ClockWatch>().Time.GetUtcNow());
        }

        DeactivateOnIdle();
        return Task.FromResult<DateTimeOffset?>(null);
    }

    public Task<JobStatusInfo[]?> JobsAsync()
    {
        if (this.GetPrimaryKeyString() == silo.SiloAddress.ToParsableString())
        {
            return Task.FromResult<JobStatusInfo[]?>(JobRunner.Of(ServiceProvider).Describe());
        }

        DeactivateOnIdle();
        return Task.FromResult<JobStatusInfo[]?>(null);
    }

    public async Task<string?> ProbeAsync(string address)
    {
        using var store = stores.FindNewMember(address);
        var problem = store is null
            ? "Its settings contain no store of this kind, so it has no credentials."
            : await store.FindProblemAsync(CancellationToken.None);
        return problem is null ? null : $"Silo {silo.Name} cannot reach '{address}'. {problem}";
    }

    private void ThrowIfElsewhere()
    {
        if (this.GetPrimaryKeyString() != silo.SiloAddress.ToParsableString())
        {
            DeactivateOnIdle(); // Orleans has placed the grain here, because its own silo is not active.
            throw new OrleansException("The silo is not active.");
        }
    }
}

/// <summary>
/// Asks every silo whether it can reach a store that is to join. Acceptors can move to any silo, and the providers of
/// each silo connect to the stores themselves.
/// </summary>
internal sealed class StoreProbes(AcceptorMap map, IGrainFactory grains)
{
    /// <returns>The problem of one silo; null if no silo has one.</returns>
    public async Task<string?> FindProblemAsync(string address, CancellationToken cancellationToken)
    {
        var problems =
            await Task.WhenAll(map.Silos().Select(silo => AskAsync(silo.Address, address, cancellationToken)));
        return problems.OfType<string>().FirstOrDefault();
    }

    /// <summary>Asks a silo what it sees of the present members.</summary>
    public async Task<SiloReport> ReportAsync(SiloAddress silo) =>
        Documents.Read<SiloReport>(await GrainOn(silo).ReportAsync());

    /// <inheritdoc cref="IStoreProbeGrain.ReachAsync"/>
    public async Task<string?> ReachAsync(SiloAddress silo, int slot, Guid incarnation) =>
        await GrainOn(silo).ReachAsync(slot, incarnation);

    /// <inheritdoc cref="IStoreProbeGrain.TimeAsync"/>
    public async Task<DateTimeOffset?> TimeAsync(SiloAddress silo) => await GrainOn(silo).TimeAsync();

    /// <inheritdoc cref="IStoreProbeGrain.JobsAsync"/>
    public async Task<JobStatusInfo[]?> JobsAsync(SiloAddress silo) => await GrainOn(silo).JobsAsync();

    private IStoreProbeGrain GrainOn(SiloAddress silo)
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey, silo);
        return grains.GetGrain<IStoreProbeGrain>(silo.ToParsableString());
    }

    private async Task<string?> AskAsync(SiloAddress silo, string address, CancellationToken cancellationToken)
    {
        try
        {
            return await GrainOn(silo).ProbeAsync(address).WaitAsync(GrainRegisterClient.ProbeTime, cancellationToken);
        }
        catch (Exception failure) when (failure is TimeoutException or OrleansException)
        {
            return null; // It may be the silo that was lost.
        }
    }
}
