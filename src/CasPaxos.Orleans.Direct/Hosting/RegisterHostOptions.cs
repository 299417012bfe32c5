using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Registers.Slots;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// What a <see cref="RegisterHost"/> needs to know. Each public options class maps to this record, in one place. Hosts
/// are created before Orleans validates the options, so whatever can fail is a function.
/// </summary>
/// <param name="Name">The purpose of the host, such as "clustering": its name in the data of the health check.</param>
/// <param name="FindStores">Returns the stores that the options name, without connecting to them.</param>
internal sealed record RegisterHostOptions(string Name, Func<IServiceProvider, IReadOnlyList<ISlotStore>> FindStores)
{
    /// <summary>The cluster that is meant; null for that of most stores.</summary>
    public Guid? ClusterId { get; init; }

    public bool AllowSharedServer { get; init; }

    /// <summary>The stage of the silo's lifecycle in which the slots are opened.</summary>
    public int Stage { get; init; } = ServiceLifecycleStage.RuntimeInitialize;

    /// <summary>How long the start waits for a quorum; infinite for no limit.</summary>
    public TimeSpan StartTimeout { get; init; }

    /// <summary>Makes each attempt to open the slots, with its own checks around it; null for no checks.</summary>
    public Func<Func<Task<OpenedCluster>>, CancellationToken, Task<OpenedCluster>>? Gate { get; init; }

    /// <summary>Returns the exception of a start that has failed.</summary>
    public Func<ClusterException, Exception> Refuse { get; init; } = static failure =>
        new RegisterGrainUnavailableException($"The registers' databases cannot be used: {failure.Message}");

    /// <summary>Returns the registers of the host, if they have a transport; null to ask the stores directly.</summary>
    public Func<HostedRegisters>? Connect { get; init; }

    public RegisterClientOptions Limits { get; init; } = new();

    public Func<ChangeCatalog> Catalog { get; init; } = static () => new();

    /// <summary>The largest value in parts, in bytes.</summary>
    public int LargeBytesMax { get; init; } = LargeValue.BytesMax;

    /// <summary>True to pack grain states and events, once all silos can read them.</summary>
    public bool Compresses { get; init; }

    /// <summary>The beginning of the keys that the host sweeps; empty for all.</summary>
    public string ErasePrefix { get; init; } = "";

    public TimeSpan TombstoneAge { get; init; } = RegisterClient.TombstoneAgeDefault;

    /// <summary>The time between two background scans that erase deleted registers; 0 for none.</summary>
    public TimeSpan EraseInterval { get; init; }

    /// <summary>
    /// Returns the silo that sweeps, so that the stores are scanned only once; null for the first active silo. Two at a
    /// time are harmless.
    /// </summary>
    public Func<SiloAddress?>? FindCaretaker { get; init; }

    /// <summary>Returns the silo that sweeps one of several teams. Without one, the cluster's caretaker does.</summary>
    public Func<SlotSet, SiloAddress?>? FindTeamCaretaker { get; init; }

    /// <inheritdoc cref="ClusterSlots.OpenAsync" path="/*[self::summary or self::exception]"/>
    public Task<OpenedCluster> OpenAsync(IServiceProvider services, CancellationToken cancellationToken) =>
        ClusterSlots.OpenAsync(
            FindStores(services), services.FindStore, AllowSharedServer, cancellationToken, ClusterId);
}
