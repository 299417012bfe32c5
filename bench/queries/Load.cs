using System.Collections.Concurrent;
using System.Diagnostics;

namespace CasPaxos.Bench;

/// <summary>Runs one measurement at a time, and prints it.</summary>
internal sealed class Load(TimeSpan duration, int rate)
{
    public const int Writers = 64;
    public const int Rounds = 3;

    private const int Probes = 4;

    /// <summary>Repeats a call for each caller, after a warm-up. The CPU time is that of this process.</summary>
    public async Task SaturateAsync(string name, int callers, Func<int, Task> callAsync)
    {
        await RepeatAsync(callers, duration / 3, caller => TimeAsync(() => callAsync(caller)));
        var (cpu, clock) = (Environment.CpuUsage.TotalTime, Stopwatch.StartNew());
        var times = await RepeatAsync(callers, duration, caller => TimeAsync(() => callAsync(caller)));
        var each = (Environment.CpuUsage.TotalTime - cpu) / times.Count;
        Print(name, times, $"{times.Count / clock.Elapsed.TotalSeconds:N0}/s, {each.TotalMicroseconds:N0} µs CPU");
    }

    public async Task MeasureLookupAsync(string name, Func<Task> lookUpAsync)
    {
        for (var round = 0; round < Rounds; round++)
        {
            await SaturateAsync(name, callers: 1, _ => lookUpAsync());
        }
    }

    /// <summary>Measures from the end of a write until a reader sees it, while others write at the rate.</summary>
    public async Task MeasureLagAsync(string name, Func<string, Task> writeAsync, Func<string, Task<bool>> isSeenAsync)
    {
        for (var round = 0; round < Rounds; round++)
        {
            await ProbeLagAsync(name, writeAsync, isSeenAsync);
        }
    }

    private async Task ProbeLagAsync(string name, Func<string, Task> writeAsync, Func<string, Task<bool>> isSeenAsync)
    {
        await ProbeAsync(0);
        var (clock, written) = (Stopwatch.StartNew(), 0);
        var others = RepeatAsync(Writers, duration, async writer =>
        {
            var due = TimeSpan.FromSeconds((double)Interlocked.Increment(ref written) / rate) - clock.Elapsed;
            await Task.Delay(due > TimeSpan.Zero ? due : TimeSpan.Zero);
            return await TimeAsync(() => writeAsync($"load-{writer}-{Random.Shared.Next(16)}"));
        });
        var probes = RepeatAsync(Probes, duration, ProbeAsync);
        var reached = (await others).Count / clock.Elapsed.TotalSeconds;
        Print(name, await probes, $"beside {reached:N0} writes a second");

        async Task<TimeSpan> ProbeAsync(int probe)
        {
            var key = $"probe-{Guid.NewGuid()}";
            await Task.Delay(Random.Shared.Next(300));
            await writeAsync(key);
            return await TimeAsync(async () =>
            {
                while (!await isSeenAsync(key))
                {
                    await Task.Delay(20);
                }
            });
        }
    }

    private static async Task<TimeSpan> TimeAsync(Func<Task> callAsync)
    {
        var began = Stopwatch.GetTimestamp();
        await callAsync();
        return Stopwatch.GetElapsedTime(began);
    }

    private static async Task<List<TimeSpan>> RepeatAsync(int callers, TimeSpan time, Func<int, Task<TimeSpan>> call)
    {
        var (clock, times) = (Stopwatch.StartNew(), new ConcurrentQueue<TimeSpan>());
        await Task.WhenAll(Enumerable.Range(0, callers).Select(async caller =>
        {
            while (clock.Elapsed < time)
            {
                times.Enqueue(await call(caller));
            }
        }));
        return [.. times.Order()];
    }

    private static void Print(string name, List<TimeSpan> times, string more) => Console.WriteLine(
        $"{name,-34} median {times[times.Count / 2].TotalMilliseconds,9:N3} ms, " +
        $"p99 {times[times.Count * 99 / 100].TotalMilliseconds,9:N3} ms of {times.Count,7:N0}; {more}");
}
