using CasPaxos.Orleans.Overviews;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Service;

/// <summary>
/// Turns the counters of the silos into the load of the last two minutes. Not safe for concurrent use.
/// </summary>
internal sealed class LoadHistory
{
    private const int SecondsMax = 120;
    private const int BusiestMax = 5;

    /// <summary>A key that a sample has less often may be there by chance.</summary>
    private const int SightingsMin = 3;

    /// <summary>An average over a longer time would hide too much.</summary>
    private const int GapSecondsMax = 10;

    private readonly Dictionary<string, (OperationCounts Counts, double Second)> _last = [];

    public IReadOnlyList<Sample> Samples { get; private set; } = [];

    public IReadOnlyList<BusyRegister> Busiest { get; private set; } = [];

    /// <summary>Takes the counters of the silos that have answered, by their addresses.</summary>
    public void Add(double second, Dictionary<string, OperationCounts> silos)
    {
        _last.Keys.Where(silo => second - _last[silo].Second > GapSecondsMax).ToList()
            .ForEach(old => _last.Remove(old));
        var steps = (
            from silo in silos
            where _last.ContainsKey(silo.Key)
            select (Now: silo.Value, Before: _last[silo.Key].Counts, Seconds: second - _last[silo.Key].Second))
                .ToList();
        silos.ToList().ForEach(silo => _last[silo.Key] = (silo.Value, second));
        var durations = Enumerable.Range(0, OperationCounter.Buckets)
            .Select(bucket => steps.Sum(step => step.Now.Durations[bucket] - step.Before.Durations[bucket])).ToArray();
        var (median, p99) = (Quantile(durations, 0.5), Quantile(durations, 0.99));
        Samples = steps.Count == 0 ? [] :
        [
            .. Samples.Where(sample => second - sample.Second < SecondsMax),
            new(second, Rate(0), Rate(1), Rate(2), Rate(3), Rate(4), median, p99),
        ];

        var total = (double)Math.Max(1, durations.Sum());
        var shares =
            from step in steps
            let weight = (step.Now.Durations.Sum() - step.Before.Durations.Sum()) / total / step.Now.Keys.Length
            from key in step.Now.Keys
            group weight by key into weights
            where weights.Count() >= SightingsMin && weights.Sum() > 0
            orderby weights.Sum() descending
            select new BusyRegister(weights.Key, weights.Sum());
        Busiest = [.. shares.Take(BusiestMax)];

        double Rate(int outcome) =>
            steps.Sum(step => (step.Now.Outcomes[outcome] - step.Before.Outcomes[outcome]) / step.Seconds);
    }

    private static double? Quantile(long[] buckets, double share)
    {
        var left = share * buckets.Sum();
        return left <= 0 ? null
            : OperationCounter.MillisecondsOf(Array.FindIndex(buckets, count => (left -= count) <= 0));
    }
}
