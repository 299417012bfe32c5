using CasPaxos.Changes;
using CasPaxos.Registers.Proposers;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>An operation that does not fit into the memory waits for its turn, but not forever.</summary>
public sealed class MemoryWaitTests
{
    /// <summary>Sixteen such values fill the share of the operations.</summary>
    private const int Large = (256 * 1024) - 1024;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(3);

    private readonly Cluster _cluster = new();
    private readonly ManualClock _time = new();
    private readonly RegisterClient _client;
    private readonly Action[] _releases;
    private int _registers;

    public MemoryWaitTests()
    {
        var options = new RegisterClientOptions { Memory = new(64 * 1024 * 1024), OverdueAfter = Second };
        _client = _cluster.Client(options, time: _time);
        _releases = Array.ConvertAll(_cluster.Acceptors, static acceptor => acceptor.Hold());
    }

    [Theory]
    [InlineData(Large, 100)]
    [InlineData(3000, 4000)]
    public async Task A_burst_of_a_provider_is_applied_however_large_it_is(int bytes, int count)
    {
        var puts = Put(count, bytes, Deadline.PatientArgument);

        Assert.DoesNotContain(puts, static put => put.IsCompleted);
        Assert.Null(_client.Statistics(Register(count - 1)));
        await AssertAppliedAsync(puts);
    }

    [Fact]
    public async Task Other_values_wait_until_they_fill_the_share_again_and_small_ones_pass_them()
    {
        var puts = Put(32, Large, Long);

        var refused = await Put(1, Large, Long)[0];
        var retry = RegisterClient.NewOperation(new Change.Put(new byte[Large])).Retry(default);
        var retried = await _client.ExecuteAsync(new("retried"), retry, Long);
        var small = Put(1, bytes: 100, Long);

        Assert.Contains(
            "may hold 4 MiB in a process with 64 MiB",
            Assert.IsType<Outcome.Unavailable>(refused).Reason,
            StringComparison.Ordinal);
        Assert.IsType<Outcome.Unknown>(retried); // Its first request may still be applied.
        Assert.NotNull(_client.Statistics(Register(33)));
        await AssertAppliedAsync([.. puts, .. small]);
    }

    [Fact]
    public async Task The_wait_ends_with_the_timeout_or_the_token_and_keeps_no_memory()
    {
        var puts = Put(16, Large, Long);
        using var stop = new CancellationTokenSource();
        var cancelled = _client.PutAsync(new("cancelled"), new byte[Large], stop.Token);
        var late = Put(1, Large, Second)[0];
        var behind = Put(1, Large, Long);
        Assert.False(late.IsCompleted);

        await stop.CancelAsync();
        _time.Advance(Second);

        Assert.IsType<Outcome.Unavailable>(
            (await Assert.ThrowsAsync<RegisterCanceledException>(() => cancelled)).Outcome);
        Assert.StartsWith(
            "Too much data at once", Assert.IsType<Outcome.Unavailable>(await late).Reason, StringComparison.Ordinal);
        await AssertAppliedAsync([.. puts, .. behind]);
        Array.ForEach(_cluster.Acceptors, static acceptor => acceptor.Hold());
        _ = Put(16, Large, Long);
        Assert.NotNull(_client.Statistics(Register(_registers - 1)));
    }

    [Fact]
    public async Task A_flood_of_activations_takes_no_memory_from_other_calls()
    {
        var reads = Enumerable.Range(0, 2500).Select(i => _client.ExecuteAsync(
            new($"grain {i}"), RegisterClient.NewOperation(new Change.Read()) with { IsActivation = true }, Long));

        Task<Outcome>[] calls = [.. reads, .. Put(1, bytes: 100, Long)];

        Assert.Null(_client.Statistics(new("grain 2499")));
        Assert.NotNull(_client.Statistics(Register(0)));
        await AssertAppliedAsync(calls);
    }

    [Fact]
    public async Task Without_a_quorum_the_whole_line_fails_after_five_seconds()
    {
        var puts = Put(100, Large, Deadline.PatientArgument);
        await Wait.UntilAsync(() => Array.TrueForAll(_cluster.Acceptors, static acceptor => acceptor.Calls > 0));

        _time.Advance(Deadline.SilenceMax);

        Assert.All(await Task.WhenAll(puts).WaitAsync(Long), static outcome => Assert.StartsWith(
            "No quorum answered within 5 s",
            Assert.IsType<Outcome.Unavailable>(outcome).Reason,
            StringComparison.Ordinal));
    }

    private static RegisterKey Register(int number) => new($"register {number}");

    private Task<Outcome>[] Put(int count, int bytes, TimeSpan timeout) =>
    [
        .. Enumerable.Range(0, count).Select(_ => _client.ExecuteAsync(
            Register(_registers++), RegisterClient.NewOperation(new Change.Put(new byte[bytes])), timeout)),
    ];

    private async Task AssertAppliedAsync(Task<Outcome>[] puts)
    {
        Array.ForEach(_releases, static release => release());
        Assert.All(await Task.WhenAll(puts).WaitAsync(Long), static outcome => Assert.IsType<Outcome.Applied>(outcome));
    }
}
