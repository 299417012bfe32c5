namespace CasPaxos.Simulation;

/// <summary>Draws weights. The upper half of each billion seeds has them, beside the rest of its scenario.</summary>
internal static class WeightDrawing
{
    public const long FirstSeed = 500_000_000;

    public static bool Weighs(long seed) => seed % (2 * FirstSeed) >= FirstSeed;

    /// <summary>Gives weights to a scenario, unless it relies on its quorums.</summary>
    public static Scenario Weigh(Scenario scenario, SimulationRandom random)
    {
        if (scenario.PutsBack)
        {
            return scenario;
        }

        var weights = Draw(random, scenario.Slots);
        var (prepare, accept) = ScenarioDrawing.Quorums(random, weights.Sum());
        return scenario with { Weights = weights, PrepareQuorum = prepare, AcceptQuorum = accept };
    }

    /// <summary>Begins a change of the weights of a cluster.</summary>
    public static Configuration Reweigh(Configuration before, SimulationRandom random)
    {
        var weights = Draw(random, before.Slots);
        var (prepare, accept) = ScenarioDrawing.Quorums(random, weights.Sum());
        return before.BeginWeighing(weights, prepare, accept);
    }

    /// <summary>Makes the first configuration of a scenario.</summary>
    public static Configuration Apply(Scenario scenario, Guid cluster, Guid[] incarnations) => new(
        cluster,
        epoch: 1,
        [.. incarnations.Select(static one => new Member(one))],
        [Half.Of(SlotSet.First(scenario.Slots), scenario.Weights, scenario.PrepareQuorum, scenario.AcceptQuorum)],
        floors: default);

    /// <summary>Most are small, so that several slots matter.</summary>
    private static int[] Draw(SimulationRandom random, int slots) =>
        [.. Enumerable.Range(0, slots).Select(_ => random.Pick<int>([1, 1, 1, 1, 2, 2, 3, 4, Half.WeightMax]))];
}
