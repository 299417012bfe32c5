using System.Text;
using CasPaxos.Changes;
using CasPaxos.Checker;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;
using CasPaxos.Testing.Load;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Processes that each raise the version floor and then try the shipped <see cref="PageLoad"/>, as restores do (rule
/// 49). They skip the checks of the command, so callers already use the registers, and a file may have a key twice.
/// </summary>
internal sealed class FirstLoads(Cluster cluster, ChosenRecords chosen, RegisterKey[] keys) : IClusterActor
{
    private const int Count = 3;

    private readonly SimulationRandom _random = cluster.Random;
    private int _values;

    public override string ToString() => "first loads";

    public Task RunAsync() => Task.WhenAll(Enumerable.Range(0, Count).Select(
        _ => cluster.StartProcess("restore", RaiseAndLoadAsync)));

    private async Task RaiseAndLoadAsync(ClusterProcess process)
    {
        await cluster.World.SleepAsync(3 * _random.NextDouble());
        var before = process.Registers.Configuration;
        try
        {
            var raised = await new MembershipChanges(process.Registers, new()).WriteAsync(
                record => new((before = record.Configuration).RaiseVersionFloor(before.Floors.Version + 1000)),
                default);
            if (FirstLoad.Claim(before, raised.Configuration) is { } load)
            {
                var file = keys.Order().SelectMany(key => Enumerable.Repeat(key, _random.Chance(0.3) ? 2 : 1));
                foreach (var page in file.Chunk(_random.Pick(1, 3, 1000)))
                {
                    await cluster.World.SleepAsync(0.2 * _random.NextDouble());
                    await LoadAsync(process, load, page);
                }
            }
        }
        catch (Exception failure) when (MemberCommand.IsExpected(failure, cluster))
        {
            cluster.World.Note("note", $"{process.Name} fails. {failure.Message}");
        }
    }

    private async Task LoadAsync(ClusterProcess process, FirstLoad load, RegisterKey[] named)
    {
        var (world, page) = (cluster.World, new List<(RegisterKey Key, ReadOnlyMemory<byte>? Value)>());
        foreach (var key in named)
        {
            // A load does not tell the ETag, so the checker gets a creation without an answer.
            var value = Encoding.ASCII.GetBytes($"l{_values++};");
            var (asked, unknown) = (Histories.Asked(new Change.Create(value)), HistoryOutcome.Unknown.Instance);
            world.History.Add(new(process.Name, key.Text, asked, unknown, world.Stamp(), HistoryOperation.NeverEnded));
            page.Add((key, value));
        }

        var (created, _) = await PageLoad.RunAsync(process.Registers, load, page);
        foreach (var (key, value) in page.Where((_, index) => created[index]))
        {
            world.Note("note", $"{process.Name} has loaded {key}.", key);
            if (!chosen.VotesOf(key).Exists(
                vote => vote.ChosenAt < long.MaxValue && vote.Record.Payload.Span.SequenceEqual(value!.Value.Span)))
            {
                world.Violate($"a load reports {key} as created, but its value is not chosen", key.Text);
            }
        }
    }
}
