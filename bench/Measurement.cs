using System.Diagnostics;
using HdrHistogram;

namespace CasPaxos.Bench;

/// <summary>The figures of one load. It can run in several periods, which then count together.</summary>
/// <param name="processes">The processes whose CPU time is measured; see <see cref="CpuTimes"/>. May be null.</param>
internal sealed class Measurement(IReadOnlyDictionary<string, string[]>? processes = null)
{
    private readonly LongConcurrentHistogram _latencies = new(1, 600_000_000, 3); // Microseconds, up to 10 minutes.
    private readonly Dictionary<string, double> _cpu = [];
    private int _errors;
    private int _unknown;

    /// <summary>The measured time, in seconds.</summary>
    public double Seconds { get; set; }

    /// <summary>The number of operations that succeeded in this time.</summary>
    public long Operations { get; set; }

    /// <summary>Successful operations per second.</summary>
    public double OpsPerSecond => Operations / Seconds;

    /// <summary>The number of operations that failed.</summary>
    public int Errors => _errors;

    /// <summary>The number of operations of which nobody knows whether they took effect.</summary>
    public int Unknown => _unknown;

    /// <summary>The latest failure or unknown outcome; null if there is none.</summary>
    public string? Failure { get; private set; }

    /// <summary>
    /// The CPU time of one operation in each group of processes, in microseconds. Includes the operating system's.
    /// </summary>
    public IReadOnlyDictionary<string, double> Cpu => _cpu.Where(group => group.Value > 0)
        .ToDictionary(group => group.Key, group => Math.Round(group.Value / Operations, 1));

    /// <summary>Measures a load in one period.</summary>
    public static async Task<Measurement> OfAsync(
        int workers, TimeSpan duration, Func<int, Random, Task> operation)
    {
        var measurement = new Measurement();
        await measurement.RunAsync(workers, duration, operation);
        return measurement;
    }

    /// <summary>Returns a percentile of the latencies, in milliseconds; null if they were not measured.</summary>
    public double? Latency(double percentile) =>
        _latencies.TotalCount == 0 ? null : _latencies.GetValueAtPercentile(percentile) / 1000.0;

    /// <summary>Adds the latency of an operation that has succeeded. Safe for concurrent use.</summary>
    public void Record(TimeSpan latency) => _latencies.RecordValue((long)latency.TotalMicroseconds);

    /// <summary>Runs workers that each perform one operation after the other.</summary>
    /// <param name="workers">The number of concurrent operations.</param>
    /// <param name="duration">The measured time. A fifth of this time is added before it to warm up.</param>
    /// <param name="operation">
    /// The operation. It gets the number of the worker and its random numbers. If its outcome is unknown, it throws a
    /// <see cref="TimeoutException"/>.
    /// </param>
    public async Task RunAsync(int workers, TimeSpan duration, Func<int, Random, Task> operation)
    {
        var (isMeasured, hasEnded) = (false, false);
        var work = Enumerable.Range(0, workers).Select(worker => Task.Run(async () =>
        {
            var random = new Random();
            while (!Volatile.Read(ref hasEnded))
            {
                var began = Stopwatch.GetTimestamp();
                if (await SucceedsAsync(() => operation(worker, random)) && Volatile.Read(ref isMeasured))
                {
                    Record(Stopwatch.GetElapsedTime(began));
                }
            }
        })).ToArray();
        await Task.Delay(duration / 5);
        await CountAsync(async () =>
        {
            Volatile.Write(ref isMeasured, true);
            await Task.Delay(duration);
            Volatile.Write(ref isMeasured, false);
        });
        Volatile.Write(ref hasEnded, true);
        await Task.WhenAll(work);
    }

    /// <summary>
    /// Starts operations at a fixed rate, whether earlier ones have ended or not (an open loop). A latency counts from
    /// the time at which the operation was due, so a stall shows in all operations that it delays.
    /// </summary>
    /// <param name="rate">Operations a second.</param>
    /// <param name="duration">For how long operations start. The measured time lasts until all have ended.</param>
    /// <param name="operation">The operation.</param>
    public Task RunAtRateAsync(int rate, TimeSpan duration, Func<Task> operation)
    {
        async Task RunOneAsync(long due)
        {
            if (await SucceedsAsync(operation))
            {
                Record(Stopwatch.GetElapsedTime(due));
            }
        }

        Task StartAll()
        {
            var (start, all) = (Stopwatch.GetTimestamp(), new Task[(int)(rate * duration.TotalSeconds)]);
            for (var i = 0; i < all.Length; i++)
            {
                var due = start + (i * Stopwatch.Frequency / rate);
                while (Stopwatch.GetTimestamp() < due)
                {
                    Thread.Sleep(1); // Timers are too coarse.
                }

                all[i] = RunOneAsync(due);
            }

            return Task.WhenAll(all);
        }

        return CountAsync(() => Task.Factory.StartNew(
            StartAll, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap());
    }

    /// <summary>Adds the time, the operations and the CPU time of a period.</summary>
    private async Task CountAsync(Func<Task> period)
    {
        var (cpu, operations, start) = (ReadCpu(), _latencies.TotalCount, Stopwatch.GetTimestamp());
        await period();
        Seconds += Stopwatch.GetElapsedTime(start).TotalSeconds;
        Operations += _latencies.TotalCount - operations;
        foreach (var (group, time) in ReadCpu())
        {
            _cpu[group] = _cpu.GetValueOrDefault(group) + time - cpu[group];
        }
    }

    private Dictionary<string, double> ReadCpu() => processes is null ? [] : CpuTimes.Read(processes);

    private async Task<bool> SucceedsAsync(Func<Task> operation)
    {
        try
        {
            await operation();
            return true;
        }
#pragma warning disable CA1031 // Failures of every kind are counted, and the load continues.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            Interlocked.Increment(ref failure is TimeoutException ? ref _unknown : ref _errors);
            Failure = $"{failure.GetType().Name}: {failure.Message}";
            return false;
        }
    }
}
