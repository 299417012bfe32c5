using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Queries;

/// <summary>The metrics of views and projections, with the tags kind and name. Only their writer has them.</summary>
internal static class QueryTelemetry
{
    private static readonly Meter Meter = new(Telemetry.Name);
    private static readonly ConcurrentDictionary<QueryJob, bool> Jobs = [];

    static QueryTelemetry()
    {
        Meter.CreateObservableGauge(
            "caspaxos.query.lag",
            static () => Measure(static (_, lag) => lag.TotalSeconds),
            "s",
            "A view or a projection has all writes that are older than this.");
        Meter.CreateObservableGauge(
            "caspaxos.query.failed_keys",
            static () => Measure(static (job, _) => job.FailedKeys),
            "{key}",
            "States and event logs that a view or a projection cannot map.");
    }

    public static void Add(QueryJob job) => Jobs[job] = true;

    public static void Remove(QueryJob job) => Jobs.TryRemove(job, out _);

    private static IEnumerable<Measurement<double>> Measure(Func<QueryJob, TimeSpan, double> figure) =>
        from job in Jobs.Keys
        let lag = job.Lag
        where lag is not null
        select new Measurement<double>(
            figure(job, lag.Value), new("kind", job.Definition.Kind), new("name", job.Definition.Name));
}
