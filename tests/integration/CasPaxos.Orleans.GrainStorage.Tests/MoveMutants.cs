using CasPaxos.Simulation;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Ways to skip the proof of a move, or to make it too shallow.</summary>
internal static class MoveMutants
{
    private const string Graph = "StateGraph.cs";
    private const string Storage = "MovingGrainStorage.cs";

    public static IReadOnlyList<Mutant> All { get; } =
    [
        new(
            "move-copies-unproven",
            "A state is copied without a proof.",
            new Patch(Storage, "seen.RecordExists ? seen.State : default, ReadAgain", "default(T), ReadAgain")),
        new(
            "move-writes-unproven",
            "A grain's write goes to the registers without a proof.",
            new Patch(Storage, "await proof.RequireWriteAsync(", "proof.Preview(")),
        new(
            "move-excuses-own-loss",
            "A field is excused if the new serializer loses it, and not if the former one has lost it.",
            new Patch("SerializerChange.cs", "FindDifferences(state, kept)", "FindDifferences(state, copy)")),
        new(
            "move-ignores-private-fields",
            "The proof compares only public properties and fields.",
            new Patch(Graph, "in layout.Fields)", "in layout.Fields.Where(one => one.Name[0] != '_'))")),
        new(
            "move-ignores-inner-objects",
            "The proof does not look at the objects in the collections of a state.",
            new Patch(Graph, "if (left is null or", "if (site.Depth > 2) { return null; } if (left is null or")),
        new(
            "move-trusts-equals",
            "The proof takes two times for the same although their offsets differ.",
            new Patch("StateLayout.cs", "one.EqualsExact(other)", "one.Equals(other)")),
    ];
}
