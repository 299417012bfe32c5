using System.Collections.Concurrent;
using CasPaxos.Checker;
using CasPaxos.Testing.Load;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The problems of a run that goes on after them. Safe for concurrent use.</summary>
internal sealed class Report
{
    private readonly ConcurrentQueue<string> _problems = [];

    public bool IsClean => _problems.IsEmpty;

    public static void Line(string text) => Console.WriteLine($"{DateTime.Now:HH:mm:ss}  {text}");

    public void Add(params IEnumerable<string> problems)
    {
        foreach (var problem in problems)
        {
            Line($"PROBLEM {problem}");
            _problems.Enqueue(problem);
        }
    }

    public void Require(bool holds, string otherwise) => Add(holds ? [] : [otherwise]);

    /// <summary>Requires that no operation has failed or waited too long.</summary>
    public void Require(string when, GapsTaken period, TimeSpan gapMax)
    {
        var line = $"{when}: longest gap {period.Longest.TotalMilliseconds:N0} ms, {period.Failures.Count} failed";
        Line(line);
        Require(
            period.Failures is [] && period.Longest <= gapMax,
            string.Join("\n    ", period.Failures.Take(10).Prepend(line)));
    }

    /// <summary>Call it after the loads. A history that is not linearizable is written to a file.</summary>
    public void RequireLinearizable(params IEnumerable<LoadMeter> meters)
    {
        List<HistoryOperation> history = [.. meters.SelectMany(static one => one.History).OrderBy(one => one.Start)];
        Require(history is not [], "No operation was made.");
        if (LinearizabilityChecker.Check(history) is not CheckResult.Linearizable and var verdict)
        {
            var path = Path.Combine(Path.GetTempPath(), $"caspaxos-history-{Guid.NewGuid():n}.jsonl");
            using var file = File.CreateText(path);
            History.Write(file, history);
            Add($"The history in {path}: {verdict}");
        }
        else
        {
            Line($"{history.Count:N0} operations are LINEARIZABLE.");
        }
    }
}

/// <summary>The longest gap and the failures of a period.</summary>
internal sealed record GapsTaken(TimeSpan Longest, IReadOnlyList<string> Failures)
{
    public GapsTaken OnlyFailures => this with { Longest = TimeSpan.Zero };

    /// <summary>Takes the period since the last call from some meters.</summary>
    public static GapsTaken Of(params IReadOnlyList<LoadMeter> meters) => new(
        meters.Select(static meter => meter.TakeGaps()).SelectMany(gaps => new[] { gaps.Any, gaps.OfOneKey }).Max(),
        [.. meters.SelectMany(static meter => meter.TakeFailures())]);

    public GapsTaken With(GapsTaken other) =>
        new(Longest > other.Longest ? Longest : other.Longest, [.. Failures, .. other.Failures]);
}

/// <summary>Ends a run that has found a problem.</summary>
internal static class Expect
{
    public static void That(bool holds, string otherwise)
    {
        if (!holds)
        {
            throw new InvalidOperationException(otherwise);
        }
    }
}
