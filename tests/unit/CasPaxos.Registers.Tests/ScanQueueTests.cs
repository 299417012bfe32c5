using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>Listings wait for their turn, unless those before them find no quorum.</summary>
public sealed class ScanQueueTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly ManualClock _time = new();
    private readonly TaskCompletionSource _allWait = new();
    private int _scans;

    [Fact]
    public async Task A_thousand_scans_succeed_although_the_last_ones_wait_far_longer_than_a_scan_may_take()
    {
        await Task.WhenAll(Start(1000, _ => false));

        Assert.Equal(1000, _scans);
    }

    [Fact]
    public async Task Without_a_quorum_scans_that_have_waited_long_fail_with_those_before_them()
    {
        var scans = Start(1000, _ => true);

        foreach (var scan in scans)
        {
            Assert.Equal("no quorum", (await Assert.ThrowsAsync<AcceptorUnavailableException>(() => scan)).Message);
        }

        Assert.Equal(3, _scans);
    }

    [Fact]
    public async Task One_failed_scan_does_not_fail_those_behind_it()
    {
        var scans = Start(1000, scan => scan == 500);

        await Assert.ThrowsAsync<AcceptorUnavailableException>(() => Task.WhenAll(scans));

        Assert.Equal(1, scans.Count(scan => scan.IsFaulted));
    }

    /// <summary>Each scan takes half of the patience.</summary>
    private List<Task<FoundPage>> Start(int count, Func<int, bool> fails)
    {
        var queue = new ScanQueue(scansMax: 1, _time);
        var scans = Enumerable.Range(0, count).Select(_ => queue.RunAsync(ScanAsync, Patience, default)).ToList();
        _allWait.SetResult();
        return scans;

        async Task<FoundPage> ScanAsync()
        {
            await _allWait.Task;
            _scans++;
            _time.Advance(Patience / 2);
            return fails(_scans) ? throw new AcceptorUnavailableException("no quorum", false) : null!;
        }
    }
}
