using CasPaxos.Simulation;

namespace CasPaxos.Client.Tests;

/// <summary>Ways to break an undo (rule 50).</summary>
internal static class UndoMutants
{
    private const string Plan = "UndoPlan.cs";
    private const string Steps = "Undo.cs";

    public static IReadOnlyList<Mutant> All { get; } =
    [
        new(
            "undo-by-prefix",
            "An undo takes every register that its listings return for the grain's.",
            new Patch(Plan, "target.Contains(one.Key.Text, one.Value)", "true"),
            new Patch(Plan, "target.RequireOne(_owners)", "_owners.FirstOrDefault(target.Contains)")),
        new(
            "undo-takes-longer-keys",
            "An undo of ledger/1 also takes ledger/10.",
            new Patch(
                "GrainScope.cs",
                "Keys?.Contains(owner.Key)",
                "Keys?.Any(key => owner.Key.StartsWith(key, StringComparison.Ordinal))"),
            new Patch(Plan, "target.RequireOne(_owners)", "_owners.FirstOrDefault(target.Contains)")),
        new(
            "undo-ignores-service",
            "An undo takes the same grain of another service too.",
            new Patch("UndoTarget.cs", " && (Service ?? owner!.Service) == owner!.Service", ""),
            new Patch(Plan, "target.RequireOne(_owners)", "_owners.FirstOrDefault(target.Contains)")),
        new(
            "undo-misses-other-storages",
            "An undo looks only below the default key prefix for later states.",
            new Patch(Plan, "owner is { IsState: true } && _statePrefixes", "false && _statePrefixes")),
        new(
            "undo-keeps-later-registers",
            "A register that was created after the backup stays.",
            new Patch("UndoRule.cs", "when exists && !isCleared", "when exists && isCleared")),
        new(
            "undo-deletes-unreadable",
            "A register whose line is unreadable counts as absent.",
            new Patch(Plan, "line.Unreadable is not null || ", "")),
        new(
            "undo-deletes-unowned",
            "A register counts as absent because its line does not show its grain.",
            new Patch(Plan, "_unowned.Contains(key)", "false")),
        new(
            "undo-deletes-moved-states",
            "A state that was still in the source of a move counts as absent.",
            new Patch(Plan, "await RespectMovesAsync(stop);", "")),
        new(
            "undo-plans-before-deactivation",
            "An undo misses what a grain writes as it deactivates.",
            new Patch(Steps, "applies && plan.Owner is", "false && plan.Owner is")),
        new(
            "undo-leaves-grains-active",
            "A grain that was activated during the undo keeps its former state.",
            new Patch(Steps, "? deactivate(owner) : Task.CompletedTask", "? Task.CompletedTask : Task.CompletedTask")),
        new(
            "undo-deletes-blindly",
            "A deletion that arrives late removes a state that was written after the undo.",
            new Patch(Steps, "new Change.Delete(found.Current.ETag)", "new Change.Delete(null)")),
    ];
}
