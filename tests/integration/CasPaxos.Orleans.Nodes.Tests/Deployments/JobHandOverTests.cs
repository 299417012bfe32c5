#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using CasPaxos.Testing;
using Orleans.Journaling;

namespace CasPaxos.Orleans.Nodes.Tests.Deployments;

/// <summary>Pending jobs stay with their cluster while it runs, and then go to another one of the service.</summary>
public sealed class JobHandOverTests(SharedNode node) : IClassFixture<SharedNode>
{
    /// <summary>The argument of <see cref="SiloProgram"/> for <see cref="RunBlueAsync"/>.</summary>
    internal const string Argument = "blue";

    private readonly string _service = $"service-{Guid.NewGuid():N}";

    [Fact]
    public async Task A_second_cluster_gets_the_jobs_only_when_the_first_has_stopped()
    {
        await using var blue = await node.StartAsync(_service, "blue");
        var job = await blue.Grain<IChoreGrain>().ScheduleAsync("green");
        Assert.Single(await ListShardsAsync(blue));

        await using var green = await node.StartAsync(_service, "green");

        Assert.Empty(await ListShardsAsync(green));
        Assert.False(await green.Grain<IChoreGrain>().CancelAsync(job));
        await blue.Grain<IChoreGrain>().ScheduleAsync("blue"); // This would fail if the shard had another writer.
        await blue.RunsAsync("blue");
        Assert.False(green.HasRun("green"));

        await blue.DisposeAsync();

        await green.RunsAsync("green");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_jobs_of_a_cluster_that_was_killed_run_in_the_other()
    {
        var log = Path.GetTempFileName();
        await using var blue = new LoggedProcess(
            log,
            ["dotnet", "exec", typeof(SiloProgram).Assembly.Location, Argument, node.Address, _service],
            new Dictionary<string, string>());
        blue.Start();
        await Eventually.ReachedAsync(() => Task.FromResult(blue.ReadLog()), text => text.Contains(SiloProgram.Ready));
        await using var green = await node.StartAsync(_service, "green");
        await Task.Delay(TimeSpan.FromSeconds(26)); // Longer than the silence after which a cluster counts as ended.
        Assert.False(green.HasRun("green"));

        await blue.KillAsync();

        await green.RunsAsync("green");
        File.Delete(log);
    }

    /// <summary>A silo with a pending job, which runs until it is killed.</summary>
    internal static async Task RunBlueAsync(string node, string serviceId)
    {
        var blue = await SharedNode.StartAsync(node, serviceId, "blue");
        await blue.Grain<IChoreGrain>().ScheduleAsync("green");
        Assert.Single(await ListShardsAsync(blue));
        Console.WriteLine(SiloProgram.Ready);
        await Task.Delay(Timeout.Infinite);
    }

    private static ValueTask<List<JournalId>> ListShardsAsync(Deployment silo) => silo.Get<IJournalStorageCatalog>()
        .ListAsync(new() { Prefix = new("jobs/"), IncludeMetadata = true }).Select(entry => entry.Id).ToListAsync();
}
