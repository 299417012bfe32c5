using CasPaxos.Client.Tests;
using CasPaxos.Testing;

namespace CasPaxos.Migration.Tests;

/// <summary>The change logs that a release has turned on stay on, keep their entries, and get today's writes.</summary>
[Collection(SampleServer.Name)]
public sealed class ChangeLogSampleTests(SampleServer samples)
{
    public static TheoryData<string> Releases =>
    [
        .. Sample.ReleasesWith("expected.txt")
            .Where(release => File.ReadAllText(Sample.PathOf(release, "formats.txt")).Contains("ClusterLogs ")),
    ];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task The_logs_in_PostgreSQL_go_on(string release)
    {
        var sample = await samples.LoadAsync(release, "postgres");

        await GoOnAsync(sample.Direct(Sample.Slots), (slot, key) =>
            sample.ExecuteAsync(slot, $"SELECT count(*) FROM caspaxos_log.change WHERE key = '{key}'"));
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task The_logs_in_MariaDB_go_on(string release)
    {
        var prefix = SharedServers.NewName();
        var databases = await SampleServer.LoadMariaDbAsync(release, prefix);
        var server = await SharedServers.MariaDbAsync();

        await GoOnAsync(
            ["--allow-shared-server", .. databases.SelectMany(database => new[] { "--direct", database })],
            (slot, key) => server.QueryAsync(
                $"SELECT COUNT(*) FROM caspaxos_change WHERE register_key = '{key}'", $"{prefix}{slot}"));
    }

    private static async Task GoOnAsync(string[] direct, Func<int, string, Task<object?>> countEntries)
    {
        var shown = await Cli.RunAsync(["cluster", "change-log", .. direct]);
        (await Cli.RunAsync(["put", "today", "yes", .. direct])).Ends(0);

        Assert.Matches("^(Replica . at .*: on\n){3}$", shown.Ends(0).Text);
        foreach (var key in (string[])["logged", "today"])
        {
            // A command ends when a quorum has its write.
            var counts = await Task.WhenAll(Sample.Slots.Select(slot => countEntries(slot, key)));
            Assert.InRange(counts.Count(count => count is > 0L), 2, 3);
        }

        var renewed = (await Cli.RunAsync(["cluster", "change-log", "on", .. direct])).Ends(0);
        Assert.Contains("is of release 0.8", shown.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("is of release 0.8", renewed.Errors, StringComparison.Ordinal);
    }
}
