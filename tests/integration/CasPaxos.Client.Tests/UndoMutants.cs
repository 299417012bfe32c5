using CasPaxos.Simulation;

namespace CasPaxos.Client.Tests;

/// <summary>Ways to break an undo (rule 50).</summary>
internal static class UndoMutants
{
    private const string Plan = "UndoPlan.cs";
    private const string Target = "UndoTarget.cs";
    private const string Sources = "EarlierSources.cs";
    private const string Steps = "Undo.cs";

    public static IReadOnlyList<Mutant> All { get; } =
    [
        new(
            "undo-by-prefix",
            "An undo takes every register that its listings return for the grain's.",
            new Patch(Plan, "listing.Current.Value)", "listing.Current.Value) | true")),
        new(
            "undo-takes-longer-keys",
            "An undo of ledger/1 also takes ledger/10.",
            new Patch(Target, "isNamed ? all", "false ? all"),
            new Patch(Target, "owner.Id == keys.Grain", "owner.Grain.StartsWith(keys.Grain.ToString())")),
        new(
            "undo-decodes-keys",
            "Grains are compared as decoded text, so the byte FF is taken for the text %FF.",
            new Patch(Target, "isNamed ? all", "false ? all"),
            new Patch(
                Target,
                "owner.Id == keys.Grain",
                "Uri.UnescapeDataString(GrainStateKey.Escape(owner.Id.Key.AsSpan())) == " +
                    "Uri.UnescapeDataString(GrainStateKey.Escape(keys.Grain.Key.AsSpan()))")),
        new(
            "undo-takes-first-of-list",
            "An undo of a list looks for later registers only of its first grain.",
            new Patch(Target, "return Selectors.SelectMany(", "return Selectors.Take(1).SelectMany(")),
        new(
            "undo-ignores-service",
            "An undo takes the same grain of another service too.",
            new Patch(Target, "(_serviceId ?? owner.Service) == owner.Service", "true"),
            new Patch(Target, "one.Choose(found[one],", "one.Choose(found[one].Take(1),")),
        new(
            "undo-misses-other-storages",
            "An undo looks only below the default key prefix for later states.",
            new Patch(Target, "stored.Storages.Union(_storages)", "stored.Storages.Take(1)")),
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
            new Patch(Sources, "key.StartsWith(move.DataPrefix, StringComparison.Ordinal)", "false")),
        new(
            "undo-deletes-moved-events",
            "Events that were still in the source of a move count as absent.",
            new Patch(Sources, "isEvents && move.Storage is not null", "false")),
        new(
            "undo-plans-before-deactivation",
            "An undo misses what a grain writes as it deactivates.",
            new Patch(Steps, "applies && plan.Owners is", "false && plan.Owners is")),
        new(
            "undo-leaves-grains-active",
            "A grain that was activated during the undo keeps its former state.",
            new Patch(Steps, "? deactivate(owners) : Task.CompletedTask", "? Task.CompletedTask : Task.CompletedTask")),
        new(
            "undo-deletes-blindly",
            "A deletion that arrives late removes a state that was written after the undo.",
            new Patch(Steps, "new Change.Delete(found.Current.ETag)", "new Change.Delete(null)")) { From = 790 },
    ];
}
