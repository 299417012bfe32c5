using CasPaxos.Orleans.Service;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Tests;

/// <summary>The figures of the console's charts.</summary>
public sealed class LoadHistoryTests
{
    private readonly OperationCounter _counter = new(TimeProvider.System);
    private readonly LoadHistory _history = new();

    [Fact]
    public void A_sample_has_only_the_operations_since_the_last_one_and_none_from_the_past_of_a_new_silo()
    {
        Count(5000, new Outcome.Unavailable(""), milliseconds: 5000);
        _history.Add(10, new() { ["a"] = _counter.Read() });
        Count(980, new Outcome.Applied(default, default), milliseconds: 2);
        Count(20, new Outcome.Unknown(default, default, ""), milliseconds: 100);

        _history.Add(12, new() { ["a"] = _counter.Read(), ["new"] = _counter.Read() });

        var sample = _history.Samples.Single();
        Assert.Equal((490, 10, 0), (sample.Applied, sample.Unknown, sample.Unavailable));
        Assert.Equal(2, sample.Median!.Value, tolerance: 0.2);
        Assert.Equal(100, sample.P99!.Value, tolerance: 10);
    }

    [Fact]
    public void The_history_is_limited_and_begins_again_after_nobody_has_looked()
    {
        Enumerable.Range(0, 500).ToList().ForEach(second => _history.Add(second, new() { ["a"] = _counter.Read() }));
        Assert.Equal((120, null), (_history.Samples.Count, _history.Samples[0].Median));

        _history.Add(530, new() { ["a"] = _counter.Read() });

        Assert.Empty(_history.Samples);
    }

    private void Count(int times, Outcome outcome, int milliseconds) => Enumerable.Range(0, times).ToList()
        .ForEach(_ => _counter.Add(new("key"), outcome, TimeSpan.FromMilliseconds(milliseconds)));
}
