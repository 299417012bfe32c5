using CasPaxos.Orleans.Storage;
using CasPaxos.Simulation;
using Xunit.Sdk;

namespace CasPaxos.Orleans.GrainStorage.Tests;

[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class BinaryMutants
{
    private static readonly Mutant[] All =
    [
        new(
            "binary-trusts-the-first-write",
            "A type counts as whole because one state had no value in the member that is lost.",
            new Patch("BinaryStates.cs", "TryAdd(type, doubt is null)", "TryAdd(type, true)")),
        new(
            "binary-ignores-named-types",
            "Only the declared types of a state are looked at.",
            new Patch("BinaryStates.cs", " || !Array.TrueForAll(named, IsProven)", "")),
        new(
            "binary-ignores-base-types",
            "The members of a base type are not looked at.",
            new Patch("UnstoredMembers.cs", "where !TypeShape", "where level == type && !TypeShape")),
        new(
            "binary-trusts-marked-fields",
            "A marked field counts as a cache, although JSON stores its property.",
            new Patch("UnstoredMembers.cs", "fields is [] ?", "true ?")),
        new(
            "binary-read-ignores-shape",
            "A read does not compare the stored shape.",
            new Patch("CheckedReader.cs", "lines = record.Shape.Span", "lines = (ReadOnlySpan<byte>)" +
                "inspector.ShapeOf(typeof(T)).Line")),
        new(
            "binary-read-ignores-named-types",
            "A read compares only the declared types.",
            new Patch("CheckedReader.cs", "!lines.IsEmpty;", "false;")),
        new(
            "binary-decimal-gets-binary-error",
            "Orleans converts a stored double to a decimal.",
            new Patch("CheckedReader.cs", "{ Substitutes.Count: > 0 }", "{ Substitutes.Count: < 0 }")),
        new(
            "binary-named-decimal-gets-binary-error",
            "Orleans converts a stored double to a decimal, if a derived type has it.",
            new Patch("CheckedReader.cs", "comparison.Substitutes.Count > 0", "false")),
        new(
            "binary-move-counts-as-rename",
            "Members that have swapped their ids count as renamed.",
            new Patch("MemberChange.cs", "was.Name.StartsWith('#')", "true")),
        new(
            "binary-drops-unknown-members",
            "A write leaves out the members of a newer build.",
            new Patch("BinaryStates.cs", "kept is null ||", "true ||")),
        new(
            "binary-copy-counts-as-deletion",
            "An object that was replaced by its copy loses the members of a newer build.",
            new Patch("ItemMatcher.cs", "        PairBySharedInstances();", "")),
        new(
            "binary-new-item-inherits",
            "A new item gets the members of a removed one whose texts are equal.",
            new Patch("ItemMatcher.cs", "(member.Slot, member.Print.Origin)", "(member.Slot, member.Print.Value)"),
            new Patch("ItemMatcher.cs", "tree.IsOnlyHolder(member)", "member.Type == typeof(string)")),
        new(
            "binary-guesses-among-equal-structs",
            "Equal structs get the members of a newer build in their former order.",
            new Patch("ItemMatcher.cs", " && twins.Select(HashUnknown).Distinct().Count() == 1", "")),
    ];

    public static TheoryData<string> Names => [.. All.Select(static mutant => mutant.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_mutant_of_the_check_is_caught(string name)
    {
        var states = MutantCompiler.Build(All.Single(mutant => mutant.Name == name), typeof(BinaryStates));

        Assert.ThrowsAny<XunitException>(() => Check(states));
    }

    [Fact]
    public void A_copy_without_a_patch_passes() =>
        Check(MutantCompiler.Build(new("binary-control", "Nothing is changed."), typeof(BinaryStates)));

    private static void Check(Type states)
    {
        Assert.Null(BinaryStateTests.FindViolation(states));
        BinaryChangeTests.CheckChanges(new(states), format: 2);
        EditTests.CheckAll(new BinaryBuild(states));
        RandomEditTests.CheckAll(new BinaryBuild(states), new BinaryBuild(), seeds: 10);
    }
}
