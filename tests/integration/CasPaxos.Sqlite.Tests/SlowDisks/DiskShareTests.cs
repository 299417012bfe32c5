using CasPaxos.Registers.Background;
using CasPaxos.Sqlite.Reading;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>Periodic jobs take a tenth of a disk, and an overload shows.</summary>
public sealed class DiskShareTests
{
    private readonly ManualClock _time = new();

    [Theory]
    [InlineData(17)]
    [InlineData(17, 3, 85)]
    [InlineData(17, 3, 85, 900)]
    public void Jobs_on_several_silos_take_a_tenth_together_and_none_starves(params int[] milliseconds)
    {
        var (debt, total) = (new ScanDebt(_time), TimeSpan.FromHours(1));
        var pages = Array.ConvertAll(milliseconds, static one => TimeSpan.FromMilliseconds(one));
        var ends = new PriorityQueue<int, DateTimeOffset>(pages.Select((page, job) => (job, _time.Start + page)));
        var shares = new double[pages.Length];

        while (ends.TryDequeue(out var job, out var end) && end < _time.Start + total)
        {
            _time.SetUtcNow(end);
            debt.Add(pages[job]);
            shares[job] += pages[job] / total;
            ends.Enqueue(job, end + new BackgroundBudget(_time, () => debt.Left).FindDiskRest(pages[job]) + pages[job]);
        }

        Assert.InRange(shares.Sum(), 0.09, 0.102);
        Assert.InRange(shares.Min(), 0.019, 0.1);
    }

    [Fact]
    public void Many_long_waits_show_for_a_while_and_a_single_one_does_not()
    {
        var waits = new ReadWaits(_time);

        waits.Add(TimeSpan.FromSeconds(1));
        Assert.InRange(waits.Mean.TotalMilliseconds, 1, 10);
        Enumerable.Repeat(TimeSpan.FromMilliseconds(300), 200).ToList().ForEach(waits.Add);
        Assert.InRange(waits.Mean.TotalMilliseconds, 200, 300);
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(TimeSpan.Zero, waits.Mean);
    }

    [Fact]
    public async Task A_spool_works_only_in_its_turn_and_ends_when_its_scan_has_gone()
    {
        var turns = new SpoolTurns(idleMax: TimeSpan.Zero);
        Assert.Throws<OperationCanceledException>(() => turns.Wait(default));

        var turn = turns.GiveAsync(TimeSpan.FromHours(1));
        turns.Wait(default);

        Assert.False(turn.IsCompleted);
        turns.End();
        await turn;
    }

    [Fact]
    public async Task A_turn_is_spread_only_while_the_job_rests_between_its_pages()
    {
        var turns = new SpoolTurns(idleMax: TimeSpan.Zero);
        turns.End(); // So that no turn is awaited.
        var (brief, hour) = (TimeSpan.FromTicks(1), TimeSpan.FromHours(1));
        await turns.GiveAsync(brief, page: TimeSpan.Zero);

        await Task.Delay(20);
        await turns.GiveAsync(brief, page: hour);
        Assert.False(turns.IsSpread); // The gap was that of its own page.

        await Task.Delay(20);
        await turns.GiveAsync(hour, page: TimeSpan.Zero);
        Assert.True(turns.IsSpread);

        await turns.GiveAsync(hour);
        await turns.GiveAsync(brief, page: TimeSpan.Zero);
        await Task.Delay(20);
        await turns.GiveAsync(brief, page: TimeSpan.Zero);
        Assert.False(turns.IsSpread); // A scan that never rests keeps its turn beside one that does.
    }
}
