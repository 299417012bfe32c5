using CasPaxos.Simulation;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Without a write-back, a client still gets the chosen list of gateways or a later one (rule 13).</summary>
public sealed class GatewayListSimulationTests
{
    private const string Reader = "MembershipReader.cs";

    private static readonly Mutant[] All =
    [
        new(
            "gateways-of-oldest-ballot",
            "A client takes the list with the least ballot (rule 13).",
            new Patch(Reader, ".MaxBy(", ".MinBy(")),
        new(
            "gateways-without-quorum",
            "A client takes the list of a minority (rule 13).",
            new Patch(Reader, "ClusterDecisions.CheckQuorum(configuration, members);", "")),
        new(
            "gateways-of-former-member",
            "A client takes the list of a database that is no member (rule 13).",
            new Patch(Reader, "is { } slot && owners.Contains(slot)", "is var slot")),
        new(
            "gateways-of-damaged-row",
            "A client takes a list that fails its checksum (rule 13).",
            new Patch("ReadOnlyReplica.cs", "row is not null &&", "false &&")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void A_quorum_gives_a_list_that_is_no_older_than_the_chosen_one() =>
        Assert.Contains(SeedLoop.Require(GatewayListRun.Run, 0, count: 100), static run => run.Unchosen > 0);

    [Fact]
    public void Every_patch_fits() => Assert.All(All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    public void A_mutant_is_caught(string name)
    {
        var broken = MutantCompiler.Build(All.Single(one => one.Name == name), typeof(GatewayListRun));

        Assert.NotNull(SeedLoop.Hunt(broken, first: 0, count: 20).Violation);
    }
}
