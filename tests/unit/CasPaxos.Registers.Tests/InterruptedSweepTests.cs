using CasPaxos.Registers.Acceptors;
using static CasPaxos.Registers.Tests.RegisterClientTests;

namespace CasPaxos.Registers.Tests;

/// <summary>On a slow disk a sweep takes hours, so it would never end if each outage made it begin again.</summary>
public sealed class InterruptedSweepTests
{
    private const int Deleted = 150, FirstPage = 100;

    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly Cluster _cluster = new(slots: 1);
    private readonly RegisterClient _client;

    public InterruptedSweepTests() => _client = _cluster.Client();

    [Fact]
    public async Task A_regular_sweep_goes_on_at_the_page_that_has_failed()
    {
        await InterruptAsync();

        var rest = await SweepAsync("", Day);
        var seen = _client.Sweeper.Backlog.Tombstones;
        var next = await SweepAsync("", Day);

        Assert.Equal((Deleted - FirstPage, Deleted, Deleted), (rest.TooYoung, seen, next.TooYoung));
    }

    [Theory]
    [InlineData("k/", 1)]
    [InlineData("", 2)]
    public async Task A_sweep_with_another_prefix_or_age_begins_at_the_first_key(string prefix, int days)
    {
        await InterruptAsync();

        Assert.Equal(Deleted, (await SweepAsync(prefix, days * Day)).TooYoung);
    }

    [Fact]
    public async Task A_page_that_keeps_failing_does_not_keep_sweeps_from_the_keys_before_it()
    {
        await InterruptAsync(failures: 7);

        Assert.Equal(Deleted, (await SweepAsync("", Day)).TooYoung);
    }

    [Fact]
    public async Task A_sweep_that_a_user_asks_for_covers_all_keys()
    {
        await InterruptAsync();

        Assert.Equal(Deleted, (await _client.EraseDeletedAsync("", Day)).TooYoung);
    }

    private Task<ErasureCounts> SweepAsync(string prefix, TimeSpan age) =>
        _client.Sweeper.EraseDeletedAsync(prefix, age, yieldFor: Day, isOwn: null, default);

    private async Task InterruptAsync(int failures = 1)
    {
        foreach (var key in Enumerable.Range(0, Deleted).Select(static number => new RegisterKey($"k/{number:000}")))
        {
            await _client.PutAsync(key, Bytes("v"));
            await _client.DeleteAsync(key);
        }

        _cluster.Acceptors[0].RefusesLaterPages = true;
        for (var failure = 0; failure < failures; failure++)
        {
            await Assert.ThrowsAsync<AcceptorUnavailableException>(() => SweepAsync("", Day));
        }

        _cluster.Acceptors[0].RefusesLaterPages = false;
    }
}
