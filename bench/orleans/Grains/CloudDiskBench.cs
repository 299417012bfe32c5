using System.CommandLine;

namespace CasPaxos.Bench;

/// <summary>
/// Compares nodes with ADO.NET where each node, and PostgreSQL, has a modelled network disk. The systems take turns.
/// </summary>
internal sealed class CloudDiskBench(Application[] applications, int stored, TimeSpan turn, int slowness)
{
    private const int Turns = 3;
    private const int Callers = 64;
    private const int ActiveGrains = 1000;
    private const int WakesBeside = 300;

    private int _failed;

    private enum Part
    {
        Calls,
        Overload,
        Stores,
        Replacement,
    }

    public static Command CreateCommand()
    {
        var stored = NumberOption.Create("--stored", "Grains with a state of 1 KiB.", standard: 100_000, least: 1000);
        var seconds = NumberOption.Create("--seconds", $"Length of each of the {Turns} turns.", standard: 8);
        var slowness = NumberOption.Create(
            "--slowness", "Makes all disks so many times slower, if the cores would limit the run.", standard: 1);
        var only = new Option<Part?>("--only") { Description = "Measures only this part. Overload runs only so." };
        var command = new Command("cloud-disk", "Compares nodes with ADO.NET on a model of a network disk. Needs gcc.")
        {
            stored, seconds, slowness, only,
        };
        command.SetAction(async parsed =>
        {
            if (!FullCompilation.IsOn)
            {
                return await FullCompilation.RunAgainAsync();
            }

            await using var nodes = new Application(GrainSystem.Nodes) { HasCloudDisks = true };
            await using var adoNet = new Application(GrainSystem.AdoNet) { HasCloudDisks = true };
            var turn = TimeSpan.FromSeconds(parsed.GetValue(seconds));
            return await new CloudDiskBench([nodes, adoNet], parsed.GetValue(stored), turn, parsed.GetValue(slowness))
                .RunAsync(parsed.GetValue(only));
        });
        return command;
    }

    private static Task WriteActiveAsync(Application application, int number) =>
        application.Grains.GetGrain<IDocumentGrain>($"w/{number}").WriteAsync(128, leaves: false);

    /// <summary>The operations and bytes of one disk so far.</summary>
    private static (double Operations, double Bytes) WorkOf(Application application) => (
        application.Disks.Average(static disk => disk.Work.Operations),
        application.Disks.Average(static disk => disk.Work.Bytes));

    /// <summary>PostgreSQL's tools do not care which grains the rows belong to, and this is much faster.</summary>
    private static async Task FillByCopiesAsync(Application application, int[] numbers)
    {
        const int Copies = 100;
        await application.FillAsync(numbers.Take(numbers.Length / Copies));
        await application.KillSilosAsync();
        await application.Postgres!.ExecuteAsync(
            $"CREATE TABLE model AS SELECT * FROM orleansstorage WHERE length(payloadbinary) > {Workload.StoredBytes}",
            WholeStoreBench.Database);
        for (var copy = 1; copy < Copies; copy++)
        {
            await application.Postgres.ExecuteAsync(
                "CREATE TEMP TABLE twin AS TABLE model; UPDATE twin SET grainidhash = random() * 2e9; " +
                "INSERT INTO orleansstorage TABLE twin",
                WholeStoreBench.Database);
        }

        await application.Postgres.ExecuteAsync("DROP TABLE model", WholeStoreBench.Database);

        // Otherwise the autovacuum would rewrite the new table while a tool is being timed.
        await application.Postgres.ExecuteAsync("VACUUM ANALYZE", WholeStoreBench.Database);
    }

    private static double Median(IEnumerable<double> figures) => figures.Order().ElementAt(Turns / 2);

    private async Task<int> RunAsync(Part? only)
    {
        int[] numbers = [.. Enumerable.Range(0, stored)];
        Random.Shared.Shuffle(numbers);
        foreach (var application in Enumerable.Reverse(applications))
        {
            await application.StartAsync();
            await Parallel.ForAsync(0, ActiveGrains, async (number, _) => await WriteActiveAsync(application, number));
            await (only is null or Part.Calls or Part.Overload ? application.FillAsync(numbers)
                : application.Postgres is null ? FillAndChangeAsync(application, numbers)
                : FillByCopiesAsync(application, numbers));
            application.Disks.ForEach(disk => disk.TurnOn(cacheBytes: null, slowness));
        }

        if (only == Part.Overload)
        {
            await CacheATenthAsync();
            foreach (var application in applications)
            {
                await new ColdOverloadBench(UpdateAsync).RunAsync(application);
            }

            return 0;
        }

        await (only >= Part.Stores ? CacheATenthAsync() : MeasureCallsAsync());
        Console.WriteLine($"A silo with a node has {applications[0].WorkingSetBytes / 1e6:N0} MB.");
        if (only != Part.Calls)
        {
            await new WholeStoreBench(applications[0], applications[1], slowness).RunAsync(only == Part.Replacement);
        }

        Console.WriteLine($"{_failed} calls have failed.");
        return _failed == 0 ? 0 : 1;
    }

