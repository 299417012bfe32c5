using CasPaxos.Checker;
using CasPaxos.Registers;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>
/// Puts load on registers that are always in use and on new registers, while a scenario takes place. Checks the
/// results.
/// </summary>
internal sealed class FaultRun
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(1);

    /// <summary>Longest time of an operation without any fault, on a machine that is not busy.</summary>
    private static readonly TimeSpan Ordinary = TimeSpan.FromMilliseconds(200);

    /// <summary>Without this pause, the load would take the processors from silos that start.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    private readonly ITestOutputHelper _output;
    private readonly MixedLoad _mixed;
    private readonly FreshLoad _fresh;
    private readonly MixedLoad? _victims;
    private TimeSpan _stalled;
    private LoadGaps _longest = new(TimeSpan.Zero, TimeSpan.Zero, "-"); // Since the scenario began.
    private double _pace = 1; // How many times slower the machine is without any fault.

    /// <param name="output">Gets the figures.</param>
    /// <param name="clients">The clients that must not notice the fault.</param>
    /// <param name="seed">The seed for all choices of the workers.</param>
    /// <param name="victims">
    /// Clients of the silo with the fault, on the same registers. Their operations may fail, but their answers must be
    /// right.
    /// </param>
    public FaultRun(
        ITestOutputHelper output,
        IReadOnlyList<IRegisterClient> clients,
        int seed,
        IReadOnlyList<IRegisterClient>? victims = null)
    {
        var prefix = $"{Guid.NewGuid():n}/"; // Other scenarios use the same servers.
        _output = output;
        _mixed = new MixedLoad(clients, registers: 60, workers: 8, seed, prefix) { Pause = Pause };
        _fresh = new FreshLoad(clients, workers: 4, seed, prefix) { Pause = Pause };
        _victims = victims is null
            ? null
            : new MixedLoad(victims, registers: 60, workers: 4, seed, prefix, firstWorker: 100) { Pause = Pause };
    }

    /// <summary>Runs the load until the scenario has ended.</summary>
    public Task DuringAsync(Func<Task> scenario) => LoadAsync(async () =>
    {
        await using var stalls = new MachineStalls();
        await ProgressAsync(operations: 300); // Silos that have just started still compile their code.
        Report("warming up");
        await MeasurePaceAsync("before");
        await scenario();
        await MeasurePaceAsync("after");
        _stalled = stalls.Excess;
    });

    /// <summary>Runs the load until some operations have succeeded before a fault, and some after it.</summary>
    public Task AroundAsync(Func<Task> fault) => LoadAsync(async () =>
    {
        await ProgressAsync(operations: 100);
        await fault();
        await ProgressAsync(operations: 100);
    });

    private async Task LoadAsync(Func<Task> scenario)
    {
        using var stop = new CancellationTokenSource();
        var running = Task.WhenAll(
            _mixed.RunAsync(stop.Token),
            _fresh.RunAsync(stop.Token),
            _victims?.RunAsync(stop.Token) ?? Task.CompletedTask);
        try
        {
            await scenario();
        }
        finally
        {
            await stop.CancelAsync();
            await running;
        }
    }

    private Task ProgressAsync(int operations)
    {
        var wanted = _mixed.Meter.Figures.Succeeded + operations;
        return Eventually.HoldsAsync(() => Task.FromResult(_mixed.Meter.Figures.Succeeded >= wanted));
    }

    /// <summary>
    /// Measures how slow the machine is without a fault, before and after the scenario. The slower result counts,
    /// because other programs may have started in between.
    /// </summary>
    private async Task MeasurePaceAsync(string when)
    {
        await Task.Delay(1000);
        var (mixed, fresh) = Report(when);
        var longest = mixed.OfOneKey > fresh.OfOneKey ? mixed.OfOneKey : fresh.OfOneKey;
        _pace = Math.Max(_pace, longest / Ordinary);
    }

    /// <summary>The median of the load's operations since the last step, in milliseconds.</summary>
    public double Median { get; private set; }

    /// <summary>Takes one step of the scenario, waits for its consequences, and prints the figures.</summary>
    public async Task StepAsync(string what, Func<Task> action, int milliseconds)
    {
        await action();
        await Task.Delay(milliseconds);
        var (mixed, fresh) = Report(what);
        _longest = _longest.With(mixed.Any, mixed.OfOneKey, mixed.Key).With(fresh.Any, fresh.OfOneKey, fresh.Key);
    }

    /// <summary>Reads every register of the load again. All acknowledged changes must be there.</summary>
    public Task ReadAllAsync() => _mixed.ReadAllAsync();

    /// <summary>
    /// Checks that no operation failed, and that the history is linearizable. The timing campaign also checks that no
    /// gap lasted a second.
    /// </summary>
    public void AssertGood()
    {
        AssertNoFailure();
        var limit = (Limit * _pace) + _stalled;
        Timing.RequireBelow(_longest.Any, limit, "The longest gap without any success");
        Timing.RequireBelow(_longest.OfOneKey, limit, $"The longest gap without a success on {_longest.Key}");
        AssertLinearizable();
    }

    /// <summary>Checks that no operation failed, however long it took.</summary>
    public void AssertNoFailure()
    {
        var failures = _mixed.Meter.Failures.Concat(_fresh.Meter.Failures).ToList();
        _output.WriteLine(string.Create(
            System.Globalization.CultureInfo.InvariantCulture,
            $"the machine stalled for {_stalled.TotalMilliseconds:N0} ms, " +
            $"was {_pace:N1} times as slow as one that has room; {failures.Count} operations failed"));
        Assert.True(failures.Count == 0, string.Join('\n', failures.Take(20)));
    }

    /// <summary>Checks the history of all clients together.</summary>
    public void AssertLinearizable()
    {
        Assert.True(_mixed.Meter.Figures.Succeeded > 50, "the load did next to nothing");
        Assert.True(_fresh.Meter.Figures.Succeeded > 20, "the load on new registers did next to nothing");
        if (_victims is not null)
        {
            var figures = _victims.Meter.Figures;
            _output.WriteLine($"clients of the victim: {figures.Succeeded} succeeded, {figures.Failed} failed");
        }

        IEnumerable<HistoryOperation> history =
            [.. _mixed.Meter.History, .. _fresh.Meter.History, .. _victims?.Meter.History ?? []];
        var verdict = LinearizabilityChecker.Check([.. history.OrderBy(operation => operation.Start)]);
        Assert.True(verdict is CheckResult.Linearizable, verdict.ToString());
    }

    private (LoadGaps Mixed, LoadGaps Fresh) Report(string what)
    {
        var (mixed, fresh) = (_mixed.Meter.TakeGaps(), _fresh.Meter.TakeGaps());
        var latencies = _mixed.Meter.TakeLatencies();
        Median = LoadMeter.Percentile(latencies, 0.5);
        var freshLatencies = _fresh.Meter.TakeLatencies();
        _output.WriteLine(string.Create(
            System.Globalization.CultureInfo.InvariantCulture,
            $"{what,-34} {latencies.Length + freshLatencies.Length,6} operations; " +
            $"median {Median:N1} ms, " +
            $"of new registers {LoadMeter.Percentile(freshLatencies, 0.5):N1} ms; longest gap " +
            $"{mixed.Any.TotalMilliseconds:N0} ms, of one register {mixed.OfOneKey.TotalMilliseconds:N0} ms, " +
            $"of new registers {fresh.Any.TotalMilliseconds:N0} ms, of one {fresh.OfOneKey.TotalMilliseconds:N0} ms"));
        return (mixed, fresh);
    }
}
