using CasPaxos.Partitions;

namespace CasPaxos.Weighing;

/// <summary>Gives weights to a cluster that does not exist yet, and so needs no joint change.</summary>
internal static class FirstWeights
{
    /// <summary>Returns the configuration with these weights, and with majorities of the votes as quorums.</summary>
    /// <param name="planned">The first configuration of a cluster.</param>
    /// <param name="weights">One for each slot of all teams, in their order.</param>
    /// <exception cref="ArgumentException">A weight is out of range, or their number is wrong.</exception>
    public static Configuration Apply(Configuration planned, IReadOnlyList<int> weights)
    {
        var all = Half.Of(planned.All, weights);
        return planned.Map is { } map
            ? new(planned.ClusterId, planned.Epoch, planned.Members, Weigh(map), planned.Floors)
            : new(planned.ClusterId, planned.Epoch, planned.Members, [all], planned.Floors);

        PartitionMap Weigh(PartitionMap teams) => teams.Teams.Aggregate(teams, (done, team) => done.With(
            team with { Halves = [Half.Of(team.Slots, team.Slots.ToList().ConvertAll(slot => weights[slot]))] }));
    }
}
