using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>The commands for locks, elections and watches.</summary>
[Collection(PostgresFixture.Collection)]
public sealed class CoordinationTests(PostgresFixture postgres, SiloFixture fixture) : IClassFixture<SiloFixture>
{
    [Fact]
    public async Task A_command_gets_the_token_and_the_signals_and_gives_its_exit_code()
    {
        const string Script = "trap 'exit 42' INT; echo $CASPAXOS_FENCING_TOKEN; sleep 999 & echo up >&2; wait";
        using var holder = Start("lock", "cli/a", "--duration", "600", "--", "sh", "-c", Script);
        await holder.SaidAsync("up");

        Assert.Equal(2, (await fixture.Silo.RunAsync("lock", "cli/a", "--wait", "0", "--", "true")).ExitCode);
        Assert.Contains("Holder since", (await postgres.RunAsync("inspect", "coordination/locks/cli/a")).Text);
        Assert.Contains("10 min", (await postgres.RunAsync("session", "list")).Text);
        holder.Interrupt();

        var result = await holder.EndAsync().WaitAsync(TimeSpan.FromMinutes(3)); // Also waits for its child.
        Assert.Equal(42, result.ExitCode);
        Assert.Equal(0, (await fixture.Silo.RunAsync("put", "cli/fenced", "a", "--fence", result.Line)).ExitCode);
        Assert.Contains("is fenced", (await postgres.RunAsync("put", "cli/fenced", "b")).Errors);
        Assert.Equal(0, (await postgres.RunAsync("fence", "cli/fenced", "--fence", result.Line, "--remove")).ExitCode);
        Assert.Equal(0, (await postgres.RunAsync("put", "cli/fenced", "b\n")).ExitCode);
        Assert.Matches(
            @"^put\tcli/fenced\t\S+\tb\\n\nsynced\n$",
            (await fixture.Silo.RunAsync("watch", "--prefix", "cli/fen", "--count", "2")).Text);
        Assert.Equal(127, (await fixture.Silo.RunAsync("lock", "cli/a", "--wait", "0", "--", "/none")).ExitCode);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_lost_lock_ends_the_command_and_its_children_even_if_they_ignore_SIGTERM()
    {
        using var holder = Start("lock", "cli/b", "--", "sh", "-c", "(trap '' TERM; echo up >&2; sleep 999) & wait");
        await holder.SaidAsync("up");

        await postgres.RunAsync("unlock", "cli/b");

        // The output ends only when all children have ended.
        Assert.Equal(10, (await holder.EndAsync().WaitAsync(TimeSpan.FromMinutes(3))).ExitCode);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_leader_is_observed_with_its_term_and_resigns_with_Ctrl_C()
    {
        using var leader = Start("elect", "cli/c", "ada", "--duration", "600");
        var seen = await Eventually.ReachedAsync(
            () => postgres.RunAsync("elect", "cli/c", "--count", "1"), result => result.Line != "none");

        leader.Interrupt();

        Assert.Equal(seen.Line.Replace("\tada", "@cli/c"), (await leader.EndAsync()).Line);
        Assert.Equal("none", (await postgres.RunAsync("elect", "cli/c", "--count", "1")).Line);
    }

    [Theory]
    [InlineData("watch", "either a KEY")]
    [InlineData("watch a --after 1", "not a position")]
    [InlineData("lock a --wiat 0 -- true", "no option --wiat")]
    [InlineData("lock a --duration 0 -- true", "from 1 to")]
    [InlineData("put a b --fence 1", "not a fencing token")]
    public async Task A_mistake_is_found_before_connecting(string line, string message)
    {
        var result = await Cli.RunAsync(line.Split(' '));

        Assert.True(result.ExitCode == 1 && result.Errors.Contains(message), $"{result}");
    }

    private CliProcess Start(params string[] arguments)
    {
        Skip.For(PostgresBinaries.SkipReason);
        return CliProcess.Start(["--gateway", fixture.Silo.Gateway, .. arguments]);
    }
}
