using CasPaxos.Testing;

namespace CasPaxos.Parity.Tests;

/// <summary>Jobs and events when silos end. Orleans has no durable jobs on ADO.NET, so there is no control.</summary>
[Trait("Category", "Slow")]
public sealed class JournalStopTests
{
    private static readonly string[] Jobs = ["a", "b", "c"];
    private static readonly string[] Lines = [.. Enumerable.Range(0, 300).Select(number => $"line {number}")];

    [Fact]
    public async Task Jobs_and_events_survive_the_kill_of_one_silo_and_of_all_and_a_restore()
    {
        using var folder = new TemporaryFolder("caspaxos-jobs-");
        var (nodes, backup) = (new NodeProviders(3), folder.PathOf("backup.jsonl"));
        await using (var cluster = await Cluster.StartAsync(nodes, silos: 3, inProcesses: true))
        {
            foreach (var round in new[] { "one", "all", "restore" })
            {
                await PrepareAsync(cluster, round);
            }

            await nodes.CommandAsync("backup", backup);

            await ((ProcessSilo)cluster.Silos[1]).KillAsync();
            await cluster.RestartAsync([cluster.Silos[1]]);
            await CheckAsync(cluster, "one");

            await Task.WhenAll(cluster.Silos.Cast<ProcessSilo>().Select(silo => silo.KillAsync()));
            await cluster.RestartAsync(cluster.Silos);
            await CheckAsync(cluster, "all");
        }

        await using var restored = await Cluster.StartAsync(new Restored(new(3), backup), silos: 3);
        await CheckAsync(restored, "restore");
    }

    /// <summary>Leaves pending jobs on every silo.</summary>
    private static Task PrepareAsync(Cluster cluster, string round) => Task.WhenAll(Enumerable.Range(0, 3).Select(
        async silo =>
        {
            var chores = await cluster.PlaceAsync(cluster.Client.GetGrain<IChoreGrain>($"{round} {silo}"), silo);
            await Task.WhenAll(Jobs.Select(job => chores.ScheduleAsync(job, TimeSpan.Zero)));
            var diary = await cluster.PlaceAsync(cluster.Client.GetGrain<IDiaryGrain>($"{round} {silo}"), silo);
            await diary.WriteAsync(Lines);
        }));

    private static Task CheckAsync(Cluster cluster, string round) => Task.WhenAll(Enumerable.Range(0, 3).Select(
        silo => Eventually.HoldsAsync(async () =>
        {
            try
            {
                var chores = cluster.Client.GetGrain<IChoreGrain>($"{round} {silo}");
                await chores.AllowAsync();
                var diary = cluster.Client.GetGrain<IDiaryGrain>($"{round} {silo}");
                Assert.Equal(Lines, await diary.ReadAsync());
                Assert.Equal(Lines, await diary.EventsAsync(0, Lines.Length));
                return (await chores.DoneAsync()).SequenceEqual(Jobs);
            }
            catch (Exception lost) when (lost is TimeoutException or SiloUnavailableException)
            {
                return false; // Not every silo knows of the death yet.
            }
        })));

    /// <summary>New nodes, which get the backup instead of an initialisation.</summary>
    private sealed class Restored(NodeProviders nodes, string backup) : IProviders
    {
        public string[] ClientSettings => nodes.ClientSettings;

        public string[] SettingsOf(int silo) => nodes.SettingsOf(silo);

        public Task InitializeAsync() => nodes.CommandAsync("restore", "--init", backup);

        public ValueTask DisposeAsync() => nodes.DisposeAsync();
    }
}
