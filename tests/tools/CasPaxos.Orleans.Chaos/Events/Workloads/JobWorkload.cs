using System.Collections.Concurrent;
using CasPaxos.Orleans.Chaos.Application;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// Schedules numbered jobs for the next seconds. Every acknowledged one must run. With Orleans' defaults, it may
/// instead be given up, if a silo's health check says so, and must then run after the operator has resumed its shard.
/// </summary>
internal sealed class JobWorkload(Silos silos, Timeline timeline) : Workload(silos, timeline, 2, 300)
{
    private static readonly int[] DelaySeconds = [0, 2, 4, 6, 8];

    private readonly ConcurrentDictionary<long, Sighting> _runs = [];
    private volatile bool _isHolding;
    private int _holds;
    private int _resumed;

    /// <summary>Resumes the shards that have given jobs up, and returns their number.</summary>
    public Func<Task<int>> ResumeAsync { get; set; } = static () => Task.FromResult(0);

    public override string Observe(string text)
    {
        if (_isHolding)
        {
            Interlocked.Increment(ref _holds);
            return Reporter.Linger;
        }

        _runs.AddOrUpdate(Features.Parse(text), Sighting.After(null), static (_, seen) => Sighting.After(seen));
        return "";
    }

    /// <summary>Lets no job end, and crashes all silos more often than Orleans adopts a shard by default.</summary>
    public async Task PoisonAsync(Func<Task> crashAsync)
    {
        _isHolding = true;
        for (var crashes = 0; crashes < 4; crashes++)
        {
            var before = _holds;
            await Silos.WaitAsync(() => Task.FromResult(_holds > before ? 0 : 1));
            await crashAsync();
        }

        _isHolding = false;
    }

    public override async Task<string> CheckAsync()
    {
        var kept = Entries.Where(Timeline.Keeps).ToList();
        var missing = kept.Where(job => !Timeline.IsDone(job, _runs.GetValueOrDefault(job.Number)));
        await Silos.WaitAsync(async () =>
        {
            if (Defaults.AreKept && missing.Any() && await Silos.AskAsync("health") is { } health
                && health.Contains("caspaxos durable-jobs list", StringComparison.Ordinal))
            {
                _resumed += await ResumeAsync();
            }

            return missing.Count();
        });
        Complain("they have not run", Ledger.Name(Ledger.Lost, missing.Select(static job => job.Number)));
        return $"{Count()} ({_runs.Count(static job => job.Value.Times > 1):N0} ran again" +
            (Defaults.AreKept ? $", {_resumed:N0} shards were reported and resumed)" : ")");
    }

    protected override async Task<bool> SendAsync(int writer, long number) => await Silos.AskAsync(
        $"{number} {DateTimeOffset.UtcNow.AddSeconds(DelaySeconds[number % DelaySeconds.Length]):O}") is not null;
}
