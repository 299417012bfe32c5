namespace CasPaxos.Bench;

/// <summary>What small writes and one large writer do to each other, on one system.</summary>
internal sealed class LargeNeighbour(Application application)
{
    public const string Name = "large";

    private const int LargeBytes = 5_000_000;
    private const int Callers = 64;
    private const int Grains = 1000;
    private const int Turns = 4;

    private readonly Measurement _small = new(application.Processes);
    private readonly Measurement _smallBeside = new(application.Processes);
    private readonly Measurement _large = new(application.Processes);
    private readonly Measurement _largeBeside = new(application.Processes);

    public int Failed => new[] { _small, _smallBeside, _large, _largeBeside }.Sum(one => one.Errors + one.Unknown);

    /// <summary>Measures the systems in turns. Each load gets the whole time.</summary>
    public static async Task<LargeNeighbour[]> MeasureAsync(IEnumerable<Application> applications, TimeSpan time)
    {
        LargeNeighbour[] all = [.. applications.Select(static application => new LargeNeighbour(application))];
        foreach (var one in all)
        {
            await Parallel.ForAsync(0, Grains, async (number, _) => await one.WriteSmallAsync(number));
            await Measurement.OfAsync(1, time / Turns, (_, _) => one.WriteLargeAsync());
        }

        for (var turn = 0; turn < Turns; turn++)
        {
            foreach (var one in turn % 2 == 0 ? all : Enumerable.Reverse(all))
            {
                await one.RunAsync(time / Turns);
            }
        }

        return all;
    }

    public static void Report(LargeNeighbour[] all, Action<string, IEnumerable<double>> add)
    {
        add($"p99 of {Callers} callers that write 128 bytes, ms", all.Select(one => P99(one._small)));
        add("the same while one grain rewrites 5 MB, ms", all.Select(one => P99(one._smallBeside)));
        add("ratio of the two", all.Select(one => P99(one._smallBeside) / P99(one._small)));
        add("writes of 5 MB a second, beside these callers", all.Select(one => one._largeBeside.OpsPerSecond));
        add("writes of 5 MB a second, alone", all.Select(one => one._large.OpsPerSecond));
        add("CPU time of a write of 5 MB alone, ms", all.Select(one => one._large.Cpu.Values.Sum() / 1000));

        static double P99(Measurement measured) => measured.Latency(99) ?? double.NaN;
    }

    private async Task RunAsync(TimeSpan time)
    {
        await _small.RunAsync(Callers, time, (_, random) => WriteSmallAsync(random.Next(Grains)));
        await Task.WhenAll(
            _smallBeside.RunAsync(Callers, time, (_, random) => WriteSmallAsync(random.Next(Grains))),
            _largeBeside.RunAsync(1, time, (_, _) => WriteLargeAsync()));
        await _large.RunAsync(1, time, (_, _) => WriteLargeAsync());
        await Task.Delay(TimeSpan.FromSeconds(1)); // The background work belongs to this system.
    }

    private Task WriteSmallAsync(int number) =>
        application.Grains.GetGrain<IDocumentGrain>($"n/{number}").WriteAsync(128, leaves: false);

    private Task WriteLargeAsync() =>
        application.Grains.GetGrain<IDocumentGrain>("n/large").WriteAsync(LargeBytes, leaves: false);
}
