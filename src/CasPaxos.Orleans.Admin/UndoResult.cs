namespace CasPaxos.Orleans.Admin;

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

    /// <summary>A sentence for each forgotten grain that the undo brings back. A dry run has them too.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>The former values; null if nothing was changed. An undo from there takes this one back.</summary>
    public BackupSource? Saved { get; init; }

    internal static UndoResult Of(UndoSession undo, DateTimeOffset moment, BackupSource? saved, List<string> warnings)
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
            Warnings = warnings,
            Saved = saved,
        };
    }
}
