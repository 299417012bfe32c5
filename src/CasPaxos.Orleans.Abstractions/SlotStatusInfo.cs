using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans;

/// <summary>Status of one slot and its acceptors.</summary>
/// <param name="Slot">The slot's number in the configuration.</param>
/// <param name="Problem">Null if it serves; otherwise why it cannot be reached or refuses to serve.</param>
/// <param name="Epoch">The newest configuration epoch that its database has heard of; null if not known.</param>
/// <param name="Floor">The greatest ballot that it has ever erased, as text; null if not known.</param>
/// <param name="VersionFloor">
/// The greatest version of a deleted register that it has ever erased; null if not known.
/// </param>
/// <param name="RowsEstimate">Approximate number of its registers; null if not known.</param>
/// <param name="Acceptors">Its acceptor grains, by stripe.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.SlotStatusInfo")]
public sealed record SlotStatusInfo(
    [property: Id(0)] int Slot,
    [property: Id(1)] string? Problem,
    [property: Id(2)] long? Epoch,
    [property: Id(3)] string? Floor,
    [property: Id(4)] long? VersionFloor,
    [property: Id(5)] long? RowsEstimate,
    [property: Id(6)] IReadOnlyList<AcceptorStatusInfo> Acceptors)
{
    /// <summary>True if the slot answers and holds the expected acceptor.</summary>
    public bool Serves => Problem is null;

    /// <summary>The store of a slot that a node carries; null for others, or if it is not open.</summary>
    [Id(7)]
    public StoreStatusInfo? Store { get; init; }

    /// <summary>The version of the node that carries the slot; null for other slots, or if it names none.</summary>
    [Id(8)]
    public string? Version { get; init; }

    /// <summary>What needs attention although the slot serves; null if nothing does.</summary>
    [Id(9)]
    internal string? Warning { get; init; }

    /// <inheritdoc cref="SlotStatus.Caveat"/>
    [Id(10)]
    internal string? Caveat { get; init; }

    internal static SlotStatusInfo Of(int slot, SlotStatus status) =>
        new(slot, status.Problem, status.Epoch, status.Floor?.ToString(), status.VersionFloor, status.RowsEstimate, [])
        {
            Store = StoreStatusInfo.Of(status.Store),
            Version = status.Version,
            Warning = status.Warning,
            Caveat = status.Caveat,
        };
}
