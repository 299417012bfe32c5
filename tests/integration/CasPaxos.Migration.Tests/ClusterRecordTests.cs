using System.Text.Json.Nodes;
using CasPaxos.Grpc;
using CasPaxos.Logs;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Jobs;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;
using CasPaxos.Testing;

namespace CasPaxos.Migration.Tests;

/// <summary>
/// The records of background jobs, as the application of a release has left them. A record that cannot be read counts
/// as absent, so that application would not notice a loss.
/// </summary>
public sealed class ClusterRecordTests
{
    /// <summary>The applications of earlier releases have no scheduled backup.</summary>
    public static TheoryData<string> Releases =>
        [.. Sample.ReleasesWith("application.tar.gz").Except(["ced4377", "93ccc91"])];

    [Fact]
    public Task The_records_of_the_last_release_are_read_whole() =>
        The_records_of_backups_expiry_and_self_healing_are_read_whole(Sample.Last);

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Releases))]
    public async Task The_records_of_backups_expiry_and_self_healing_are_read_whole(string release)
    {
        await using var scope = new TestScope();
        await Sample.ExtractAsync(release, "application.tar.gz", scope.PathOf());
        var node = $"http://127.0.0.1:{scope.NextPort()}";
        await using var silo = await SampleSilo.StartNodeAsync(release, node, scope.PathOf("node"));
        using var cluster = (await Eventually.ReachedAsync(() => TryOpenAsync(node), one => one is not null))!;
        var registers = new RegisterClient(
            cluster.Configuration, cluster.Acceptors, options: new() { Timeout = TimeSpan.FromSeconds(30) });

        var scheduled = await ReadWholeAsync<BackupRecord>(registers, "backup");
        var continuous = await ReadWholeAsync<ContinuousRecord>(registers, "continuous-backup");
        var expiry = await ReadWholeAsync<ExpiryRecords>(registers, "expiry");
        var healing = await ReadWholeAsync<HealingRecord>(registers, "healing");

        (await Client.Tests.Cli.RunAsync(["check", "backup", scope.PathOf("scheduled", scheduled.Good!.File)]))
            .Ends(0, "Its checksum is right");
        Assert.True(continuous.Renewals > 0);
        Assert.Equal("shop", Assert.Single(expiry.Storages).Settings.Service);
        Assert.True(healing.On);
        if (release is not "ee4d77a")
        {
            await HasRecordsForCommandsAsync(registers);
            await HasMarksOfLogsAsync(registers);
        }

        if (release is not ("ee4d77a" or "d069fe5"))
        {
            await using var logs = new LogClient(registers);
            var subscribers = await logs.GetLog("orleans/streams/turns/shop/events/subscribers").GetStateAsync();
            Assert.Contains("orders", Assert.Single(subscribers!.Metadata).Value);
        }
    }

    /// <summary>On a busy machine, a node that has just started may answer too late for the first session.</summary>
    private static async Task<GrpcCluster?> TryOpenAsync(string node)
    {
        try
        {
            return await GrpcCluster.OpenAsync(
                [new(node)], new PeerOptions { Security = new() { Secrets = () => [SampleSilo.Secret] } });
        }
        catch (GrpcClusterException failure) when (failure.Message.Contains("does not answer"))
        {
            return null;
        }
    }

    private static async Task HasRecordsForCommandsAsync(RegisterClient registers)
    {
        var keys = await ReadWholeAsync<DeclaredKeys>(registers, Exporter.GrainKeysRecord);
        var states = await ReadWholeAsync<DeclaredStates>(registers, "grain-states");
        var forgotten = await ReadWholeAsync<ForgottenNames>(registers, "forgotten");
        var undos = await ReadWholeAsync<UndoFiles>(registers, "undo-files");
        var questions = await ReadWholeAsync<TransactionQuestions>(registers, "transactions");
        var members = await new MembershipChanges(registers, new MembershipOptions()).ReadAsync(default);

        Assert.Equal(KeyForm.Integer, keys.KindOf("shop", GrainType.Create("purse")));
        Assert.True(keys.HadGuids("shop", GrainType.Create("vault")));
        Assert.EndsWith("/cart", Assert.Single(states.Types.Single(one => one.Type == "basket").States));
        Assert.Single(forgotten.Warn(
            [new("shop", GrainType.Create("account"), IdSpan.Create("eve"))], Assert.Single(forgotten.Ended).Value));
        Assert.Equal(2, undos.Files.Count);
        Assert.Equal(Assert.Single(questions.Kinds), Assert.Single(questions.Questions).Subject.Kind);
        Assert.Contains(RestoreState.ListImports(members), one => one is { Moment: not null, Request: not null });
    }

    private static async Task HasMarksOfLogsAsync(RegisterClient registers)
    {
        var applied = await ReadWholeAsync<AppliedKinds>(
            registers, SharedEffects.NameOf("shop", GrainType.Create("ledger")));
        await using var logs = new LogClient(registers);
        var marks = await logs.ListAsync("orleans/").Select(log => log.Metadata).ToListAsync();

        Assert.Contains(marks, one => one.GetValueOrDefault(EffectMarks.Key) == Assert.Single(applied.Marks));
        Assert.Contains(marks, one => one.GetValueOrDefault(StoredShard.FailedProperty) is ['1', ' ', ..]);
    }

    private static async Task<T> ReadWholeAsync<T>(RegisterClient registers, string name)
        where T : class
    {
        var (stored, _) = await new SystemRecord<JsonObject>(registers, name).ReadAsync(default);
        Assert.NotNull(stored);
        var record = Documents.Read<T>(Documents.Write(stored));
        AssertKept(stored, JsonNode.Parse(Documents.Write(record)));
        return record;
    }

    /// <summary>Today's record may have further members.</summary>
    private static void AssertKept(JsonNode? stored, JsonNode? today)
    {
        switch (stored)
        {
            case JsonObject members:
                Assert.All(members, member => AssertKept(member.Value, today?[member.Key]));
                break;
            case JsonArray items:
                Assert.Equal(items.Count, today?.AsArray().Count);
                Assert.All(items, (item, index) => AssertKept(item, today![index]));
                break;
            default:
                Assert.True(JsonNode.DeepEquals(stored, today), $"{stored?.GetPath()} was {stored}, and is {today}.");
                break;
        }
    }
}
