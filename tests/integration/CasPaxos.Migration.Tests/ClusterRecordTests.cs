using System.Text.Json.Nodes;
using CasPaxos.Grpc;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.Direct.Expiry;
using CasPaxos.Registers;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Maintenance;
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

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task The_records_of_backups_expiry_and_self_healing_are_read_whole(string release)
    {
        using var folder = await Sample.ExtractAsync(release, "application.tar.gz");
        var node = $"http://127.0.0.1:{FreePorts.Next()}";
        await using var silo = await SampleSilo.StartNodeAsync(release, node, folder.PathOf("node"));
        using var cluster = await GrpcCluster.OpenAsync(
            [new(node)], new PeerOptions { Security = new() { Secrets = () => [SampleSilo.Secret] } });
        var registers = new RegisterClient(
            cluster.Configuration, cluster.Acceptors, options: new() { Timeout = TimeSpan.FromSeconds(30) });

        var scheduled = await ReadWholeAsync<BackupRecord>(registers, "backup");
        var continuous = await ReadWholeAsync<ContinuousRecord>(registers, "continuous-backup");
        var expiry = await ReadWholeAsync<ExpiryRecords>(registers, "expiry");
        var healing = await ReadWholeAsync<HealingRecord>(registers, "healing");

        (await Client.Tests.CliProcess.RunAsync(["check", "backup", folder.PathOf("scheduled", scheduled.Good!.File)]))
            .Ends(0, "Its checksum is right");
        Assert.True(continuous.Renewals > 0);
        Assert.Equal("shop", Assert.Single(expiry.Storages).Settings.Service);
        Assert.True(healing.On);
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
