using System.Text;
using CasPaxos.Logs;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>The commands for logs, on databases.</summary>
[Collection(PostgresFixture.Collection)]
public sealed class LogCommandTests(PostgresFixture postgres)
{
    [Fact]
    public async Task What_is_appended_is_read()
    {
        Skip.For(PostgresBinaries.SkipReason);

        var appended = await postgres.RunAsync("log", "append", "quick\tlog", "a\tb\r\n\nc", "--lines");

        Assert.Equal((0, "0"), (appended.ExitCode, appended.Line));
        Assert.Equal("0\ta\\tb\n1\t\n2\tc\n", (await postgres.RunAsync("log", "read", "quick\tlog")).Text);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Each_command_has_its_output_and_its_exit_codes()
    {
        Skip.For(PostgresBinaries.SkipReason);
        string[] once = ["log", "append", "cli/a", "one", "--at", "0", "--id", $"{Guid.NewGuid():N}"];
        using var follower =
            CliProcess.Start(["log", .. postgres.Direct, "follow", "cli/a", "--from", "0", "--count", "2", "--raw"]);

        Assert.Equal(3, (await postgres.RunAsync("log", "show", "cli/a")).ExitCode);
        Assert.Equal(("0", "0"), ((await postgres.RunAsync(once)).Line, (await postgres.RunAsync(once)).Line));
        Assert.Equal(2, (await postgres.RunAsync("log", "append", "cli/a", "two", "--at", "0")).ExitCode);
        await using var logs = LogsOf(postgres.Cluster);
        await (await logs.GetLog("cli/a").TakeOverAsync()).AppendAsync(new LogBatch("two"u8.ToArray()));
        Assert.Equal("onetwo", (await follower.EndAsync()).Text);
        Assert.Contains("exclusive writer", (await postgres.RunAsync("log", "append", "cli/a", "x")).Errors);
        Assert.Equal(2, (await postgres.RunAsync("log", "delete", "cli/a")).ExitCode);
        Assert.Equal(0, (await postgres.RunAsync("log", "trim", "cli/a", "--before", "1", "--force")).ExitCode);
        Assert.Equal(2, (await postgres.RunAsync("log", "read", "cli/a", "--from", "0")).ExitCode);
        Assert.Equal("2", (await postgres.RunAsync("log", "show", "cli/a", "--json")).Field("next"));
        Assert.Matches(@"\ncli/a +1 +2 +3 ", (await postgres.RunAsync("log", "list", "--prefix", "cli/")).Text);
        Assert.Equal(0, (await postgres.RunAsync("log", "delete", "cli/a", "--force")).ExitCode);
        Assert.Null(await logs.GetLog("cli/a").GetStateAsync());
    }

    [Fact]
    public async Task A_journal_without_a_snapshot_is_not_trimmed_even_by_force()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var logs = LogsOf(postgres.Cluster);
        var log = logs.GetLog("orleans/events/cli/account/ada");
        await log.AppendAsync(new LogBatch("one"u8.ToArray()));

        var result = await postgres.RunAsync("log", "trim", log.Name, "--before", "1", "--force");

        Assert.Equal((2, 0), (result.ExitCode, (await log.GetStateAsync())!.First));
        await log.DeleteAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_log_goes_on_after_a_backup_and_a_restore()
    {
        Skip.For(PostgresBinaries.SkipReason);
        using var folder = new TemporaryFolder("caspaxos-logs-");
        await using var source = await PostgresTestCluster.ShareAsync(slots: 1);
        await using var target = await PostgresTestCluster.ShareAsync(slots: 1);
        await using var before = LogsOf(source);
        await using var after = LogsOf(target);
        var state = await AppendAsync(before.GetLog("kept"), 0, 30);
        await before.GetLog("kept").SaveSnapshotAsync(state, 10, new byte[700_000], trim: true);

        var saved = await Cli.RunAsync(["backup", folder.PathOf("b"), "--direct", source.ConnectionStrings[0]]);
        var back = await Cli.RunAsync(["restore", folder.PathOf("b"), "--direct", target.ConnectionStrings[0]]);

        Assert.True((saved.ExitCode, back.ExitCode) == (0, 0), $"{saved}\n{back}");
        var parts = File.ReadLines(folder.PathOf("b")).Count(static line => line.Contains("\"part\":"));
        Assert.All([saved, back], run => Assert.Contains($"Parts of large values and logs: {parts}.", run.Text));
        var log = after.GetLog("kept");
        var restored = await AppendAsync(log, 30, 60);
        Assert.Equal((state.Id, 700_000), (restored.Id, (await log.ReadSnapshotAsync(restored))!.Data.Length));
        var numbers = await log.ReadAsync(10).Select(static one => (int)one.Data.Span[^1]).ToListAsync();
        Assert.Equal(Enumerable.Range(10, 50), numbers);
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    public void Lines_are_split_as_editors_save_them(string name)
    {
        var encoding = Encoding.GetEncoding(name);

        var lines = LogEntryCommands.SplitLines((byte[])[.. encoding.Preamble, .. encoding.GetBytes("ä\r\n\r\nb\r\n")]);

        Assert.Equal(["ä", "", "b"], lines.Select(static line => Encoding.UTF8.GetString(line.Span)));
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("1 to 8192 bytes", "show", "")]
    [InlineData("0 or more", "read", "a", "--from", "-1")]
    [InlineData("1 or more", "follow", "a", "--count", "0")]
    [InlineData("--before", "trim", "a")]
    [InlineData("--id needs --at", "append", "a", "v", "--id", "1")]
    public async Task A_mistake_is_named_before_a_connection_is_made(string words, params string[] arguments)
    {
        var result = await Cli.RunAsync(["log", .. arguments]);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(words, result.Errors);
    }

    private static LogClient LogsOf(PostgresTestCluster postgres) => new(
        new RegisterClient(postgres.Cluster.Configuration, postgres.Cluster.Acceptors, null, PatientOptions.Client));

    private static async Task<LogState> AppendAsync(Log log, int first, int next)
    {
        for (var i = first; i < next; i++)
        {
            var entry = new byte[i % 10 == 5 ? 300_000 : 5000];
            entry[^1] = (byte)i;
            Assert.True((await log.AppendAsync(new LogBatch(entry), i)).Applied);
        }

        return (await log.GetStateAsync())!;
    }
}