    private async Task MeasureCallsAsync()
    {
        Console.WriteLine("| nodes; ADO.NET | calls a second | ratio | p99, ms | ratio | disk operations | disk kB |");
        Console.WriteLine("| --- | --- | --- | --- | --- | --- | --- |");
        await MeasureAsync("update, cached", Callers, UpdateAsync);
        await CacheATenthAsync();
        await MeasureAsync("update, cold", Callers, UpdateAsync);
        await MeasureAsync("wake, cold", Callers, WakeAsync);
        await MeasureAsync(
            "active grains beside wakes",
            callers: 4,
            static application => WriteActiveAsync(application, Random.Shared.Next(ActiveGrains)),
            WakesBeside / slowness);
    }

    /// <summary>A tenth of the states change their size, which splits and merges the pages of the file.</summary>
    private async Task FillAndChangeAsync(Application application, int[] numbers)
    {
        await application.FillAsync(numbers);
        await Parallel.ForAsync(
            0,
            stored / 10,
            new ParallelOptions { MaxDegreeOfParallelism = 4 * Callers },
            async (_, _) => await application.Grains.GetGrain<IDocumentGrain>(AnyKey())
                .WriteAsync(Workload.StoredBytes + Random.Shared.Next(-100, 100), leaves: true));
    }

    private async Task CacheATenthAsync()
    {
        foreach (var application in applications)
        {
            var tenth = (long)await application.MeasureStoredBytesAsync() / 10;
            application.Disks.ForEach(disk => disk.TurnOn(tenth, slowness));
        }
    }

    private string AnyKey() => Workload.StoredKey(Random.Shared.Next(stored));

    private Task WakeAsync(Application application) => Workload.WakeAsync(application, AnyKey());

    private Task UpdateAsync(Application application) =>
        application.Grains.GetGrain<IDocumentGrain>(AnyKey()).WriteAsync(Workload.StoredBytes, leaves: true);

    /// <summary>Rates and latencies are medians of the turns. The disks' work includes what follows a turn.</summary>
    private async Task MeasureAsync(string title, int callers, Func<Application, Task> call, int wakes = 0)
    {
        var (before, calls) = (Array.ConvertAll(applications, WorkOf), new long[applications.Length]);
        List<Measurement>[] turns = [[], []];
        for (var round = 0; round < Turns * applications.Length; round++)
        {
            var i = round % applications.Length;
            var (measured, beside) = (new Measurement(applications[i].Processes), new Measurement());
            await Task.WhenAll(
                beside.RunAtRateAsync(wakes, 1.2 * turn, () => WakeAsync(applications[i])),
                measured.RunAsync(callers, turn, (_, _) =>
                {
                    Interlocked.Increment(ref calls[i]);
                    return call(applications[i]);
                }));
            turns[i].Add(measured);
            _failed += measured.Errors + measured.Unknown + beside.Errors + beside.Unknown;
        }

        var rates = Array.ConvertAll(turns, static all => Median(all.Select(static one => one.OpsPerSecond)));
        var p99 = Array.ConvertAll(turns, static all => Median(all.Select(static one => one.Latency(99) ?? 0)));
        var operations = applications.Select((one, i) => (WorkOf(one).Operations - before[i].Operations) / calls[i]);
        var kilobytes = applications.Select((one, i) => (WorkOf(one).Bytes - before[i].Bytes) / 1e3 / calls[i]);
        Console.WriteLine(
            $"| {title} | {Both(rates)} | {rates[0] / rates[1]:N2} | {Both(p99)} | {p99[0] / p99[1]:N2} | " +
            $"{Both(operations)} | {Both(kilobytes)} |");

        static string Both(IEnumerable<double> figures) =>
            string.Join("; ", figures.Select(static figure => figure < 10 ? $"{figure:N1}" : $"{figure:N0}"));
    }
}
