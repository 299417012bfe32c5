using CasPaxos.Restarts;
using CasPaxos.Simulation;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>When a starting node is ready (rule K1), and when a stopping one may go (rule K2).</summary>
public sealed class RestartRuleTests
{
    private static readonly (Mutant Mutant, string Violation)[] All =
    [
        OfArrival("ready-without-peers", "made == live.Count ||", "true ||", "reach"),
        OfArrival("ready-with-one-peer", "made == live.Count ||", "made > 0 || live.Count == 0 ||", "healthy peer"),
        OfArrival("ready-before-caches-expire", "FromSeconds(90)", "FromSeconds(30)", "healthy peer"),
        OfArrival("ready-waits-for-the-broken", "age >= _patience && ", "false && ", "not ready"),
        OfArrival("ready-blames-itself-for-one-peer", "missed > 1 && ", "", "not ready"),
        OfArrival("ready-although-unreachable", " && !isOwnFault", "", "nobody can reach"),
        OfArrival("ready-forgets-complaints", "contact != Contact.Unknown", "true", "nobody can reach"),
        OfArrival("ready-without-copy", "copy.IsWhole ||", "true ||", "while it copies"),
        OfArrival("ready-ignores-progress", "age - _progressAt >=", "age >=", "while it copies"),
        OfArrival("ready-follows-failing-copy", "compared > _comparedMax", "compared != _comparedMax", "not ready"),
        OfArrival("ready-is-taken-back", "_isDone |=", "_isDone =", "taken its readiness back"),
        OfDeparture("stop-counts-on-all-leaving", "slot > own", "true", "taken the quorum"),
        OfDeparture("stop-counts-on-no-leaving", "slot > own", "false", "never stopped"),
        OfDeparture("stop-counts-on-starting", "well.Union(", "serving.Except(leaving).Union(", "taken the quorum"),
        OfDeparture("stop-waits-in-a-small-team", " || !team.IsReadQuorum(team.All.Except(self))", "", "never stopped"),
    ];

    private static readonly CopyState Whole = new(IsWhole: true);

    public static TheoryData<string> Mutants => [.. All.Select(static one => one.Mutant.Name)];

    [Theory]
    [InlineData("", 0, true)] // The first silo, or the only one.
    [InlineData("++", 0, true)]
    [InlineData("+-", 89, false)]
    [InlineData("+?", 89, false)]
    [InlineData("+-", 90, true)] // One peer is broken for good.
    [InlineData("-", 90, true)] // The same beside a lost node.
    [InlineData("??", 90, true)]
    [InlineData("++--", 90, true)]
    [InlineData("--", 3600, false)] // The name of this node is wrong.
    [InlineData("+---", 3600, false)]
    public void A_node_is_ready_when_its_peers_reach_it_or_only_a_few_never_do(string peers, int seconds, bool isReady)
    {
        var arrival = new Arrival<int>();
        foreach (var (peer, sign) in peers.Index())
        {
            arrival.Hear(peer, sign == '+' ? Contact.Made : sign == '-' ? Contact.Missed : Contact.Unknown);
        }

        var step = arrival.Look(TimeSpan.FromSeconds(seconds), [.. Enumerable.Range(0, peers.Length)], Whole);

        Assert.Equal(isReady ? ArrivalStep.Done : ArrivalStep.Peers, step);
    }

    [Fact]
    public void A_node_waits_for_its_copy_as_long_as_that_makes_progress()
    {
        var arrival = new Arrival<int>();

        var steps = new[] { (0, 900), (80, 800), (160, 700), (249, 750), (250, 700) }.Select(
            look => arrival.Look(TimeSpan.FromSeconds(look.Item1), [], new(IsWhole: false, Lacking: look.Item2)));

        Assert.Equal([.. Enumerable.Repeat(ArrivalStep.Copy, 4), ArrivalStep.Done], steps.ToList());
    }

    [Theory]
    [InlineData(0b111, 0b101, "Go")]
    [InlineData(0b111, 0b100, "Stay")]
    [InlineData(0b110, 0b100, "Stay")]
    [InlineData(0b010, 0b000, "NoHelp")]
    public void The_second_of_three_nodes_goes_only_if_both_others_are_well(int serving, int well, string step)
    {
        var team = Configuration.Majority(Guid.NewGuid(), epoch: 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]);

        Assert.Equal(step, $"{Departure.Decide(team, own: 1, new(serving), new(well), leaving: default)}");
    }

    [Fact]
    public void Some_seeds_have_no_violation_and_a_seed_always_gives_the_same_run()
    {
        var starts = SeedLoop.Require(ArrivalRun.Run, first: 0, count: 100);
        var stops = SeedLoop.Require(DepartureRun.Run, first: 0, count: 100);

        Assert.Contains(starts, static result => result.ReadyAt > 90);
        Assert.Contains(stops, static result => result.Stays > 0);
        Assert.Equal(starts[..10], SeedLoop.Require(ArrivalRun.Run, first: 0, count: 10));
        Assert.Equal(stops[..10], SeedLoop.Require(DepartureRun.Run, first: 0, count: 10));
    }

    [Fact]
    public void Every_patch_fits() => Assert.All(All, static one => Assert.NotEmpty(MutantCompiler.Apply(one.Mutant)));

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation()
    {
        SeedLoop.Require(ArrivalRun.Run, first: 0, count: 5_000);
        SeedLoop.Require(DepartureRun.Run, first: 0, count: 5_000);
    }

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var (mutant, violation) = All.Single(one => one.Mutant.Name == name);
        var run = mutant.Patches[0].File == "Arrival.cs" ? typeof(ArrivalRun) : typeof(DepartureRun);

        var broken = SeedLoop.EntryOf(MutantCompiler.Build(mutant, run));

        Assert.Contains(
            Enumerable.Range(0, 2_000), seed => $"{broken(seed)[0]}".Contains(violation, StringComparison.Ordinal));
    }

    private static (Mutant, string) OfArrival(string name, string old, string broken, string violation) =>
        (new(name, "A starting node is ready at the wrong time.", new Patch("Arrival.cs", old, broken)), violation);

    private static (Mutant, string) OfDeparture(string name, string old, string broken, string violation) =>
        (new(name, "A stopping node goes at the wrong time.", new Patch("Departure.cs", old, broken)), violation);
}
