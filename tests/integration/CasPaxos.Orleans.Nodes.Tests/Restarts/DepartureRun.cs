using CasPaxos.Restarts;
using CasPaxos.Simulation;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>
/// A team whose nodes are told to stop at any time, also while a minority is down. Each node returns.
/// </summary>
internal static class DepartureRun
{
    private const int Seconds = 600;

    private enum Phase
    {
        Well,
        Draining,
        Leaving,
        Down,
        Starting,
    }

    public static (string? Violation, int Stays) Run(long seed)
    {
        var random = new SimulationRandom(seed);
        var count = random.Pick<int>([2, 3, 3, 4, 5, 7]);
        var team = Configuration.Majority(
            random.NextGuid(), epoch: 1, Enumerable.Range(0, count).Select(_ => random.NextGuid()));
        var (phases, due, stays) = (new Phase[count], new int[count], 0);
        for (var lost = random.Between(0, (count - 1) / 2); lost > 0; lost--)
        {
            var slot = random.Next(count);
            (phases[slot], due[slot]) = (Phase.Down, random.Between(1, 200));
        }

        for (var now = 0; now < Seconds; now++)
        {
            // Nodes decide at the same time, so none of them sees what the others do in this second.
            var (serving, well, leaving) = (team.All.Except(In(Phase.Down)), In(Phase.Well), In(Phase.Leaving));
            foreach (var own in Enumerable.Range(0, count).Where(slot => due[slot] <= now))
            {
                if (phases[own] == Phase.Leaving
                    && Departure.Decide(team, own, serving, well, leaving) == DepartureStep.Stay)
                {
                    stays++;
                }
                else if (phases[own] != Phase.Well || (now < Seconds / 3 && random.Chance(0.03)))
                {
                    (phases[own], due[own]) = ((Phase)(((int)phases[own] + 1) % 5), now + random.Between(1, 20));
                    var isFit = team.IsReadQuorum(team.All.Except(In(Phase.Down)).Except(In(Phase.Starting)));
                    if (phases[own] == Phase.Down && count > 2 && !isFit)
                    {
                        return ($"Slot {own} has taken the quorum after {now} s.", stays);
                    }
                }
            }
        }

        return (In(Phase.Well).Count == count ? null : "A node has never stopped.", stays);

        SlotSet In(Phase phase) => SlotSet.Of(Enumerable.Range(0, count).Where(slot => phases[slot] == phase));
    }
}
