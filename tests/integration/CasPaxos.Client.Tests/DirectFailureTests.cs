using System.Diagnostics;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>The messages and exit codes when databases fail.</summary>
[Collection(PostgresFixture.Collection)]
[Trait("Category", "Slow")]
public sealed class DirectFailureTests(PostgresFixture postgres)
{
    [Fact]
    public async Task With_one_database_down_everything_works_and_the_status_says_which()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await postgres.Cluster.Servers[1].KillAsync();
        try
        {
            var put = await postgres.RunAsync("put", "failing/one", "v");
            var status = await postgres.RunAsync("status");
            var databases = string.Join('|', postgres.Cluster.Servers.Select(one => one.ConnectionString()));
            var shown = await CliProcess.OnTerminalAsync("status", "--direct", databases);
            var details = await CliProcess.OnTerminalAsync("status", "--details", "--direct", databases);

            Assert.True(put.ExitCode == 0, put.ToString());
            Assert.Equal(0, status.ExitCode);
            Assert.Contains("Replica 1 does not serve", status.Text);
            Assert.Contains("No node may stop.", status.Text);
            Assert.Contains("Warning: Replica 1", status.Text);
            Assert.Contains("No replica may stop.", shown.Text);
            Assert.Matches("NEEDS ATTENTION: 2 of 3 replicas serve(?s:.*)Replica 1 does not serve", shown.Text);
            Assert.Contains("cluster replace --replica 1", shown.Text);
            Assert.DoesNotMatch("Warning: Replica 1|FLOOR|Slot", shown.Text);
            Assert.Matches(@"2 of 3 replicas serve(?s:.*)\nREPLICA  SERVES .*VERSION FLOOR", details.Text);
            Assert.Matches(@"2 of 3 replicas serve(?s:.*)\nREPLICA  SERVES .*VERSION FLOOR", status.Text);
        }
        finally
        {
            await postgres.Cluster.Servers[1].RestartAsync();
        }
    }

    [Theory]
    [InlineData("cluster show")]
    [InlineData("inspect worded")]
    [InlineData("verify --prefix worded")]
    [InlineData("check production")]
    public async Task A_terminal_and_a_pipe_get_the_words_of_the_manual(string command)
    {
        Skip.For(PostgresBinaries.SkipReason);
        var databases = string.Join('|', postgres.Cluster.Servers.Select(one => one.ConnectionString()));

        var piped = await postgres.RunAsync(command.Split(' '));
        var shown = await CliProcess.OnTerminalAsync(
            [.. command.Split(' '), "--allow-shared-server", "--direct", databases]);

        foreach (var text in (string[])[piped.Text, shown.Text])
        {
            Assert.Matches("[Rr]eplica|REPLICA", text);
            Assert.DoesNotMatch(@"(?i)(?<![-:])\b(slot|team)s?\b", text);
        }
    }

    [Fact]
    public async Task With_a_majority_down_nothing_is_changed_and_the_exit_code_is_4_and_with_all_down_6()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await postgres.Cluster.Servers[0].KillAsync();
        await postgres.Cluster.Servers[1].KillAsync();
        try
        {
            var put = await postgres.RunAsync("put", "failing/two", "v", "--json");
            var get = await postgres.RunAsync("get", "failing/two");
            var retry = await postgres.RunAsync(
                "put", "failing/two", "v", "--operation-id", $"{Guid.NewGuid()}", "--since", "absent", "--json");
            await postgres.Cluster.Servers[2].KillAsync();
            var none = await postgres.RunAsync("get", "failing/two");

            Assert.True(put.ExitCode == 4, put.ToString());
            Assert.Equal("unavailable", put.Field("outcome"));
            Assert.Contains("nothing was changed", put.Errors);
            Assert.Equal(4, get.ExitCode);
            Assert.True(retry.ExitCode == 5, retry.ToString()); // The first try may have been applied.
            Assert.Equal(6, none.ExitCode);
            Assert.Contains("Cannot connect to any database", none.Errors);
        }
        finally
        {
            await Task.WhenAll(postgres.Cluster.Servers.Where(server => !server.IsRunning)
                .Select(server => server.RestartAsync()));
        }
    }

    [Fact]
    public async Task An_unknown_outcome_comes_with_the_command_that_tells_the_truth()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await OnAllAsync(CutAtAccept);
        CliResult unknown;
        try
        {
            unknown = await postgres.RunAsync("put", "doomed", "boom it's", "--timeout", "10", "--json");
        }
        finally
        {
            await OnAllAsync("DROP FUNCTION doom() CASCADE");
        }

        Assert.True(unknown.ExitCode == 5, unknown.ToString());

        // The printed command has no passwords, so the user must insert them.
        var parts = unknown.Field("retry")!.Split("***");
        var passwords = postgres.Cluster.Servers.Select(server => server.Password);
        var retry = string.Concat(parts.Zip(passwords.Append(""), (part, password) => part + password));
        var told = await ShellAsync(retry);

        Assert.Equal("unknown", unknown.Field("outcome"));
        Assert.Contains(unknown.Field("operationId")!, unknown.Errors);
        Assert.Contains($"--since {unknown.Field("since")}", unknown.Errors);
        Assert.True(told.ExitCode == 0, told.ToString());
        Assert.Equal("boom it's", (await postgres.RunAsync("get", "doomed")).Text);
    }

    [Fact]
    public async Task A_bench_that_is_interrupted_reports_what_it_measured()
    {
        Skip.For(PostgresBinaries.SkipReason);
        using var process = CliProcess.Start(["bench", "--seconds", "60", "--registers", "4", .. postgres.Direct]);
        await process.SaidAsync("op/s");

        process.Interrupt();
        var result = await process.EndAsync();

        Assert.Equal(130, result.ExitCode);
        Assert.Contains("per second", result.Text);
    }

    [Fact]
    public async Task Some_databases_in_any_order_find_the_cluster_and_one_of_no_cluster_is_a_failure()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var strings = postgres.Cluster.ConnectionStrings;

        var swapped = await Cli.RunAsync(
            ["get", "k", "--direct", strings[1], "--direct", strings[0], "--direct", strings[2]]);
        var one = await Cli.RunAsync(["get", "k", "--direct", strings[1]]);
        var empty = await Cli.RunAsync(["get", "k", "--direct", $"{strings[0]};Database=template1"]);

        // 3: the register does not exist.
        Assert.Equal((3, 3, 6), (swapped.ExitCode, one.ExitCode, empty.ExitCode));
        Assert.Contains("No replica says which cluster", empty.Errors);
    }

    /// <summary>Ends the session during the accept. Nobody can tell whether the accept was committed.</summary>
    private const string CutAtAccept =
        """
        CREATE FUNCTION doom() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN
            PERFORM pg_terminate_backend(pg_backend_pid());
            PERFORM pg_sleep(1);
            RETURN NEW;
        END $$;
        CREATE TRIGGER doom BEFORE INSERT OR UPDATE ON caspaxos.register FOR EACH ROW
            WHEN (position('boom'::bytea in NEW.value) > 0) EXECUTE FUNCTION doom();
        """;

    private async Task OnAllAsync(string sql) =>
        await Task.WhenAll(postgres.Cluster.Servers.Select(server => server.ExecuteAsync(sql)));

    /// <summary>Runs the printed command in a shell, as a user does.</summary>
    private static async Task<CliResult> ShellAsync(string line)
    {
        var program = Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll");
        var shell = await Process.RunAndCaptureTextAsync(
            "sh", ["-c", $"caspaxos() {{ dotnet exec '{program}' \"$@\"; }}; {line}"]);
        return new CliResult(
            shell.ExitStatus.ExitCode, System.Text.Encoding.UTF8.GetBytes(shell.StandardOutput), shell.StandardError);
    }
}
