using CasPaxos.Testing;

namespace CasPaxos.Parity.Tests;

/// <summary>Journaled grains, durable collections and durable jobs.</summary>
public abstract class JournalTests(SharedCluster shared)
{
    [Fact]
    public async Task Events_are_first_tentative_then_confirmed_and_a_new_activation_has_them()
    {
        var diary = await DiaryAsync();
        string[] lines = [.. Enumerable.Range(0, 250).Select(number => $"line {number} ü\"\n")];

        Assert.Equal([(0, 248), (248, 248)], await diary.WriteAsync(lines[..248]));
        Assert.True(await diary.TryWriteAsync(lines[248]));
        await diary.WriteAndLeaveAsync(lines[249]);

        await Eventually.ReachedAsync(diary.ReadAsync, read => read.Count == lines.Length);
        await Cluster.ReactivateAsync(diary);
        Assert.Equal(lines, await diary.ReadAsync());
        Assert.Equal(lines[3..249], await diary.EventsAsync(3, 249));
        await Assert.ThrowsAsync<ArgumentException>(() => diary.EventsAsync(0, 251));
    }

    [Fact]
    public async Task An_event_whose_transition_throws_is_kept_and_changes_nothing()
    {
        var diary = await DiaryAsync();

        await diary.WriteAsync("a", "", "b");

        await Cluster.ReactivateAsync(diary);
        Assert.Equal(["a", "b"], await diary.ReadAsync());
        Assert.Equal(["a", "", "b"], await diary.EventsAsync(0, 3));
    }

    [Fact]
    public async Task After_a_clear_versions_begin_again()
    {
        var diary = await DiaryAsync();
        await diary.WriteAsync("a", "b");

        await diary.ClearAsync();
        await Cluster.ReactivateAsync(diary);
        await diary.WriteAsync("c");

        Assert.Equal(["c"], await diary.ReadAsync());
        Assert.Equal(["c"], await diary.EventsAsync(0, 1));
    }

    [Fact]
    public async Task Jobs_run_unless_they_are_cancelled_and_a_durable_collection_outlives_its_activation()
    {
        var chores = (await shared.GetAsync()).Client.GetGrain<IChoreGrain>(Cluster.NewKey());
        var cancelled = await chores.ScheduleAsync("cancelled", TimeSpan.FromMinutes(3));
        await chores.AllowAsync();

        await chores.ScheduleAsync("a", TimeSpan.Zero);
        await chores.ScheduleAsync("b", TimeSpan.FromSeconds(0.1));

        Assert.True(await chores.CancelAsync(cancelled));
        await Eventually.ReachedAsync(chores.DoneAsync, done => done.Count == 2);
        await Cluster.ReactivateAsync(chores);
        Assert.Equal(["a", "b"], await chores.DoneAsync());
    }

    private async Task<IDiaryGrain> DiaryAsync() =>
        (await shared.GetAsync()).Client.GetGrain<IDiaryGrain>(Cluster.NewKey());

    [Collection(nameof(Nodes))]
    public sealed class OnNodes(Nodes nodes) : JournalTests(nodes);

    [Collection(nameof(Teams))]
    [Trait("Category", "Slow")]
    public sealed class OnTeams(Teams teams) : JournalTests(teams);

    [Collection(nameof(Databases))]
    [Trait("Category", "Slow")]
    public sealed class OnDatabases(Databases databases) : JournalTests(databases);

    [Collection(nameof(TextJsonNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithTextJson(TextJsonNodes nodes) : JournalTests(nodes);

    [Collection(nameof(BinaryNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithBinary(BinaryNodes nodes) : JournalTests(nodes);

    [Collection(nameof(AdoNet))]
    [Trait("Category", "Slow")]
    public sealed class OnAdoNet(AdoNet adoNet) : JournalTests(adoNet);
}
