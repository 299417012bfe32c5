using System.CommandLine;
using System.Diagnostics;

namespace CasPaxos.Bench;

/// <summary>Compares stream providers, and shows what remains of trimmed events.</summary>
internal static class StreamsBench
{
    private const int Producers = 64;
    private const int SteadyRate = 1000;

    /// <summary>ADO.NET streams deliver an event again after a minute.</summary>
    private static readonly TimeSpan StallMax = TimeSpan.FromSeconds(75);

    public static Command CreateComparison(Option<FileInfo?> json)
    {
        var seconds = new Option<int>("--seconds") { Description = "Of each load.", DefaultValueFactory = _ => 10 };
        var script = new Option<FileInfo>("--adonet-script")
        {
            Description = "PostgreSQL-Streaming.sql of Orleans' repository. Without it, ADO.NET is left out.",
        };
        var systems = new Option<StreamSystem[]>("--systems")
        {
            Description = "The first is compared with the others.",
            DefaultValueFactory = _ => Enum.GetValues<StreamSystem>(),
            AllowMultipleArgumentsPerToken = true,
        };
        var queues = new Option<int?>("--queues") { Description = "The queues of nodes, instead of the default." };
        var command = new Command(
            "streams",
            "Runs 64 producers and consumers of 256-byte events on three silos with default settings: on nodes, on " +
            "ADO.NET streams and on memory streams. Measures the rate, and the latency at 1,000 events a second.")
        {
            seconds, script.AcceptExistingOnly(), systems, queues, json,
        };
        command.SetAction(parsed => CompareAsync(
            parsed.GetValue(systems)!,
            parsed.GetValue(script),
            parsed.GetValue(queues) is { } count ? [$"--Streams:Queues={count}"] : [],
            TimeSpan.FromSeconds(Math.Max(1, parsed.GetValue(seconds))),
            new JsonLines(parsed.GetValue(json))));
        return command;
    }

    public static Command CreateRetention(Option<FileInfo?> json)
    {
        var events = new Option<int>("--events") { Description = "In all.", DefaultValueFactory = _ => 10_000_000 };
        var command = new Command(
            "stream-retention",
            "Measures the disk and memory of nodes after a tenth of the events, and after all. Each queue retains " +
            "1 MiB, and deleted registers are erased every 20 s.")
        {
            events, json,
        };
        command.SetAction(parsed => RetainAsync(parsed.GetValue(events), new JsonLines(parsed.GetValue(json))));
        return command;
    }

    private static async Task CompareAsync(
        StreamSystem[] systems, FileInfo? script, string[] settings, TimeSpan duration, JsonLines json)
    {
        var lines = new List<string>
        {
            "| system | events/s | first to it | CPU µs/event | median ms | first to it | 99 % ms | undelivered |",
            "| --- | --- | --- | --- | --- | --- | --- | --- |",
        };
        (double Rate, double Median)? first = null;
        foreach (var system in systems.Distinct())
        {
            if (system == StreamSystem.AdoNet && script is null)
            {
                Console.Error.WriteLine("ADO.NET is left out: its package has no tables. Name --adonet-script.");
                continue;
            }

            await using var application = new StreamApplication();
            await application.StartAsync(system, script, settings);
            var interval = TimeSpan.FromSeconds((double)Producers / SteadyRate);
            await RunAsync(application, one => one.PublishInTurnAsync(duration)); // Warms up.
            var steady = await RunAsync(application, one => one.PublishSteadilyAsync(duration, interval));
            var full = await RunAsync(application, one => one.PublishInTurnAsync(duration));
            first ??= (full.Rate, steady.Median);
            json.Add(new { bench = "streams", system = $"{system}", full, steady });
            lines.Add(
                $"| {system} | {full.Rate:N0} | {first.Value.Rate / full.Rate:N2} | {full.CpuMicroseconds:N0} " +
                $"| {steady.Median:N1} | {first.Value.Median / steady.Median:N2} | {steady.Slow:N1} " +
                $"| {full.Undelivered + steady.Undelivered:N0} |");
            Console.Error.WriteLine($"{lines[^1]} {application.Warnings} warnings and errors");
        }

        lines.ForEach(Console.WriteLine);
    }

    private static async Task RetainAsync(int events, JsonLines json)
    {
        const int AtOnce = 50;
        await using var application = new StreamApplication();
        await application.StartAsync(
            StreamSystem.Nodes, null, "--Streams:RetentionBytes=1048576", "--CasPaxos:EraseInterval=00:00:20");
        Console.WriteLine("| events | disk of a node, MB | managed memory of a silo, MB |\n| --- | --- | --- |");
        var published = 0;
        foreach (var goal in new[] { events / 10, events })
        {
            for (; published < goal; published += Producers * AtOnce)
            {
                await RunAsync(application, async one =>
                {
                    await one.PublishAtOnceAsync(AtOnce);
                    return AtOnce;
                });
            }

            await Task.Delay(TimeSpan.FromSeconds(3)); // The checkpoints are stored, and the queues trimmed.
            var producers = Keys().Select(key => application.Grains.GetGrain<IProducerGrain>(key));
            var heaps = await Task.WhenAll(producers.Take(16).Select(static one => one.MeasureHeapAsync()));
            var memory = heaps.GroupBy(static one => one.Silo)
                .Average(static silo => silo.Min(static one => one.Bytes));
            json.Add(new { bench = "stream-retention", events = published, disk = application.NodeBytes, memory });
            Console.WriteLine($"| {published:N0} | {application.NodeBytes / 1e6:N1} | {memory / 1e6:N1} |");
        }

        Console.Error.WriteLine($"{application.Warnings} warnings and errors");
    }

    /// <summary>The time runs until the last event is consumed, so a backlog lowers the rate.</summary>
    private static async Task<Result> RunAsync(StreamApplication application, Func<IProducerGrain, Task<int>> produce)
    {
        var consumers = Keys().Select(key => application.Grains.GetGrain<IConsumerGrain>(key)).ToList();
        var (began, cpu) = (Stopwatch.GetTimestamp(), application.CpuMicroseconds);
        var produced = (await Task.WhenAll(
            Keys().Select(key => produce(application.Grains.GetGrain<IProducerGrain>(key))))).Sum();
        var (consumed, stall) = (0, Stopwatch.StartNew());
        while (consumed < produced && stall.Elapsed < StallMax)
        {
            await Task.Delay(100);
            var now = (await Task.WhenAll(consumers.Select(static one => one.CountAsync()))).Sum();
            (stall, consumed) = (now > consumed ? Stopwatch.StartNew() : stall, now);
        }

        cpu = application.CpuMicroseconds - cpu;
        var seen = await Task.WhenAll(consumers.Select(static one => one.TakeAsync()));
        var latencies = seen.SelectMany(static one => one.Latencies).DefaultIfEmpty(double.NaN).Order().ToList();
        var elapsed = Stopwatch.GetElapsedTime(began, seen.Max(static one => one.Last));
        return new Result(
            Math.Min(consumed, produced) / elapsed.TotalSeconds,
            cpu / consumed,
            latencies[latencies.Count / 2],
            latencies[(int)(latencies.Count * 0.99)],
            Math.Max(0, produced - consumed));
    }

    private static IEnumerable<string> Keys() => Enumerable.Range(0, Producers).Select(static key => $"{key}");

    private sealed record Result(double Rate, double CpuMicroseconds, double Median, double Slow, int Undelivered);
}
