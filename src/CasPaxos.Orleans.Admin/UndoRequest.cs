using CasPaxos.Orleans.Storage;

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
    public string? SaveTo { get; init; }

    /// <summary>True to accept the backup of a cluster from which this one was not restored.</summary>
    public bool AcceptOtherCluster { get; init; }

    internal UndoTarget ToTarget(string serviceId) => (Grain, GrainType, Key) switch
    {
        ({ IsDefault: false } grain, null, null) => new(GrainSelector.Of(grain), serviceId),
        (null, { IsDefault: false } type, null) => new(GrainSelector.Of(type), serviceId),
        (null, null, { } key) => UndoTarget.OfKey(key),
        _ => throw AdminException.Invalid("Set exactly one of Grain, GrainType and Key, to a value that is not empty."),
    };
}

/// <summary>What an undo has done, or would do.</summary>
public sealed class UndoResult
{
    /// <summary>The time of the backup.</summary>
    public DateTimeOffset Moment { get; init; }

    /// <summary>The keys of the registers that get their values from the backup.</summary>
    public IReadOnlyList<string> Restored { get; init; } = [];

    /// <summary>The keys of the registers that did not exist at that time.</summary>
    public IReadOnlyList<string> Deleted { get; init; } = [];

    /// <summary>A sentence for each reason why the undo is not complete.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>The former values; null if nothing was changed. An undo from there takes this one back.</summary>
    public BackupSource? Saved { get; init; }

    internal static UndoResult Of(UndoSession undo, DateTimeOffset moment, string? saved)
    {
        var changes = undo.Plan.Changes.ToLookup(static change => change.Action);
        var restored = changes[UndoAction.Change].Concat(changes[UndoAction.Create]).Select(static one => one.Key);
        string[] silent = undo.Silos is { } silos && !silos.IsComplete()
            ? [$"Active grains may show their former data, because {silos.NameSilent()} confirmed the undo."]
            : [];
        return new()
        {
            Moment = moment,
            Restored = [.. restored.Except(undo.Conflicts)],
            Deleted = [.. changes[UndoAction.Delete].Select(static one => one.Key)],
            Problems =
            [
                .. changes[UndoAction.Keep].Select(static one => $"'{one.Key}' stays as it is {one.Then}."),
                .. undo.Conflicts.Select(static key => $"'{key}' changes all the time, or its lock is held."),
                .. silent,
            ],
            Saved = saved is null ? null : new(saved),
        };
    }
}
