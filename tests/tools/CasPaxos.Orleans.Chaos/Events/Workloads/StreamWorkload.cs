using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Orleans.Chaos.Application;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// Each round has new streams, each with one writer. A number is a batch of one or two events. A consumer may get an
/// event again, but may skip only a dead letter, which must arrive when it is resent. A replay must show them all.
/// </summary>
internal sealed class StreamWorkload(Silos silos, Timeline timeline) : Workload(silos, timeline, 8, 400)
{
    /// <summary>A hand-over between two clusters, and one back, may each repeat or delay a delivery.</summary>
    private const int ChangesOfClusterMax = 6;
    private const int Backlog = 12;

    private readonly ConcurrentDictionary<(string Reader, long Event), Sighting> _seen = [];
    private readonly ConcurrentDictionary<string, (string Cluster, int Changes)> _clusters = [];
    private readonly HashSet<long> _letters = [];
    private volatile bool _hasBacklog;
    private int _round;

    /// <summary>While true, the implicit subscribers of two streams throw.</summary>
    public bool Throws { get; set; }

    /// <summary>While true, the implicit subscribers of two other streams cannot activate.</summary>
    public bool CannotActivate { get; set; }

    public override async Task PrepareAsync()
    {
        Entries.Clear();
        _seen.Clear();
        _clusters.Clear();
        _letters.Clear();
        (_round, _hasBacklog) = (_round + 1, true);
        await SubscribeAsync(
            Readers.Explicit, Enumerable.Range(0, Writers).Where(one => Reads(Readers.Explicit, one)));
    }

    /// <param name="text">The key of a stream at an activation. At a delivery, also reader, event and cluster.</param>
    public override string Observe(string text)
    {
        var words = text.Split(' ');
        var writer = Features.Parse(words[0].Split('-')[1]);
        var isImplicit = words is [_] or [_, Readers.Implicit, ..];
        if (isImplicit && CannotActivate && writer is 0 or 1)
        {
            return Reporter.Leave;
        }

        if (words is not [var stream, var reader, var number, var cluster])
        {
            return "";
        }

        if (isImplicit && Throws && writer is 2 or 3)
        {
            return Reporter.Throw;
        }

        _seen.AddOrUpdate(
            (reader, Features.Parse(number)), Sighting.After(null), static (_, seen) => Sighting.After(seen));
        _clusters.AddOrUpdate(
            $"{reader} {stream}",
            (cluster, 0),
            (_, last) => (cluster, last.Changes + (last.Cluster == cluster ? 0 : 1)));

        return _hasBacklog && writer % 2 == 1 ? Reporter.Linger : "";
    }

    public override async Task<string> CheckAsync()
    {
        _hasBacklog = false;
        string[] readers = [Readers.Implicit, Readers.Explicit, Readers.Replay];
        var (replayed, replayedAt) = (-1, 0L);
        await Silos.WaitAsync(async () =>
        {
            await ResendAsync();

            // A silo that the others have declared dead ends late, and a replay may then need its token again.
            var count = _seen.Count(static seen => seen.Key.Reader == Readers.Replay);
            if (replayed < 0 || (count == replayed && Stopwatch.GetElapsedTime(replayedAt) > TimeSpan.FromSeconds(6)))
            {
                var lacking = Missing(Readers.Replay).Select(static one => one / 10).ToHashSet();
                await SubscribeAsync(
                    Readers.Replay, Entries.Where(one => lacking.Contains(one.Number)).Select(one => one.Writer));
                replayed = -1;
            }

            (replayed, replayedAt) = (count, count == replayed ? replayedAt : Timeline.Now);
            return readers.Sum(reader => Missing(reader).Count());
        });
        foreach (var reader in readers)
        {
            Complain($"{reader} subscribers", Ledger.Name(Ledger.Lost, Missing(reader)));
            Complain($"{reader} subscribers", Ledger.Name("skipped, but no dead letter", Skipped(reader)));
        }

        var back = Entries.Where(one => Timeline.TakesBack(one, grain: null)).SelectMany(EventsOf);
        Complain("replay", Ledger.Name("not taken back", back.Where(one => _seen.ContainsKey((Readers.Replay, one)))));
        Complain("two clusters consume at once", _clusters.Where(one => one.Value.Changes > ChangesOfClusterMax).Take(3)
            .Select(static one => $"the deliveries to '{one.Key}' changed their cluster {one.Value.Changes} times"));
        return $"{Count()} ({_seen.Values.Sum(static seen => seen.Times - 1):N0} repeated deliveries, " +
            $"{_letters.Count:N0} events in dead letters)";
    }

    protected override async Task<bool> SendAsync(int writer, long number) =>
        await Silos.AskAsync($"publish {_round}-{writer} {string.Join(' ', EventsOf(number))}") is not null;

    /// <summary>Every other writer stays ahead of its slow consumer, so that each fault finds waiting events.</summary>
    protected override int PauseOf(int writer) => writer % 2 == 1 && Entries.Count(
        entry => entry.Writer == writer && !_seen.ContainsKey((Readers.Implicit, EventsOf(entry)[0]))) < Backlog
        ? 0
        : base.PauseOf(writer);

    private static long[] EventsOf(long number) => number % 3 == 0 ? [10 * number, (10 * number) + 1] : [10 * number];

    private static long[] EventsOf(Entry entry) => EventsOf(entry.Number);

    private static bool Reads(string reader, int writer) => reader != Readers.Explicit || writer % 4 is 0 or 3;

    private Task<string[]> SubscribeAsync(string reader, IEnumerable<int> writers) =>
        Task.WhenAll(writers.Distinct().Select(writer => Silos.InsistAsync($"subscribe {_round}-{writer} {reader}")));

    private async Task ResendAsync()
    {
        if (await ReadAsync("letters") is { Length: > 0 } events)
        {
            _letters.UnionWith(events);
            await Silos.InsistAsync($"resend {string.Join(' ', events.Distinct())}");
            await Task.Delay(TimeSpan.FromSeconds(1));
        }
    }

    private IEnumerable<Entry> KeptFor(string reader) =>
        Entries.Where(entry => Reads(reader, entry.Writer) && Timeline.Keeps(entry));

    private IEnumerable<long> Missing(string reader) => KeptFor(reader).SelectMany(entry =>
        EventsOf(entry).Where(one => !Timeline.IsDone(entry, _seen.GetValueOrDefault((reader, one)))));

    /// <summary>The events that first arrived after a later one of their stream.</summary>
    private IEnumerable<long> Skipped(string reader)
    {
        foreach (var stream in KeptFor(reader).GroupBy(static entry => entry.Writer))
        {
            var greatest = 0L;
            foreach (var one in stream.SelectMany(EventsOf).Except(_letters)
                .Where(one => _seen.ContainsKey((reader, one))).OrderBy(one => _seen[(reader, one)].First))
            {
                if (one < greatest)
                {
                    yield return one;
                }

                greatest = Math.Max(greatest, one);
            }
        }
    }
}
