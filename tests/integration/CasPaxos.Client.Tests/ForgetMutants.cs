using CasPaxos.Simulation;

namespace CasPaxos.Client.Tests;

/// <summary>Ways to break the forgetting of a grain (rule 52).</summary>
internal static class ForgetMutants
{
    private const string Keys = "GrainKeys.cs";
    private const string Rule = "ForgetRule.cs";
    private const string Plan = "ForgetPlan.cs";
    private const string Steps = "Forget.cs";

    public static IReadOnlyList<Mutant> All { get; } =
    [
        new(
            "forget-takes-longer-keys",
            "Forgetting the grain a also deletes the states of ab and of a/b.",
            new Patch(
                Keys,
                "IsDirectlyIn(name, storage + _stem)",
                "name.StartsWith(storage + _stem[..^1], StringComparison.Ordinal)")),
        new(
            "forget-takes-longer-journals",
            "Forgetting the grain a also deletes the journal of a/b.",
            new Patch(
                Keys,
                "key == JournalIn(key[..(key.IndexOf('/', Journals.Length) + 1)])?.Text",
                "key.Contains($\"/{Grain}\", StringComparison.Ordinal)")),
        new(
            "forget-ignores-service",
            "The same grain of another service loses its states too.",
            new Patch(
                Keys,
                "IsDirectlyIn(name, storage + _stem)",
                "name.Split('/') is [_, _, var type, var id, _] && _stem.EndsWith($\"/{type}/{id}/\")")),
        new(
            "forget-decodes-keys",
            "Grains are compared as decoded text, so the byte FF is taken for the text %FF.",
            new Patch(
                Keys,
                "IsDirectlyIn(name, storage + _stem)",
                "Uri.UnescapeDataString(name[..(name.LastIndexOf('/') + 1)]) == " +
                    "Uri.UnescapeDataString(storage + _stem)")),
        new(
            "forget-takes-all-hashes",
            "Every state with a hash in its key counts as the grain's.",
            new Patch(Rule, "fullName is null || keys.IsStateName(storage, fullName)", "true")),
        new(
            "forget-takes-own-registers",
            "A register of the application is deleted because its key looks like that of a state.",
            new Patch(Rule, "(isHashed || !isStorage)", "isHashed")),
        new(
            "forget-takes-jobs",
            "The journal of durable jobs is taken for that of a grain.",
            new Patch(Keys, " && !IsJobShard(Grain)", ""))
        {
            From = 775,
        },
        new(
            "forget-skips-large-folders",
            "A storage whose keys fill more than a page is not searched.",
            new Patch(Plan, "await (slash < 0 ? Task.CompletedTask : enter(next.Text[..(slash + 1)]));", "")),
        new(
            "forget-misses-large-states",
            "A large state is judged by its root.",
            new Patch("StoredGrains.cs", "return Root.IsRoot(stored.Payload.Span)", "return stored.Payload.IsEmpty")),
        new(
            "forget-leaves-parts",
            "The parts of large states and logs stay.",
            new Patch(Steps, "CollectAsync(due.Key, []", "CollectAsync(new RegisterKey(\"none\"), []")),
        new(
            "forget-deletes-once",
            "An activation from before the deletion stores its data again.",
            new Patch(Steps, "RoundsMax = 3", "RoundsMax = 1"),
            new Patch(Steps, "problems.AddRange(due.Count == 0 ?", "problems.AddRange(true ?")),
        new(
            "forget-leaves-grain-active",
            "The grain is deactivated only before the deletion.",
            new Patch(Steps, "silos = await deactivate()", "silos = round == 0 ? await deactivate() : new(1, [])")),
        new(
            "forget-without-markers",
            "A state or a reminder is deleted during a move, and returns from the source.",
            new Patch(Rule, "!Moving.Any(move => move.Subject.KeyPrefix == storage) ?", "storage != \"\" ?")),
        new(
            "forget-trusts-done",
            "No markers are left in the phase Done, from which a silo can go back.",
            new Patch(Rule, "move.Stage != MoveStage.Ended", "move.Stage < MoveStage.Done")),
        new(
            "forget-misses-source",
            "A state that has no register yet is copied from the source later.",
            new Patch(Plan, "rule.ListGrainMarkers()", "[]")),
        new(
            "forget-before-the-switch",
            "A grain is forgotten while the silos still use the source.",
            new Patch(Rule, "move.Stage == MoveStage.Prepared", "false")),
        new(
            "forget-before-reminders",
            "A grain is forgotten while its reminders are not copied yet.",
            new Patch(Rule, "move is { Subject.Storage: null, IsCopied: false }", "false")),
        new(
            "forget-deletes-events",
            "The log of events is deleted, so the record of Orleans' provider is taken over again.",
            new Patch(
                Rule,
                "new(ForgetAction.Mark, key, \"events\", ClearedLog.Encode(keys.EventsName, id, now))",
                "new(ForgetAction.Delete, key, \"events\")")),
        new(
            "forget-deletes-blindly",
            "A deletion that arrives late removes a later state.",
            new Patch(Steps, "new Change.Delete(found.Current.ETag)", "new Change.Delete(null)")) { From = 130 },
    ];
}
