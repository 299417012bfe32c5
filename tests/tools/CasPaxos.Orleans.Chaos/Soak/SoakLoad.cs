using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Orleans.Chaos.Application;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Makes as much as it removes. Half of the grains are cleared, and the others are left to expire.</summary>
internal sealed class SoakLoad(ApplicationCluster cluster, int rate)
{
    public static readonly string[] Workloads =
        [Features.Visits, Features.Baskets, Features.Streams, Features.Reminders, Features.Jobs, Features.Gauges];

    private const int OpenVisitsOfWriter = 20;

    private readonly Dictionary<string, Silos> _silos =
        Workloads.ToDictionary(static name => name, name => new Silos(cluster, name, seconds: 100));

    private readonly ConcurrentDictionary<long, string> _awaited = [];
    private readonly ConcurrentQueue<string> _problems = [];
    private ConcurrentQueue<TimeSpan> _times = [];
    private long _numbers;
    private long _openVisits;

    public Task RunAsync(CancellationToken stop) => Task.WhenAll(Enumerable.Range(0, rate)
        .Select(writer =>
        {
            var open = new Queue<long>();
            return RepeatAsync(writer % 2 == 0 ? number => VisitAsync(open, number) : FillBasketAsync, stop);
        })
        .Append(RepeatAsync(UseOtherFeaturesAsync, stop)));

    /// <summary>Returns how long each call has taken since the last time, including its repetitions.</summary>
    public List<TimeSpan> TakeTimes() => [.. Interlocked.Exchange(ref _times, [])];

    /// <summary>Notes that a job has run, or an event has arrived.</summary>
    public string Observe(string workload, string text)
    {
        var words = text.Split(' ');
        if (workload == Features.Jobs || (workload == Features.Streams && words.Length > 2))
        {
            _awaited.TryRemove(Features.Parse(words[workload == Features.Jobs ? 0 : 2]), out _);
        }

        return "";
    }

    /// <summary>Call it after the load. Returns the problems.</summary>
    public async Task<List<string>> CheckAsync()
    {
        var baskets = _silos[Features.Baskets];
        var rows = Features.Parse(await CallAsync(Features.Visits, "rows"));
        Require(rows == _openVisits, $"The view has {rows} rows of {_openVisits} visits.");
        var isDone = await baskets.WaitAsync(() => Task.FromResult(_awaited.Count));
        Require(isDone, $"Events or jobs are lost: {string.Join(' ', _awaited.Take(8))}");
        Require(await baskets.WaitAsync(async () => (await baskets.InsistAsync("list")).Length), "Baskets are left.");
        return [.. _problems.Take(20)];
    }

    private async Task RepeatAsync(Func<long, Task> step, CancellationToken stop)
    {
        await Task.Delay(Random.Shared.Next(1000), CancellationToken.None);
        using var second = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (!stop.IsCancellationRequested && await second.WaitForNextTickAsync(CancellationToken.None))
        {
            await step(Interlocked.Increment(ref _numbers));
        }
    }

    private Task<string> FillBasketAsync(long number) => CallAsync(Features.Baskets, $"add {number} {number}");

    private async Task VisitAsync(Queue<long> open, long number)
    {
        await CallAsync(Features.Visits, $"begin {number}");
        open.Enqueue(number);
        if (open.Count <= OpenVisitsOfWriter)
        {
            Interlocked.Increment(ref _openVisits);
            return;
        }

        // Only the first attempt must find the visit, because a failed one may have cleared it.
        var oldest = open.Dequeue();
        var existed = await _silos[Features.Visits].AskAsync($"end {oldest}");
        Require(existed != bool.FalseString, $"Visit {oldest} is lost.");
        if (existed is null)
        {
            await CallAsync(Features.Visits, $"end {oldest}");
        }
    }

    private async Task UseOtherFeaturesAsync(long number)
    {
        var (job, grain) = (Interlocked.Increment(ref _numbers), Random.Shared.Next(4));
        (_awaited[number], _awaited[job]) = ("event", "job");
        await CallAsync(Features.Streams, $"publish s{grain} {number}");
        await CallAsync(Features.Jobs, $"{job} {DateTimeOffset.UtcNow.AddSeconds(2):O}");
        await CallAsync(Features.Reminders, Random.Shared.Next(2) == 0 ? $"add {grain} {number}" : $"clear {grain}");
        var isSum = await CallAsync(Features.Visits, $"score {grain}") == bool.TrueString;
        Require(isSum, $"Score {grain} is not the sum of its events.");
    }

    private async Task<string> CallAsync(string workload, string request)
    {
        var began = Stopwatch.GetTimestamp();
        var answer = await _silos[workload].InsistAsync(request);
        _times.Enqueue(Stopwatch.GetElapsedTime(began));
        return answer;
    }

    private void Require(bool holds, string problem)
    {
        if (!holds)
        {
            _problems.Enqueue(problem);
        }
    }
}
