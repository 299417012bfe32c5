using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace CasPaxos.Orleans.GrainDirectory.Tests;

/// <summary>A grain that tells where it is.</summary>
public interface IPlacedGrain : IGrainWithStringKey
{
    /// <summary>Returns silo and activation, in the form of the directory.</summary>
    [Alias("Where")]
    Task<string> WhereAsync();

    /// <summary>Ends this activation.</summary>
    [Alias("End")]
    Task EndAsync();
}

/// <summary>A grain in the default directory.</summary>
public interface IDefaultPlacedGrain : IPlacedGrain;

/// <summary>A grain in a directory that it names.</summary>
public interface INamedPlacedGrain : IPlacedGrain;

/// <summary>The common part of both kinds.</summary>
public abstract class PlacedGrain(ILocalSiloDetails silo) : Grain, IPlacedGrain
{
    public Task<string> WhereAsync() =>
        Task.FromResult($"{silo.SiloAddress.ToParsableString()} {GrainContext.ActivationId.ToParsableString()}");

    public Task EndAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}

/// <inheritdoc cref="IDefaultPlacedGrain"/>
[GrainType("placed.default"), RandomPlacement]
public sealed class DefaultPlacedGrain(ILocalSiloDetails silo) : PlacedGrain(silo), IDefaultPlacedGrain;

/// <inheritdoc cref="INamedPlacedGrain"/>
[GrainType("placed.named"), RandomPlacement, GrainDirectory(Make.Named)]
public sealed class NamedPlacedGrain(ILocalSiloDetails silo) : PlacedGrain(silo), INamedPlacedGrain;

/// <summary>Tells on which silos the answering silo can place grains.</summary>
public interface ISilosGrain : IGrainWithIntegerKey
{
    /// <summary>Returns the number of these silos.</summary>
    [Alias("Count")]
    Task<int> CountAsync();

    /// <summary>Returns the silo that answers, which is that of the gateway.</summary>
    [Alias("WhereIt")]
    Task<string> WhereAsync();
}

/// <inheritdoc cref="ISilosGrain"/>
[GrainType("silos"), StatelessWorker]
public sealed class SilosGrain(
    ISiloStatusOracle membership, IClusterManifestProvider manifests, ILocalSiloDetails silo) : Grain, ISilosGrain
{
    public Task<string> WhereAsync() => Task.FromResult(silo.SiloAddress.ToParsableString());

    // A silo places grains on another one only when it knows that the other one is active, and has got its manifest.
    public Task<int> CountAsync() => Task.FromResult(membership.GetApproximateSiloStatuses(onlyActive: true).Keys
        .Count(manifests.Current.Silos.ContainsKey));
}
