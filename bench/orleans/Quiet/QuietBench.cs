using System.CommandLine;

namespace CasPaxos.Bench;

/// <summary>What a quiet cluster has to do.</summary>
internal enum QuietLoad
{
    /// <summary>Nothing, with a storage, a membership and reminders.</summary>
    Idle,

    /// <summary>A few writes of grains.</summary>
    Writes,

    /// <summary>Nothing again, when the writes have filled the logs, which are then reused.</summary>
    Later,

    /// <summary>Nothing, with a stream provider too.</summary>
    Streams,
}

/// <summary>Measures what a quiet cluster costs, on one system after the other.</summary>
internal sealed class QuietBench(TimeSpan warmUp, TimeSpan window, int runs)
{
    private const int Silos = 3, Grains = 300, WritesPerSecond = 30;

    /// <summary>A log that still grows costs more flushes than one that is reused. So these writes fill it.</summary>
    private const int FirstWrites = 4500;

    private readonly List<(QuietLoad Load, string System, double[] Figures)> _rows = [];

    public static Command CreateCommand(Option<FileInfo?> json)
    {
        var loads = GrainsCommand.Several("--loads", "The loads.", Enum.GetValues<QuietLoad>());
        var systems = GrainsCommand.Several<GrainSystem>(
            "--systems", "The first is compared with the others.", [GrainSystem.Nodes, GrainSystem.AdoNet]);
        var warmUp = NumberOption.Create("--warm-up", "Seconds between a start and its measurement.", standard: 20);
        var seconds = NumberOption.Create("--seconds", "Measured time of each run.", standard: 30);
        var runs = NumberOption.Create("--runs", "Measure each load so often, and show the medians.", standard: 3);
        var command = new Command(
            "quiet",
            "Measures what three silos and their servers use while they are idle, or get 30 writes a second. " +
            "Start it with bench/quiet.sh, which gives it a disk and a network of its own.")
        {
            loads, systems, warmUp, seconds, runs, json,
        };
        command.SetAction(async parsed =>
        {
            // At these rates, tiered compilation takes many minutes to settle, and would be measured.
            Environment.SetEnvironmentVariable("DOTNET_TieredCompilation", "0");
            var bench = new QuietBench(
                TimeSpan.FromSeconds(parsed.GetValue(warmUp)),
                TimeSpan.FromSeconds(parsed.GetValue(seconds)),
                parsed.GetValue(runs));
            foreach (var group in parsed.GetValue(loads)!.Distinct().Order().GroupBy(one => one == QuietLoad.Streams))
            {
                foreach (var system in parsed.GetValue(systems)!.Distinct())
                {
                    await bench.RunAsync(system, [.. group]);
                }
            }

            bench.Print(new JsonLines(parsed.GetValue(json)));
        });
        return command;
    }

    private async Task RunAsync(GrainSystem system, QuietLoad[] loads)
    {
        await using var application = new Application(system)
        {
            Extras = SiloExtras.Cluster | (loads is [QuietLoad.Streams] ? SiloExtras.Streams : SiloExtras.None),
        };
        await application.StartAsync();
        var meter = new QuietMeter(application, await UsageGrain.PlaceAsync(application.Grains, Silos));
        var written = 0;
        await WriteAsync();
        await Task.Delay(warmUp);
        foreach (var load in loads)
        {
            while (load is QuietLoad.Writes or QuietLoad.Later && written < FirstWrites)
            {
                await WriteAsync();
            }

            var measured = new List<double[]>();
            while (measured.Count < runs)
            {
                measured.Add(await meter.MeasureAsync(load == QuietLoad.Writes ? WriteSlowlyAsync : IdleAsync));
            }

            _rows.Add((load, application.Name, [.. QuietMeter.Columns.Select(
                (_, column) => measured.Select(run => run[column]).Order().ElementAt(runs / 2))]));
        }

        Task IdleAsync() => Task.Delay(window);

        Task WriteAsync() => application.Grains.GetGrain<IDocumentGrain>($"q/{written++ % Grains}")
            .WriteAsync(Workload.StoredBytes, leaves: false);

        async Task WriteSlowlyAsync()
        {
            var writes = new Measurement();
            await writes.RunAtRateAsync(WritesPerSecond, window, WriteAsync);
            if (writes.Failure is { } failure)
            {
                throw new InvalidOperationException($"A write has failed: {failure}");
            }
        }
    }

    private void Print(JsonLines json)
    {
        Console.WriteLine($"| load | system | {string.Join(" | ", QuietMeter.Columns)} |");
        Console.WriteLine($"|{string.Concat(Enumerable.Repeat(" --- |", QuietMeter.Columns.Length + 2))}");
        foreach (var rows in _rows.GroupBy(static row => row.Load).OrderBy(static rows => rows.Key))
        {
            var first = rows.First();
            foreach (var (load, system, figures) in rows)
            {
                PrintRow(load, system, figures);
                json.Add(new { bench = "quiet", load = $"{load}", system, columns = QuietMeter.Columns, figures });
            }

            foreach (var (load, system, figures) in rows.Skip(1))
            {
                PrintRow(load, $"{first.System} / {system}", first.Figures.Zip(figures, static (a, b) => a / b));
            }
        }
    }

    private static void PrintRow(QuietLoad load, string system, IEnumerable<double> figures) => Console.WriteLine(
        $"| {load} | {system} | " + string.Join(" | ", figures.Select(static figure =>
            !double.IsFinite(figure) ? "" : figure < 100 ? $"{figure:0.##}" : $"{figure:N0}")) + " |");
}
