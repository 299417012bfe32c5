using System.Collections.Concurrent;
using CasPaxos.Orleans.Chaos.Application;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Schedules numbered jobs for the next seconds. Every acknowledged one must run.</summary>
internal sealed class JobWorkload(Silos silos, Timeline timeline) : Workload(silos, timeline, 2, 300)
{
    private static readonly int[] DelaySeconds = [0, 2, 4, 6, 8];

    private readonly ConcurrentDictionary<long, Sighting> _runs = [];

    public override string Observe(string text)
    {
        _runs.AddOrUpdate(Features.Parse(text), Sighting.After(null), static (_, seen) => Sighting.After(seen));
        return "";
    }

    public override async Task<string> CheckAsync()
    {
        var kept = Entries.Where(Timeline.Keeps).ToList();
        var missing = kept.Where(job => !Timeline.IsDone(job, _runs.GetValueOrDefault(job.Number)));
        await Silos.WaitAsync(() => Task.FromResult(missing.Count()));
        Complain("they have not run", Ledger.Name(Ledger.Lost, missing.Select(static job => job.Number)));
        return $"{Count()} ({_runs.Count(static job => job.Value.Times > 1):N0} ran again)";
    }

    protected override async Task<bool> SendAsync(int writer, long number) => await Silos.AskAsync(
        $"{number} {DateTimeOffset.UtcNow.AddSeconds(DelaySeconds[number % DelaySeconds.Length]):O}") is not null;
}
