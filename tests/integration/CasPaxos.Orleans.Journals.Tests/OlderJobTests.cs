using CasPaxos.Logs.Tests.Logs;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Journals.Tests;

/// <summary>The shards of release 0.3 name no cluster, and a version of a membership that may never come.</summary>
public sealed class OlderJobTests
{
    private const string Shard = "20200101T0000000000000Z-a839822fb15a4e7aa5827019fadeeb30";

    private const string Records =
        "json\0" + """[0,["set","jobs",8]]""" + "\n" +
        """[8,["set",{"Kind":1,"Schedule":{"Job":{"Id":"c3385c47-6a83-4f4f-9d3c-806f4e126fa3","Name":"pending",""" +
        "\"DueTime\":\"2020-01-01T00:30:00+00:00\",\"TargetGrainId\":\"errand/errands\"," +
        $"\"ShardId\":\"{Shard}\",\"Metadata\":null,\"TraceParent\":null,\"TraceState\":null," +
        "\"ExecutionGeneration\":0}},\"Remove\":null,\"Retry\":null,\"Snapshot\":null}]]\n";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_pending_job_of_release_0_3_runs_under_a_new_cluster_id(bool wasKilled)
    {
        var registers = new MemoryLogs().Registers;
        var log = new LogClient(registers).GetLog($"orleans/journals/s/Default/jobs/shards/{Shard}");
        var metadata = new Dictionary<string, string>
        {
            ["$format"] = "json",
            ["DurableJobsClosed"] = $"{!wasKilled}",
            ["DurableJobsMinDueTime"] = "2020-01-01T00:00:00.0000000+00:00",
            ["DurableJobsMaxDueTime"] = "2020-01-01T01:00:00.0000000+00:00",
            ["DurableJobsMembershipVersion"] = "1000",
        };
        if (wasKilled)
        {
            (metadata["DurableJobsOwner"], metadata["DurableJobsAdoptedCount"]) = ("127.0.0.1:11111@157372907", "0");
        }

        await log.CreateAsync(metadata);
        await (await log.TakeOverAsync()).AppendAsync(MemoryLogs.Batch(Records));

        await using var silo = await new JobSilo(registers, "new") { Done = [] }.StartAsync();

        await Eventually.HoldsAsync(async () => await log.GetStateAsync() is null);
        Assert.Equal(["pending"], silo.Done!);
    }
}
