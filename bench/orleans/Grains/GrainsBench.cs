using System.Diagnostics;

namespace CasPaxos.Bench;

/// <summary>
/// Compares the same ordinary application on several systems. They take turns, so that a machine that becomes slower or
/// faster affects all of them alike.
/// </summary>
internal sealed class GrainsBench(JsonLines json)
{
    public const string Burst = "burst";

    public const string Size = "size";

    private const int Customers = 4000;
    private const int Turns = 4;

    /// <summary>Lets a system finish its background work before the turn of the next one.</summary>
    private static readonly TimeSpan Rest = TimeSpan.FromMilliseconds(200);

    private readonly List<Application> _applications = [];
    private readonly Report _details = new("grains", json);
    private readonly List<string> _rates = [];
    private readonly List<string> _costs = [];
    private int _failed;

    /// <summary>The names of the workloads to run.</summary>
    public required string[] Workloads { get; init; }

    /// <summary>The measured time of each workload on each system.</summary>
    public required int Seconds { get; init; }

    /// <summary>How often each workload is measured, on the same silos.</summary>
    public required int Runs { get; init; }

    public required int Stored { get; init; }

    public required int BurstGrains { get; init; }

    /// <summary>The folder that gets the logs of the silos; null for none.</summary>
    public required DirectoryInfo? Logs { get; init; }

    /// <summary>Runs the workloads, and prints the results.</summary>
    /// <returns>1 if a call to the first system has failed, otherwise 0.</returns>
    public async Task<int> RunAsync(GrainSystem[] systems)
    {
        try
        {
            await StartAsync(systems);
            if (Workloads.Contains(Size))
            {
                AddCost(
                    $"one copy of {Customers:N0} customers with 300 orders, MB",
                    await Task.WhenAll(_applications.Select(StoreCustomersAsync)));
            }

            await Task.WhenAll(_applications.Select(FillAsync));
            foreach (var workload in Workload.All(Stored).Where(workload => Workloads.Contains(workload.Name)))
            {
                await AddRatesAsync(workload);
            }

            AddCost("working set of a silo, MB", _applications.Select(one => one.WorkingSetBytes / 1e6));
            AddCost("warnings and errors in the logs, kB", _applications.Select(one => one.LogBytes / 1e3));
            if (Workloads.Contains(LargeNeighbour.Name))
            {
                var results = await LargeNeighbour.MeasureAsync(_applications, TimeSpan.FromSeconds(Seconds));
                _failed += results[0].Failed;
                LargeNeighbour.Report(results, AddCost);
            }

            Print();
            return _failed == 0 ? 0 : 1;
        }
        finally
        {
            foreach (var application in _applications)
            {
                if (Logs is not null)
                {
                    application.CopyLogs(Logs);
                }

                await application.DisposeAsync();
            }
        }
    }

    /// <summary>Starts the systems. Each gets its burst as soon as its silos have started.</summary>
    private async Task StartAsync(GrainSystem[] systems)
    {
        var bursts = new List<(double Seconds, double Failed)>();
        foreach (var system in systems)
        {
            var application = new Application(system)
            {
                Extras = Workloads.Any(static name => name.StartsWith("transfer", StringComparison.Ordinal))
                    ? SiloExtras.Transactions
                    : SiloExtras.None,
            };
            _applications.Add(application);
            await application.StartAsync();
            if (Workloads.Contains(Burst))
            {
                bursts.Add(await BurstAsync(application));
            }
        }

        if (bursts.Count > 0)
        {
            _failed += (int)bursts[0].Failed;
            AddCost($"burst of {BurstGrains:N0} new grains on cold silos, s", bursts.Select(burst => burst.Seconds));
            AddCost("failed calls in the burst", bursts.Select(burst => burst.Failed));
        }
    }

    private async Task<(double Seconds, double Failed)> BurstAsync(Application application)
    {
        var clock = Stopwatch.StartNew();
        var calls = Enumerable.Range(0, BurstGrains)
            .Select(number => application.Grains.GetGrain<IDocumentGrain>($"b/{number}").WriteAsync(128, leaves: false))
            .ToArray();
        await Task.WhenAll(calls).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var seconds = clock.Elapsed.TotalSeconds;
        var failures = calls.Select(call => call.Exception?.GetBaseException()).OfType<Exception>().ToList();
        Console.Error.WriteLine($"burst, {application.Name}: {seconds:N1} s, {failures.Count:N0} failed");
        foreach (var kind in failures.GroupBy(failure => failure.GetType().Name))
        {
            Console.Error.WriteLine($"  {kind.Count():N0} {kind.Key}: {kind.First().Message}");
        }

        return (seconds, calls.Count(call => !call.IsCompletedSuccessfully));
    }

