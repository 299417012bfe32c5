using System.Collections.Concurrent;
using CasPaxos.Orleans.Direct;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>The journals whose trim this silo has held back lately, for its status.</summary>
internal sealed class HeldJournals(TimeProvider time)
{
    private const int CountMax = 1000;
    private const int ReasonsMax = 3;

    /// <summary>The grain may have moved, and this silo does not learn of a trim on another one.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromDays(1);

    private readonly ConcurrentDictionary<string, (string Reason, long Since)> _logs = [];

    public void Add(string log, string reason)
    {
        if (_logs.ContainsKey(log) || _logs.Count < CountMax)
        {
            _logs[log] = (reason, time.GetTimestamp());
        }
    }

    public void Remove(string log) => _logs.TryRemove(log, out _);

    /// <summary>Grains trim their own journals. This job only brings the holds to status and health check.</summary>
    public BackgroundJob ToJob(string provider) => new(
        $"trimming ({provider})",
        TimeSpan.FromSeconds(2),
        _ => Describe() is { } problem ? Task.FromException(new OrleansException(problem)) : Task.CompletedTask)
    {
        Tolerance = TimeSpan.Zero,

        // Warning 4900 has each reason once, with the name of a log.
        LogFailure = static _ => { },
    };

    /// <returns>Null if no trim is held back. It names no grain, because health checks may be public.</returns>
    public string? Describe()
    {
        foreach (var old in _logs.Where(one => time.GetElapsedTime(one.Value.Since) > Memory))
        {
            _logs.TryRemove(old);
        }

        var held = _logs.Values;
        var reasons = held.CountBy(static one => one.Reason).OrderByDescending(static one => one.Value)
            .Take(ReasonsMax).Select(static one => one.Key);
        var count = held.Count == 1 ? "1 journal" : $"{held.Count}{(held.Count < CountMax ? "" : " or more")} journals";
        return held.Count == 0 ? null : $"The trim of {count} is held back. {string.Join(' ', reasons)}";
    }
}
