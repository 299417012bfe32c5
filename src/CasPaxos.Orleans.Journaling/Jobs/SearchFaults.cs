using System.Diagnostics;
using CasPaxos.Orleans.Direct;
using Microsoft.Extensions.DependencyInjection;
using Orleans.DurableJobs;
using Orleans.Journaling;

namespace CasPaxos.Orleans.Jobs;

/// <summary>
/// What keeps Orleans' search from starting shards of jobs in one storage. While there is anything, it repeats the
/// search, and fails as a background job, which shows in the health. Safe for concurrent use.
/// </summary>
/// <remarks>
/// Orleans ends a search at the first shard that it cannot claim or read. So such a shard is hidden from it. A search
/// gets at most one of them for another attempt.
/// </remarks>
internal sealed class SearchFaults(string storage, LoadedShards loaded, OtherClusters others) : IDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PauseMax = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<JournalId, Fault> _hidden = [];

    /// <summary>The hidden shard that the latest search gets.</summary>
    private JournalId? _offered;

    /// <summary>Why the latest search has left shards out, or has failed.</summary>
    private IReadOnlyList<string> _problems = [];

    private long _searchedAt;
    private JobLoop? _job;

    public void Participate(IServiceProvider services) => services.GetRequiredService<ISiloLifecycle>().Subscribe(
        nameof(SearchFaults),
        ServiceLifecycleStage.GrainDeactivation,
        _ =>
        {
            if (services.GetService<ILocalDurableJobManager>() is not null)
            {
                _job = JobRunner.Of(services).Add(
                    new($"search for durable jobs ({storage})", Period, _ => LookAsync()) { Tolerance = Tolerance });
                _job.Start();
            }

            return Task.CompletedTask;
        },
        stop => _job?.StopAsync(stop) ?? Task.CompletedTask);

    public void Dispose() => _job?.Cancel();

    /// <summary>Notes that Orleans could not claim or read a shard.</summary>
    public void Hide(JournalId shard, Exception failure)
    {
        lock (_gate)
        {
            var now = Stopwatch.GetTimestamp();
            var since = _hidden.GetValueOrDefault(shard)?.Since ?? now;
            _hidden[shard] = new(Describe(shard, failure), since, now);
        }

        others.SearchAgain();
    }

    /// <summary>Begins a search, and returns the shards that it must leave out.</summary>
    public HashSet<JournalId> Begin()
    {
        lock (_gate)
        {
            // It has not failed again, so it runs, is gone, or has another owner.
            if (_offered is { } last && _hidden.GetValueOrDefault(last)?.FailedAt < _searchedAt)
            {
                _hidden.Remove(last);
            }

            foreach (var running in _hidden.Keys.Where(loaded.Contains).ToList())
            {
                _hidden.Remove(running);
            }

            // The search after a failure gets none, so that it reaches the shards behind that one.
            _offered = _hidden.Values.Any(one => one.FailedAt >= _searchedAt)
                ? null
                : _hidden.Where(static one => one.Value.IsDue).OrderBy(static one => one.Value.FailedAt)
                    .Select(static one => (JournalId?)one.Key).FirstOrDefault();
            _searchedAt = Stopwatch.GetTimestamp();
            return [.. _hidden.Keys.Where(shard => shard != _offered)];
        }
    }

    public void End(IReadOnlyList<string> problems)
    {
        lock (_gate)
        {
            _problems = problems;
        }
    }

    public static string Describe(JournalId shard, Exception failure) =>
        $"The journal '{shard.Value}' cannot be used: {failure.Message}";

    private Task LookAsync()
    {
        lock (_gate)
        {
            List<string> problems = [.. _problems, .. _hidden.Values.Select(static one => one.Problem)];
            if (problems is [])
            {
                return Task.CompletedTask;
            }

            if (_offered is not null || _hidden.Values.Any(static one => one.IsDue)
                || (_problems.Count > 0 && Stopwatch.GetElapsedTime(_searchedAt) >= Period))
            {
                others.SearchAgain();
            }

            throw new OrleansException(
                $"Some durable jobs do not run. {problems[0]} Problems in all: {problems.Count}. The silo keeps " +
                "trying. If a log is damaged, restore it from a backup, or delete it with 'caspaxos log delete'.");
        }
    }

    private sealed record Fault(string Problem, long Since, long FailedAt)
    {
        /// <summary>Each failure delays the search, so the pause grows with the age of the problem.</summary>
        public bool IsDue => Stopwatch.GetElapsedTime(FailedAt) is var pause
            && (pause >= PauseMax || pause >= Stopwatch.GetElapsedTime(Since, FailedAt) / 2);
    }
}
