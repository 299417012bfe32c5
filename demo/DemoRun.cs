using System.Diagnostics;
using System.Globalization;
using CasPaxos.Checker;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing.Load;

namespace CasPaxos.Demo;

/// <summary>Runs a load with events, prints its figures every second, and checks every answer.</summary>
internal static class DemoRun
{
    private const int Clients = 3;
    private const string Header = "   time     ops/s   median      99 %   failed   longest gap so far";

    public static void Say(string line) => Console.WriteLine(line);

    /// <param name="cluster">The silos.</param>
    /// <param name="settings">Of the load on registers.</param>
    /// <param name="events">What happens meanwhile.</param>
    /// <param name="orders">The load on grains; null if the silos have none.</param>
    /// <returns>True if no operation failed, nothing was lost, and the history is linearizable.</returns>
    public static async Task<bool> RunAsync(
        SiloProcessCluster cluster, DemoSettings settings, IReadOnlyList<DemoEvent> events, OrderLoad? orders = null)
    {
        await using var clients = await SiloClients.OfAllAsync(cluster, Clients);
        Say($"Load for {settings.Seconds} s: {Clients} clients, {settings.Workers} concurrent operations, " +
            $"{settings.Registers} registers.");
        Say("Operations: read, put, create, compare-and-swap, delete, increment, append.");
        if (orders is not null)
        {
            Say($"Beside them, customers order from {OrderLoad.Carts} cart grains. Each cart stores its orders, " +
                "publishes them on a stream, and has a reminder.");
        }

        var load = new MixedLoad(clients.Registers, settings.Registers, settings.Workers, settings.Seed);
        using var stop = new CancellationTokenSource();
        var running = Task.WhenAll(load.RunAsync(stop.Token), orders?.RunAsync(stop.Token) ?? Task.CompletedTask);
        Say("");
        Say(Header + (orders is null ? "" : "   orders so far"));
        await Timeline.RunAsync(
            settings.Seconds,
            events,
            (elapsed, since) => Line(load.Meter, elapsed, since) + $"{orders?.Meter.Figures.Succeeded,21:N0}".TrimEnd(),
            Say);
        await stop.CancelAsync();
        await running;
        Say("");
        var areOrdersKept = orders is null || await orders.JudgeAsync();
        return await JudgeAsync(load.Meter, [.. load.Meter.History, .. orders?.Meter.History ?? []], settings.Export)
            && areOrdersKept;
    }

    private static async Task<bool> JudgeAsync(LoadMeter meter, HistoryOperation[] history, FileInfo? export)
    {
        var figures = meter.Figures;
        var latencies = meter.AllLatencies();
        Say($"Registers       {figures.Succeeded + figures.Failed:N0} operations, of which {figures.Failed:N0} failed");
        Say($"Latency         {Milliseconds(latencies, 0.5)} median, {Milliseconds(latencies, 0.99)} at 99 %, " +
            $"{Milliseconds(latencies, 1)} at the most");
        Say($"Longest gap     {figures.LongestGap.TotalMilliseconds:N0} ms in which no operation succeeded");
        Say($"                {figures.LongestKeyGap.TotalMilliseconds:N0} ms in which none succeeded on one " +
            $"register that was in use ({figures.GapKey})");
        foreach (var failure in meter.Failures.Take(5))
        {
            Say($"Failed          {failure}");
        }

        Say("Checking the whole history for linearizability ...");
        if (export is not null)
        {
            await using var file = export.CreateText();
            History.Write(file, history);
            Say($"                written to {export.Name}");
        }

        var clock = Stopwatch.StartNew();
        var verdict = LinearizabilityChecker.Check(history);
        Say(verdict is CheckResult.Linearizable
            ? $"Verdict         LINEARIZABLE (checked in {clock.Elapsed.TotalSeconds:N1} s)"
            : $"Verdict         NOT SHOWN TO BE LINEARIZABLE\n{verdict}");
        return verdict is CheckResult.Linearizable && figures is { Failed: 0, Succeeded: > 0 };
    }

    private static string Line(LoadMeter meter, TimeSpan elapsed, TimeSpan since)
    {
        var latencies = meter.TakeLatencies();
        var rate = latencies.Length / since.TotalSeconds;
        var figures = meter.Figures;
        var (median, most) = (LoadMeter.Percentile(latencies, 0.5), LoadMeter.Percentile(latencies, 0.99));
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{elapsed.TotalSeconds,5:N0} s {rate,9:N0} {median,5:N1} ms {most,6:N1} ms {figures.Failed,8:N0} " +
            $"{figures.LongestGap.TotalMilliseconds,12:N0} ms");
    }

    private static string Milliseconds(long[] sorted, double share) =>
        string.Create(CultureInfo.InvariantCulture, $"{LoadMeter.Percentile(sorted, share):N1} ms");
}
