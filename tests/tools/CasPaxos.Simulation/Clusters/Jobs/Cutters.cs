using CasPaxos.Partitions;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Processes that take one shipped <see cref="Cut"/> after the other, and read it slowly. Unlike the file of a backup,
/// a cut names its snapshots, so their holds can be judged too.
/// </summary>
internal sealed class Cutters(Cluster cluster, StoreEngines engines, ChosenRecords chosen) : IClusterActor
{
    private readonly SimulationRandom _random = cluster.Random;
    private readonly int _count = cluster.Random.Between(1, 2);
    private readonly MomentJudge _moments = new(cluster.World, chosen);

    public override string ToString() => $"{_count} cuts at a time";

    public Task RunAsync() => Task.WhenAll(Enumerable.Range(0, _count).Select(_ => cluster.KeepRunningAsync(
        "cutter",
        async process =>
        {
            for (; !cluster.IsCalm; await cluster.World.SleepAsync(_random.NextDouble()))
            {
                try
                {
                    await CutAsync(process);
                }
                catch (Exception failure) when (failure is CutException or AcceptorUnavailableException)
                {
                    cluster.World.Note("note", $"{process.Name} fails. {failure.Message}");
                }
            }
        })));

    private async Task CutAsync(ClusterProcess process)
    {
        var began = cluster.World.Stamp();
        await using var cut = await Cut.TakeAsync(process.Registers, default);
        JudgeHolds(
            cut.Configuration,
            [.. cut.Counted.Select(
                one => (ModelSnapshot)EngineOf(cut.Configuration, one.Slot).Snapshots.Find(one.Snapshot))]);
        var (pages, limit) = (new List<RegisterPage>(), _random.Pick(6, 20, 1000));
        do
        {
            await cluster.World.SleepAsync(0.3 * _random.NextDouble());
            pages.Add(await cut.ReadAsync(pages.LastOrDefault()?.Next, limit, default));
        }
        while (pages[^1].Next is not null);

        var whole = new RegisterPage([.. pages.SelectMany(static page => page.Registers)], Next: null)
        {
            Unreadable = [.. pages.SelectMany(static page => page.Unreadable)],
        };
        cluster.World.Note("note", $"{process.Name} has read a whole cut.");
        _moments.Judge("a cut", whole, began);
    }

    private StoreEngine EngineOf(Configuration configuration, int slot) =>
        engines.Of(cluster.Servers.Single(server => server.IsAt(configuration.Members[slot].Address)));

    /// <summary>
    /// At one instant, all snapshots must have stood still, and no accept quorum may have been free (rule 31). The rows
    /// would show a fault only if writes had used that gap.
    /// </summary>
    private void JudgeHolds(Configuration configuration, IReadOnlyCollection<ModelSnapshot> counted)
    {
        var holds = configuration.All.ToList()
            .SelectMany(slot => EngineOf(configuration, slot).Holds.Select(hold => (Slot: slot, Hold: hold))).ToList();
        var instants = holds.Select(static one => one.Hold.HeldAt)
            .Where(time => counted.All(snapshot => snapshot.StoodStillAt(time)));
        if (counted.Any(snapshot => snapshot.Held!.Epoch != configuration.Epoch))
        {
            cluster.World.Violate($"a cut of epoch {configuration.Epoch} has a snapshot of another one");
        }
        else if (!instants.Any(StopsAllWrites))
        {
            cluster.World.Violate("the snapshots of a cut have no common instant at which no write could be chosen");
        }

        bool StopsAllWrites(long time)
        {
            var still = SlotSet.Of(holds.Where(one => one.Hold.StoodStillAt(time)).Select(static one => one.Slot));
            return !configuration.Views.SelectMany(static view => view.Halves)
                .Any(half => half.IsQuorum(half.Slots.Except(still), half.AcceptQuorum));
        }
    }
}
