using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

public sealed class PaceTests
{
    [Fact]
    public async Task Large_values_count_as_more_registers_and_a_slow_page_gives_no_credit()
    {
        var (time, reports) = (new ManualClock(), new List<JobProgress>());
        var pace = new Pace(time, rate: 100, progress =>
        {
            reports.Add(progress);
            return Task.CompletedTask;
        });
        pace.Expect(1000);
        time.Advance(TimeSpan.FromSeconds(8));
        await pace.AddAsync(100, bytes: 0, default);

        var waiting = pace.AddAsync(100, bytes: 100 * 4096, default);
        time.Advance(TimeSpan.FromSeconds(1.9));
        await Task.WhenAny(waiting, Task.Delay(50));
        Assert.False(waiting.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(0.1));
        await waiting;

        Assert.Equal((new JobProgress(200, 1000, Rate: 20), 40), (reports[^1], reports[^1].SecondsLeft));
    }
}
