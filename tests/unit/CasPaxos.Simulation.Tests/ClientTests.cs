using System.Diagnostics;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Tests;

/// <summary>Seeds that have found faults of admission.</summary>
public sealed class ClientTests
{
    [Theory]
    [InlineData(26, 10)]
    [InlineData(86, 6)]
    [InlineData(526, 6)]
    public void An_overload_sheds_no_write_of_an_active_grain_with_a_short_timeout(long seed, double timeout) =>
        Assert.Null(JudgeOverload(seed, mix => mix with { Timeout = timeout }));

    [Fact]
    [Trait("Category", "Slow")]
    public void An_overload_sheds_no_write_of_an_active_grain_if_attempts_take_seconds() => Assert.All(
        Enumerable.Range(0, 8),
        static next => Assert.Null(ClientRun.Run(ClientRun.FirstSlowAttempts + next).Violation));

    [Fact]
    public void Late_answers_and_lost_connections_fail_no_write_of_a_grain() => Assert.All(
        Enumerable.Range(0, 4),
        static next => Assert.Null(ClientRun.Run(ClientRun.FirstLateAnswers + next).Violation));

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void An_overload_keeps_its_goodput_if_every_call_activates_two_grains(int writes)
    {
        var seed = Enumerable.Range(0, 200).Select(static round => 4626 + (20 * round)).First(
            seed => ClientRun.MixOf(seed) is { TwoGrainShare: 1 } mix && mix.Writes == writes);

        Assert.Null(JudgeOverload(seed, static mix => mix));
    }

    [Theory]
    [InlineData(126)]
    [InlineData(206)]
    public void An_overload_that_fills_the_memory_for_activations_ends_in_time(long seed) =>
        Assert.Null(JudgeOverload(seed, static mix => mix with { MemoryBytes = 4 << 20 }));

    [Theory]
    [InlineData(148_346)]
    [InlineData(153_286)]
    public void An_overload_keeps_its_goodput_with_a_short_timeout_and_two_grains(long seed) =>
        Assert.Null(ClientRun.Run(seed).Violation);

    [Theory]
    [InlineData(404_706)] // The writes of active grains take half of the capacity.
    [InlineData(415_346)] // The heap is small.
    [InlineData(700_186)] // Writes take the turns between the two activations of a call.
    public void An_overload_with_two_grains_in_a_call_keeps_its_goodput_and_ends_in_time(long seed) =>
        Assert.Null(ClientRun.Run(seed).Violation);

    [Theory]
    [InlineData(120_349)] // Four busy writers.
    [InlineData(121_790)] // Eighty of them.
    [InlineData(158_367)] // A burst during a slow spell.
    [InlineData(103_209)] // The next four have busy writers and a slow spell.
    [InlineData(136_669)]
    [InlineData(413_710)]
    [InlineData(415_530)]
    public void A_backlog_that_the_order_of_arrival_answers_in_time_fails_no_call(long seed) =>
        Assert.Null(ClientRun.Run(seed).Violation);

    /// <summary>Hashes of strings, and so the order of dictionaries, differ between processes.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Seeds_have_the_same_traces_in_another_process()
    {
        var start = new ProcessStartInfo("dotnet", [typeof(ClientRun).Assembly.Location, "--seeds", "30"])
        {
            RedirectStandardOutput = true,
        };
        using var other = Process.Start(start)!;

        var hash = Enumerable.Range(1, 30).SelectMany(static seed => ClientRun.WithClusters(seed))
            .Aggregate(0UL, static (all, seed) => all ^ ClientRun.Run(seed).TraceHash);

        Assert.Contains($"trace {hash:x16}", await other.StandardOutput.ReadToEndAsync(), StringComparison.Ordinal);
    }

    /// <summary>Runs a variant of a seed's overload, and returns its violation.</summary>
    private static string? JudgeOverload(long seed, Func<Mix, Mix> vary)
    {
        var world = new ClientWorld(seed);
        var mix = vary(ClientRun.MixOf(seed)! with { Timeout = null, MemoryBytes = 8L << 30 });
        Assert.Equal(WorkloadKind.Overload, mix.Kind);
        new LoadJudge(world, mix, ClientRun.Serve(world, mix, isControl: false))
            .Judge(new(() => ClientRun.Serve(new ClientWorld(seed), mix, isControl: true)));
        return world.Violation;
    }
}
