using System.Globalization;
using CasPaxos.Simulation.Clients;
using CasPaxos.Simulation.Clusters;
using CasPaxos.Simulation.Growing;

namespace CasPaxos.Simulation.Tests;

/// <summary>
/// A simulation that did nothing would have no violation either. So the first seeds of each must show its work. The
/// simulator's option <c>--all</c> runs the later ones.
/// </summary>
public sealed class WorkloadTests
{
    [Theory]
    [InlineData("Stores", "returns from")]
    [InlineData("Members", "adopts epoch 3")]
    [InlineData("Marks", "is unfit")]
    [InlineData("Storage", "is replaced by the standby")]
    [InlineData("Backups", "The file shows one moment", "A restore into a new cluster")]
    [InlineData("CatchUp", " installs ", "is whole as of")]
    [InlineData("Erasure", "is Erased")]
    [InlineData("Jobs", "adopts epoch 3")]
    [InlineData("Shards", "begins: a cleaning")]
    [InlineData("Races", "has read a whole cut")]
    [InlineData("Changes", "gets the position")]
    [InlineData("Loads", "has loaded")]
    [InlineData("Rollback", "know of later changes")]
    [InlineData("Rejoins", "Reconcile", "Finish", "former primary: Accept")]
    [InlineData("Standbys", "Stand in", "adopts epoch 3", "An operator returns")]
    public void The_first_seeds_of_a_cluster_do_its_work(string workload, params string[] work) =>
        RequireWork(ClusterRun.FirstSeedOf(workload), work);

    [Fact]
    public void The_first_seeds_of_the_continuous_backup_write_and_delete_increments() =>
        RequireWork(ChainWriters.FirstSeed, "-after-", " is deleted.");

    [Theory]
    [InlineData("--client", Duels.FirstSeed)]
    [InlineData("--coordination", 1)]
    [InlineData("--logs", 1)]
    [InlineData("--parts", 1)]
    [InlineData("--streams", 1)]
    [InlineData("--healing", 1)]
    [InlineData("--evictions", 1)]
    [InlineData("--damage", 1)]
    public void The_first_seeds_of_a_feature_do_all_that_it_counts_and_a_seed_repeats_its_run(string option, long first)
    {
        var feature = Feature.All.Single(one => one.Option == option);
        var run = SeedLoop.EntryOf(feature.Simulation);
        var missing = Enumerable.Range(1, feature.Counted.Length).ToList();

        for (var seed = first; seed < first + 50 && missing.Count > 0; seed++)
        {
            var result = run(seed);
            Assert.Null(result[0]);
            Assert.Equal(result, run(seed));
            missing.RemoveAll(count => Convert.ToInt64(result[count], CultureInfo.InvariantCulture) > 0);
        }

        Assert.Empty(missing);
    }

    [Fact]
    public void A_large_cluster_comes_to_rest_with_equal_shares_and_moves_little()
    {
        var run = new GrowthRun(seed: 1);

        Assert.Null(run.FindViolation());
        Assert.InRange(run.Members, 100, 300);
        Assert.InRange(run.Judge.Moved, 4000, 1.2 * run.Judge.Minimum);
    }

    [Fact]
    public void A_failed_assertion_is_a_violation_although_nobody_throws()
    {
        var world = new ClientWorld(seed: 1);

        world.Play(() => Task.FromResult(Invariant.Holds(world.Seed == 2, "one is two")));

        Assert.Contains("one is two", world.Violation, StringComparison.Ordinal);
    }

    /// <summary>Another program computed these from the published definitions of splitmix64 and xoshiro256**.</summary>
    [Fact]
    public void The_random_numbers_of_a_seed_are_the_same_on_every_machine()
    {
        var random = new SimulationRandom(1);

        var bits = $"{random.NextBits():x16} {random.NextBits():x16} {random.NextGuid():N}";

        Assert.Equal("422ea740d0977210 e062b061b42e2928 b7410893c51f075abdc23cedf84e3301", bits);
    }

    private static void RequireWork(long first, params string[] work)
    {
        var missing = work.ToList();
        for (var seed = first; seed < first + 10 && missing.Count > 0; seed++)
        {
            var (violation, _, lines) = ClientRun.Draw(seed);
            Assert.Null(violation);
            missing.RemoveAll(text => Array.Exists(lines, line => line.Text.Contains(text, StringComparison.Ordinal)));
        }

        Assert.Empty(missing);
    }
}