    private static async Task<double> StoreCustomersAsync(Application application)
    {
        await Parallel.ForAsync(0, Customers, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (i, _) =>
            await application.Grains.GetGrain<ICustomerGrain>($"s/{i}").EditAsync(orders: 300, leaves: true));
        return await application.MeasureStoredBytesAsync() / 1e6;
    }

    private Task FillAsync(Application application) =>
        application.FillAsync(Enumerable.Range(0, Workloads is [Burst or Size or LargeNeighbour.Name] ? 0 : Stored));

    private async Task AddRatesAsync(Workload workload)
    {
        var (calls, runs) = (new long[_applications.Count], new List<double[]>());
        while (runs.Count < Runs)
        {
            runs.Add(await MeasureAsync(workload, calls));
        }

        _rates.Add(Row(
            $"{workload.Title}, {workload.Callers} {(workload.Callers == 1 ? "caller" : "callers")}",
            [.. _applications.Select((_, i) => runs.Select(run => run[i]).Order().ElementAt(Runs / 2))]));
    }

    /// <summary>Returns the calls a second of each system. <paramref name="calls"/> counts those of all runs.</summary>
    private async Task<double[]> MeasureAsync(Workload workload, long[] calls)
    {
        var turn = TimeSpan.FromSeconds(Seconds) / Turns;
        Measurement[] measured = [.. _applications.Select(application => new Measurement(application.Processes))];
        var order = Enumerable.Range(0, _applications.Count).ToArray();
        foreach (var i in order.Where(i => calls[i] == 0))
        {
            await Parallel.ForAsync(
                0,
                workload.FirstCalls,
                new ParallelOptions { MaxDegreeOfParallelism = 32 },
                async (_, _) => await CallAsync(i));
            await Measurement.OfAsync(workload.Callers, turn, (_, _) => CallAsync(i));
        }

        for (var round = 0; round < Turns; round++)
        {
            foreach (var i in order)
            {
                await Task.Delay(Rest);
                await measured[i].RunAsync(workload.Callers, turn, (_, _) => CallAsync(i));
            }

            Array.Reverse(order); // So that no system always follows the same other one.
        }

        _failed += measured[0].Errors + measured[0].Unknown;
        _details.Add(
            workload.Name,
            workload.Callers,
            _applications[0].Name,
            measured[0],
            [.. _applications.Select(application => application.Name).Zip(measured).Skip(1)]);
        return [.. measured.Select(one => one.OpsPerSecond)];

        Task CallAsync(int i) => workload.CallAsync(_applications[i], Interlocked.Increment(ref calls[i]) - 1);
    }

    private void AddCost(string title, IEnumerable<double> figures)
    {
        double[] all = [.. figures];
        _costs.Add(Row(title, all));
        json.Add(new { bench = "grains", cost = title, of = _applications.Select(one => one.Name), figures = all });
    }

    private static string Row(string title, double[] figures) => Row(
    [
        title,
        .. figures.Select(figure => figure < 100 ? $"{figure:0.##}" : $"{figure:N0}"),
        .. figures.Skip(1).Select(figure => figure == 0 ? "" : $"{figures[0] / figure:N2}"),
    ]);

    private static string Row(string[] cells) => $"| {string.Join(" | ", cells)} |";

    /// <summary>Prints the details, and then tables in Markdown.</summary>
    private void Print()
    {
        _details.Print();
        string[] names = [.. _applications.Select(application => application.Name)];
        string[] columns = [.. names, .. names.Skip(1).Select(name => $"{names[0]} / {name}")];
        var rates = $"calls a second, {Stored:N0} stored grains";
        foreach (var (title, rows) in new[] { (rates, _rates), ("cost", _costs) })
        {
            Console.WriteLine();
            Console.WriteLine(Row([title, .. columns]));
            Console.WriteLine(Row(["---", .. columns.Select(_ => "---")]));
            rows.ForEach(Console.WriteLine);
        }
    }
}
