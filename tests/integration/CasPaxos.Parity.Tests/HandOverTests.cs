using CasPaxos.Registers.Membership;

namespace CasPaxos.Parity.Tests;

/// <summary>An application does not notice that its data moves between teams.</summary>
[Collection(nameof(Teams))]
public sealed class HandOverTests(Teams teams)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task States_that_are_written_while_their_partitions_move_are_kept()
    {
        var grains = (await teams.GetAsync()).Client;
        var notes = Enumerable.Range(0, 40).Select(_ => grains.GetGrain<INoteGrain>(Cluster.NewKey())).ToList();
        await Task.WhenAll(notes.Select(note => note.WriteAsync("0")));

        // Two hand-overs, so that some states leave a team and return to it. A lost write would fail the next one.
        var (before, round) = (teams.HandOvers.Moved, 0);
        var moving = teams.HandOvers.WaitUntilMovedAsync(moreThan: before + (ClusterTeam.PartitionCount / 2));
        while (!moving.IsCompleted)
        {
            var text = $"{++round}";
            await Task.WhenAll(notes.Select(note => note.WriteAsync(text)).Append(Task.Delay(200)));
        }

        await moving;
        await Task.WhenAll(notes.Select(Cluster.ReactivateAsync));
        Assert.All(
            await Task.WhenAll(notes.Select(note => note.ReadAsync())), read => Assert.Equal((true, $"{round}"), read));
    }
}
