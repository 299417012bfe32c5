using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using CasPaxos.Testing;

namespace CasPaxos.Bench;

/// <summary>Measures what a byte of a busy stream costs, on nodes and on ADO.NET streams.</summary>
internal sealed class StreamBytesBench(StreamApplication application, int megabytes, int runs)
{
    private const int Producers = 16;
    private const int Streams = 32;

    /// <summary>The events and callers of the campaign "strain".</summary>
    private static readonly Load Backlog = new(100_000, 16);

    private int _published;

    public static Command Create(Option<FileInfo?> json)
    {
        var loads = new Option<Load[]>("--loads")
        {
            Description = "The bytes of an event and the events in flight, as in 2000x1024.",
            DefaultValueFactory = _ => [new(2000, 1024), new(2000, 64), new(100_000, 64), new(100_000, 16)],
            CustomParser = Load.Parse,
            AllowMultipleArgumentsPerToken = true,
        };
        var systems = new Option<StreamSystem[]>("--systems")
        {
            DefaultValueFactory = _ => [StreamSystem.Nodes, StreamSystem.AdoNet],
            AllowMultipleArgumentsPerToken = true,
        };
        var megabytes = NumberOption.Create("--megabytes", "Of each run.", 40);
        var runs = NumberOption.Create("--runs", "Of each load. The median is printed.", 3);
        var command = new Command(
            "stream-bytes",
            "Measures the bytes on the disks and on the network for a byte of a stream, and the time to publish a " +
            "backlog for slow consumers. Start it by bench/stream-bytes.sh, or other programs count too.")
        {
            loads, systems.AcceptOnlyFromAmong("Nodes", "AdoNet"), megabytes, runs, json,
        };
        command.SetAction(async parsed =>
        {
            var results = new List<(string What, double Figure)[]>();
            foreach (var system in parsed.GetValue(systems)!)
            {
                await using var application = new StreamApplication();
                await application.StartAsync(system, new(Checkout.PathOf("bench/orleans/streams.sql")));
                var bench = new StreamBytesBench(application, parsed.GetValue(megabytes), parsed.GetValue(runs));
                results.Add(await bench.RunAsync(parsed.GetValue(loads)!).ToArrayAsync());
                Array.ForEach(results[^1], row => new JsonLines(parsed.GetValue(json))
                    .Add(new { bench = command.Name, system = $"{system}", what = row.What, figure = row.Figure }));
                Console.Error.WriteLine($"{system}: {application.Warnings} warnings and errors");
            }

            Print(parsed.GetValue(systems)!, results);
        });
        return command;
    }

    private static void Print(StreamSystem[] systems, List<(string What, double Figure)[]> results)
    {
        Console.WriteLine($"| what | {string.Join(" | ", systems)} | first to last |");
        Console.WriteLine($"|{string.Concat(Enumerable.Repeat(" --- |", systems.Length + 2))}");
        foreach (var (row, (what, figure)) in results[0].Index())
        {
            var cells = string.Join(" | ", results.Select(result => $"{result[row].Figure:N1}"));
            Console.WriteLine($"| {what} | {cells} | {figure / results[^1][row].Figure:N2} |");
        }
    }

    private static IEnumerable<int> Shares(int total, int parts) =>
        Enumerable.Range(0, parts).Select(part => (total + part) / parts);

    private async IAsyncEnumerable<(string What, double Figure)> RunAsync(Load[] loads)
    {
        await PublishAsync(new Load(20_000, 64), events: 1000); // Warms up, and activates the consumers.
        await DrainAsync();
        foreach (var load in loads)
        {
            var costs = new List<Cost>();
            while (costs.Count < runs)
            {
                costs.Add(await MeasureAsync(load));
            }

            var name = $"events of {load.Bytes:N0} bytes, {load.InFlight:N0} in flight";
            yield return ($"{name}: bytes on the disks for a byte", Median(costs.Select(static one => one.Disk)));
            yield return ($"{name}: bytes on the network for a byte", Median(costs.Select(static one => one.Network)));
            yield return ($"{name}: delivered MB a second", Median(costs.Select(static one => one.Rate)));
            yield return ($"{name}: CPU ms for a MB", Median(costs.Select(static one => one.Cpu)));
        }

        await Task.WhenAll(Consumers().Select(static one => one.SlowDownAsync()));
        var seconds = new List<double>();
        while (seconds.Count < runs)
        {
            var clock = Stopwatch.StartNew();
            await PublishAsync(Backlog, EventsOf(Backlog));
            seconds.Add(clock.Elapsed.TotalSeconds);
        }

        yield return ($"seconds to publish a backlog of {megabytes} MB for slow consumers", Median(seconds));
    }

    private async Task<Cost> MeasureAsync(Load load)
    {
        await application.CheckpointAsync();
        var (before, cpu, clock) = (await Traffic.ReadAsync(), application.CpuMicroseconds, Stopwatch.StartNew());
        await PublishAsync(load, EventsOf(load));
        await DrainAsync();
        (var seconds, cpu) = (clock.Elapsed.TotalSeconds, application.CpuMicroseconds - cpu);
        await application.CheckpointAsync();
        var (after, bytes) = (await Traffic.ReadAsync(), (double)EventsOf(load) * load.Bytes);
        return new Cost(
            (after.Disk - before.Disk) / bytes,
            (after.Network - before.Network) / bytes,
            bytes / 1e6 / seconds,
            cpu * 1000 / bytes);
    }

    private double Median(IEnumerable<double> figures) => figures.Order().ElementAt(runs / 2);

    private int EventsOf(Load load) => (int)Math.Ceiling(megabytes * 1e6 / load.Bytes);

    private Task PublishAsync(Load load, int events)
    {
        var (producers, streams) = (Math.Min(Producers, load.InFlight), Math.Min(Streams, load.InFlight));
        _published += events;
        return Task.WhenAll(Shares(events, producers).Zip(Shares(load.InFlight, producers)).Select((share, key) =>
            application.Grains.GetGrain<IBulkProducerGrain>(key)
                .PublishAsync(share.First, load.Bytes, share.Second, streams)));
    }

    private async Task DrainAsync()
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(10));
        do
        {
            await Task.Delay(50, patience.Token);
        }
        while ((await Task.WhenAll(Consumers().Select(static one => one.CountAsync()))).Sum() < _published);
    }

    private IEnumerable<IBulkConsumerGrain> Consumers() =>
        Enumerable.Range(0, Streams).Select(key => application.Grains.GetGrain<IBulkConsumerGrain>($"{key}"));

    private sealed record Cost(double Disk, double Network, double Rate, double Cpu);

    private sealed record Load(int Bytes, int InFlight)
    {
        public static Load[] Parse(System.CommandLine.Parsing.ArgumentResult result)
        {
            Load[] loads = [.. result.Tokens.Select(static token => token.Value.Split('x') is [var bytes, var inFlight]
                ? new Load(NumberOf(bytes), NumberOf(inFlight))
                : new Load(0, 0))];
            if (Array.Exists(loads, static load => load.Bytes < 1 || load.InFlight < 1))
            {
                result.AddError("A load is two numbers above 0, as in 2000x1024.");
            }

            return loads;

            static int NumberOf(string text) => int.TryParse(text, CultureInfo.InvariantCulture, out var n) ? n : 0;
        }

        public override string ToString() => $"{Bytes}x{InFlight}";
    }
}
