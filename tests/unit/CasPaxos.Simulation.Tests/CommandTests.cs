using CasPaxos.Checker;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Tests;

public sealed class CommandTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public void A_replay_has_the_trace_of_its_seed_and_draws_it_into_one_file()
    {
        var (status, output) = Run("--seed", "11", "--trace", "--html", _file);

        Assert.Equal(0, status);
        Assert.Contains($"trace {ClientRun.Run(11).TraceHash:x16}", output, StringComparison.Ordinal);
        Assert.Contains("client 0 -> replica 0: ", output, StringComparison.Ordinal);
        Assert.Matches("(?s)No violation.+client 0 to replica 0", File.ReadAllText(_file));
        Assert.DoesNotMatch("src=|<link|<script|class=\"violation\"", File.ReadAllText(_file));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void A_mutant_that_is_caught_exits_with_0_and_its_replay_marks_the_violation()
    {
        var (caught, table) = Run("--mutant", "accept-quorum-one-short");
        var seed = table.Split('\n')[1].Split(' ', StringSplitOptions.RemoveEmptyEntries)[1];
        var (replayed, _) = Run("--mutant", "accept-quorum-one-short", "--seed", seed, "--html", _file);

        Assert.Equal((0, 1), (caught, replayed));
        Assert.Matches("(?s)Violation\\..+<pre.+<details open>.+id=\"violation\"", File.ReadAllText(_file));
    }

    [Fact]
    public void An_exported_history_is_read_and_judged_by_the_checker()
    {
        var (status, _) = Run("--first", $"{Duels.FirstSeed}", "--seeds", "3", "--export", _file);

        using var reader = new StreamReader(_file);
        var history = History.Read(reader);
        Assert.Equal((0, 450), (status, history.Count));
        Assert.IsType<CheckResult.Linearizable>(LinearizabilityChecker.Check(history));
    }

    [Fact]
    public void A_run_for_a_time_ends_by_itself()
    {
        var (status, output) = Run("--first", $"{Duels.FirstSeed}", "--minutes", $"{0.001}");

        Assert.Equal(0, status);
        Assert.Contains(" 0 violations", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--logs --minutes 1", "with --client")]
    [InlineData("--seed 1 --compare", "without --seed")]
    [InlineData("--html page", "with --seed")]
    [InlineData("--all --seeds 5", "no other option")]
    [InlineData("--changed HEAD", "with --mutants")]
    [InlineData("--seeds 0", "must be a number above 0")]
    [InlineData("--minutes soon", "must be a number above 0")]
    [InlineData("--mutant no-such-mutant", "There are: ")]
    public void A_wrong_call_says_what_to_do(string arguments, string advice)
    {
        var (status, output) = Run(arguments.Split(' '));

        Assert.Equal(1, status);
        Assert.Contains(advice, output, StringComparison.Ordinal);
    }

    private static (int Status, string Output) Run(params string[] arguments)
    {
        using var output = new StringWriter();
        var status = SimulationCommand.Create().Parse(arguments).Invoke(new() { Output = output, Error = output });
        return (status, output.ToString());
    }
}
