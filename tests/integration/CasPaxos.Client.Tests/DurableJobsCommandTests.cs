using CasPaxos.Logs;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

[Collection(PostgresFixture.Collection)]
public sealed class DurableJobsCommandTests(PostgresFixture postgres)
{
    [Fact]
    public async Task The_shards_of_all_services_are_listed_and_only_those_given_up_are_resumed()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var cluster = postgres.Cluster.Cluster;
        await using var logs = new LogClient(
            new RegisterClient(cluster.Configuration, cluster.Acceptors, options: PatientOptions.Client));
        const string Owner = "DurableJobsOwner=x";
        Log[] made =
        [
            await MakeAsync("a%20b/Default/basket/ada"),
            await MakeAsync("a%20b/Default/jobs/shards/ill", Owner, "DurableJobsPoisoned=True", "Other=kept"),
            await MakeAsync("a%20b/Default/jobs/shards/well", Owner, "CasPaxosFailedJobs=3 former"),
            await MakeAsync("a%20b/Default0/jobs/shards/failed", Owner, "CasPaxosFailedJobs=2 x"),
            await MakeAsync("c/Default/jobs/shards/free"),
        ];

        var listed = await postgres.RunAsync("durable-jobs", "list");

        Assert.Matches(
            @"a b +Default +ill +poisoned +0 .*\n.* well +owned +0 .*\n.*Default0 +failed +owned +2 .*\nc .* waiting",
            listed.Text);
        Assert.Equal((0, 2), (await ResumeAsync("ill"), await ResumeAsync("well")));
        Assert.Equal((0, 3), (await ResumeAsync("failed"), await ResumeAsync("ada")));
        Assert.Equal(["Other"], (await made[1].GetStateAsync())!.Metadata.Keys);
        Assert.Equal(2, (await made[2].GetStateAsync())!.Metadata.Count);
        Assert.Equal(["DurableJobsOwner"], (await made[3].GetStateAsync())!.Metadata.Keys);
        await Task.WhenAll(made.Select(log => log.DeleteAsync()));

        async Task<Log> MakeAsync(string name, params string[] properties)
        {
            var log = logs.GetLog($"orleans/journals/{name}");
            await log.CreateAsync(properties.Select(one => one.Split('=')).ToDictionary(one => one[0], one => one[1]));
            return log;
        }
    }

    private async Task<int> ResumeAsync(string shard) =>
        (await postgres.RunAsync("durable-jobs", "resume", shard)).ExitCode;
}
