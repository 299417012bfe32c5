using CasPaxos.Registers.Background;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>Background jobs share a fifth of the time.</summary>
public sealed class BackgroundBudgetTests
{
    private readonly ManualClock _time = new();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(10)]
    public void Any_number_of_jobs_take_a_fifth_of_the_time_and_none_starves(int jobs)
    {
        var (budget, random, turns) = (new BackgroundBudget(_time), new Random(jobs), new int[jobs]);
        var sizes = Array.ConvertAll(turns, _ => TimeSpan.FromMilliseconds(random.Next(5, 20)));
        var ends = new PriorityQueue<int, DateTimeOffset>(sizes.Select((size, job) => (job, _time.Start + size)));
        var (worked, total) = (TimeSpan.Zero, TimeSpan.FromMinutes(1));

        while (ends.TryDequeue(out var job, out var end) && end < _time.Start + total)
        {
            _time.SetUtcNow(end);
            (worked, turns[job]) = (worked + sizes[job], turns[job] + 1);
            ends.Enqueue(job, end + budget.Charge(sizes[job]) + sizes[job]);
        }

        Assert.InRange(worked / total, 0.19, 0.21);
        Assert.InRange(turns.Max() - turns.Min(), 0, 1);
    }

    [Fact]
    public void A_long_replacement_gets_larger_pages()
    {
        var users = UsersFirst.ForWriter(new BackgroundBudget(_time), patience: TimeSpan.MaxValue);

        Assert.Equal(100, users.LimitUrgent(4000));
        _time.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal((1000, 40, 100), (users.LimitUrgent(4000), users.LimitUrgent(40), users.Limit(4000)));
    }

    [Fact]
    public void A_hung_batch_costs_one_second_and_an_idle_hour_gives_no_credit()
    {
        var budget = new BackgroundBudget(_time);

        var hung = budget.Charge(TimeSpan.FromMinutes(5));
        _time.Advance(TimeSpan.FromHours(1));

        Assert.Equal((1000, 40), (hung.TotalMilliseconds, budget.Charge(TimeSpan.FromMilliseconds(10)).Milliseconds));
    }
}
