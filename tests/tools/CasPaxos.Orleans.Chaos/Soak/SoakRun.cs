using System.CommandLine;
using CasPaxos.Orleans.Chaos.Application;
using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Keeps three silos under a steady load, and watches what grows.</summary>
internal static class SoakRun
{
    private const int Samples = 240;

    /// <summary>Two in each quarter, so that the quarters can be compared.</summary>
    private const int Restarts = 8;

    public static Command CreateCommand()
    {
        var command = new CampaignCommand(
            "soak",
            "Runs an application with a constant amount of live data on three nodes. No size may keep growing, " +
            "nothing acknowledged may be lost, and no silo may end by itself.");
        var minutes = command.Number("--minutes", "The duration of the load.", 120, 1, 10_000);
        var rate = command.Number("--rate", "How many grains are made in a second.", 50, 1, 2_000);
        var cold = command.Number("--cold", "Stores so many states first, on modelled disks.", 0, 0, 50_000_000);
        var plot = command.Option("--plot", "The SVG file with the curves so far.", "artifacts/soak.svg");
        return command.Runs(() =>
        {
            var duration = TimeSpan.FromMinutes(minutes());
            var options = new SiloProcessClusterOptions
            {
                Settings = SettingsFor(duration),
                Disks = cold() > 0 ? DiskKind.Modelled : DiskKind.Ordinary,
                HasPatientCommands = false,
            };
            var cluster = new ApplicationCluster(options, [.. SoakLoad.Workloads, Features.Archive], isHurried: false);
            return cluster.RunAsync(() => RunAsync(cluster, duration, rate(), cold(), new(plot())));
        });
    }

    private static async Task<bool> RunAsync(
        ApplicationCluster cluster, TimeSpan duration, int rate, int stored, FileInfo plot)
    {
        var (load, samples, report) = (new SoakLoad(cluster, rate), new SoakSamples(cluster), new Report());
        var cold = stored > 0 ? new ColdSoak(cluster, stored) : null;
        await cluster.ListenAsync(load.Observe);
        plot.Directory!.Create();
        Report.Line($"The curves are in {plot.FullName}.");
        await StartAsync(cluster, cold);
        using var end = new CancellationTokenSource(duration);
        var starts = cluster.Silos.Count * (cold is null ? 1 : 2); // Cold silos have started twice.
        var restarting = cold?.ActAsync(duration / 20) ?? RestartAsync(cluster, duration / Restarts, end.Token);
        var waking = cold?.LoadAsync(rate, end.Token) ?? Task.CompletedTask;
        await Task.WhenAll(load.RunAsync(end.Token), waking, SampleAsync(end.Token), restarting);
        report.Add(await load.CheckAsync());
        report.Add(cold is null ? [] : await cold.CheckAsync());
        var unplanned = cluster.Silos.Sum(static silo => silo.Starts.Count) - starts - await restarting;
        report.Require(unplanned <= 0, $"{unplanned} silos have ended by themselves, as after a false eviction.");
        samples.All.ToList().ForEach(static series => Report.Line($"  {series}"));

        // By default, journals and the markers of cleared states are kept, so the sizes must grow.
        foreach (var series in samples.All.Where(static one => one.IsSize && !CampaignDefaults.AreKept))
        {
            report.Require(!series.KeepsGrowing, $"This size keeps growing: {series.Name}.");
            report.Require(series.Values.Max() > 0, $"This size was never seen: {series.Name}.");
        }

        return report.IsClean;

        async Task SampleAsync(CancellationToken end)
        {
            using var timer = new PeriodicTimer(duration / Samples);
            while (await timer.WaitForNextTickAsync(CancellationToken.None) && !end.IsCancellationRequested)
            {
                await samples.TakeAsync(load.TakeTimes());
                await File.WriteAllTextAsync(plot.FullName, SoakPlot.Draw(samples.All), CancellationToken.None);
            }
        }
    }

    private static async Task StartAsync(ApplicationCluster cluster, ColdSoak? cold)
    {
        // Cold states are stored before the backups begin, so that these must read them from the disk.
        await (cold is null ? cluster.PrepareAsync() : cold.FillAsync());
        cluster.Set("Service:BackupDirectory", cluster.Scope.PathOf("backups"));
        cluster.Set("Service:ContinuousBackup", cluster.Scope.PathOf("continuous"));
        await cluster.StartAsync(cold is null ? null : static () => Task.CompletedTask);
        await (cold?.WatchIdleDisksAsync() ?? Task.CompletedTask);
    }

    /// <summary>Tombstones and backups must reach their steady state within the first quarter.</summary>
    private static Dictionary<string, string> SettingsFor(TimeSpan duration) => CampaignDefaults.Drop(
        new()
        {
            ["Service:TombstoneAge"] = $"{duration / 20}",
            ["Service:EraseInterval"] = $"{duration / 120}",
            ["Service:BackupInterval"] = $"{duration / 12}",
        },
        "Service:TombstoneAge", "Service:EraseInterval", "Service:BackupInterval");

    /// <summary>Stops and kills by turns. It is always the same silo, so the others can show a leak.</summary>
    /// <returns>The number of restarts.</returns>
    private static async Task<int> RestartAsync(ApplicationCluster cluster, TimeSpan period, CancellationToken end)
    {
        var (silo, due) = (cluster.Hosts[^1], Task.Delay(period / 2, end));
        for (var count = 0; ; count++)
        {
            await due.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (end.IsCancellationRequested)
            {
                return count;
            }

            due = Task.Delay(period, end);
            var isOrderly = count % 2 == 0;
            Report.Line($"Silo {silo.Number} is {(isOrderly ? "stopped" : "killed")}, and started again.");
            await silo.HoldDownAsync(isOrderly);
            silo.Release();
            await cluster.WaitUntilReadyAsync([silo]);
        }
    }
}
