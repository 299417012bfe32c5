using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>What an undo brings back. Set exactly one of the grain, the grain type and the key.</summary>
public sealed class UndoRequest : AdminRequest
{
    /// <summary>One grain, with its states, events, durable collections and reminders.</summary>
    public GrainId? Grain { get; init; }

    /// <summary>All grains of this type. Those that did not exist in the backup lose their data.</summary>
    public GrainType? GrainType { get; init; }

    /// <summary>The key of one register or log.</summary>
    public string? Key { get; init; }

    /// <summary>True to report what would happen, and to change nothing.</summary>
    public bool DryRun { get; init; }

    /// <summary>The folder or new file for the present values. Default: the current or the temporary folder.</summary>
    public string? SaveTo { get; init => field = PathText.Read(value); }

    /// <summary>True to accept the backup of a cluster from which this one was not restored.</summary>
    public bool AcceptOtherCluster { get; init; }

    /// <summary>
    /// True to accept transactional states that no running silo can check, and the undo of a type after more erasures
    /// than the cluster knows.
    /// </summary>
    public bool AcceptLoss { get; init; }

    internal UndoTarget ToTarget(string serviceId) => (Grain, GrainType, Key) switch
    {
        ({ IsDefault: false } grain, null, null) => new(GrainSelector.Of(grain), serviceId),
        (null, { IsDefault: false } type, null) => new(GrainSelector.Of(type), serviceId),
        (null, null, { } key) => UndoTarget.OfKey(key),
        _ => throw AdminException.Invalid("Set exactly one of Grain, GrainType and Key, to a value that is not empty."),
    };
}
