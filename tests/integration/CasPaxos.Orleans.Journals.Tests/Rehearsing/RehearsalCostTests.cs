using System.Diagnostics;
using CasPaxos.Orleans.Rehearsing;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Journals.Tests.Rehearsing;

public sealed class RehearsalCostTests(RehearsedCluster cluster, ITestOutputHelper output)
    : IClassFixture<RehearsedCluster>
{
    private const int States = 15_000;
    private const int Journals = 500;

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Timing")]
    public async Task A_rehearsal_of_many_pages_counts_all_and_takes_less_than_two_backups()
    {
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = 100 };
        await Parallel.ForAsync(0, States, parallel, async (key, _) =>
            await cluster.PutAsync($"basket/{key}", $$"""{"Telex":1,"Note":"{{new string('n', 500)}}"}"""));
        await Parallel.ForAsync(0, Journals, parallel, async (key, _) =>
            await cluster.AppendAsync($"purse/{key}", Enumerable.Repeat("""{"Number":1,"Tax":1}""", 100)));
        var clock = Stopwatch.StartNew();
        await cluster.BackUpAsync("large", BackupMode.OneMoment, Backup.RateDefault);
        var backup = clock.Elapsed;

        foreach (var source in new[] { null, cluster.PathOf("large") })
        {
            clock.Restart();
            var report = await cluster.Candidate.Services.RehearseCasPaxosAsync(new() { Backup = source });

            output.WriteLine($"The backup took {backup}, and the rehearsal of {report.Source} {clock.Elapsed}.");
            Timing.RequireBelow(clock.Elapsed, 2 * backup, "The rehearsal");
            Assert.Equal(States, report.Findings.Single(one => one.Name == "Basket.Telex").Count);
            Assert.Equal(Journals, report.Findings.Single(one => one.Name == "Counted.Tax").Count);
        }
    }
}
