namespace CasPaxos.Bench;

/// <summary>How an event has affected one kind of work.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Calls">Its calls that have ended after the event began.</param>
/// <param name="Failed">Those that have failed.</param>
/// <param name="Most">The seconds until 95 % of the failed or slow calls had ended.</param>
/// <param name="Last">The seconds until all of them had.</param>
internal sealed record Disturbance(string Kind, int Calls, int Failed, double Most, double Last);

/// <summary>Evaluates the calls of a run, beside the final values of the tallies.</summary>
internal sealed class FailoverResult(ILookup<string, TimedCall> calls, int[] counts, double began, double ended)
{
    private const double SlowSeconds = 1;

    public double Evicted => calls[FailoverSilo.Evictions].Min(static call => call.End) - began;

    public long DeadLetters => calls[FailoverSilo.DeadLetters].Sum(static call => call.Key);

    /// <summary>Acknowledged writes that are not stored, and acknowledged events that have not arrived.</summary>
    public int Lost => Writes.Sum(one => Math.Max(0, one.Count(static call => call.Failure is null) - counts[one.Key]))
        + calls[TimedCall.Streams].Count(call => call.Failure is null && !Arrivals.Contains(call.Key));

    /// <summary>Writes that have run more often than they were called.</summary>
    public int Repeated => Writes.Sum(tally => Math.Max(0, counts[tally.Key] - tally.Count()));

    public IEnumerable<Disturbance> Disturbances =>
        from call in calls[TimedCall.Calls].Concat(Events).Concat(calls[TimedCall.ClientCalls]).Concat(Ticks)
            .Concat(calls[TimedCall.Transactions])
        where call.End > began
        group call by call.Kind into kind
        let ends = kind.Where(static call => call.Failure is not null || call.End - call.Start > SlowSeconds)
            .Select(call => call.End - began).Order().DefaultIfEmpty().ToList()
        let failed = kind.Count(static call => call.Failure is not null)
        select new Disturbance(kind.Key, kind.Count(), failed, ends[ends.Count * 95 / 100], ends[^1]);

    private IEnumerable<IGrouping<long, TimedCall>> Writes => calls[TimedCall.Calls]
        .Concat(calls[TimedCall.ClientCalls]).Where(call => call.Key < counts.Length).GroupBy(static call => call.Key);

    private ILookup<long, double> Arrivals =>
        field ??= calls[TimedCall.Arrivals].ToLookup(static call => call.Key, static call => call.End);

    /// <summary>An event lasts from its publication to its first arrival.</summary>
    private IEnumerable<TimedCall> Events => calls[TimedCall.Streams].Select(call => Arrivals.Contains(call.Key)
        ? call with { End = Arrivals[call.Key].Min() }
        : call with { Failure = call.Failure ?? "It has not arrived." });

    /// <summary>A tick lasts from the time at which it was due.</summary>
    private IEnumerable<TimedCall> Ticks =>
        from alarm in calls[TimedCall.Reminders].GroupBy(static call => call.Key, static call => call.End)
        let times = alarm.Append(ended).Order().ToList()
        from pair in times.Zip(times.Skip(1))
        select new TimedCall(TimedCall.Reminders, alarm.Key, pair.First + AlarmGrain.Period.TotalSeconds, pair.Second);
}
