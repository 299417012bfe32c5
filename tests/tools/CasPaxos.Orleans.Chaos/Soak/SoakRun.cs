using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Keeps three silos under a steady load, and watches what grows.</summary>
internal static class SoakRun
{
    private const int Samples = 240;

    /// <summary>Two in each quarter, so that the quarters can be compared.</summary>
    private const int Restarts = 8;

    /// <returns>The problems.</returns>
    public static async Task<List<string>> RunAsync(TimeSpan duration, int rate, int stored, FileInfo plot)
    {
        var settings = SettingsFor(duration);
        var cluster = new EventCluster(network: null, settings) { Patience = TimeSpan.FromMinutes(3) };
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var (load, samples) = (new SoakLoad(cluster, http, rate), new SoakSamples(cluster, http));
        var cold = stored > 0 ? new ColdSoak(cluster, http, stored) : null;
        await using var server = ReportServer.Create(settings["Reporter"], load.Observe);
        await server.StartAsync();
        plot.Directory!.Create();
        EventRun.Report($"The curves are in {plot.FullName}. After a problem, the logs stay in {cluster.Folder}.");
        List<string> problems = [];
        try
        {
            await StartAsync(cluster, settings, cold);
            using var end = new CancellationTokenSource(duration);
            var starts = cluster.Nodes.Count * (cold is null ? 1 : 2); // Cold silos have started twice.
            var restarting = cold?.ActAsync(duration / 20) ?? RestartAsync(cluster, duration / Restarts, end.Token);
            var waking = cold?.LoadAsync(rate, end.Token) ?? Task.CompletedTask;
            await Task.WhenAll(load.RunAsync(end.Token), waking, SampleAsync(end.Token), restarting);
            problems.AddRange(await load.CheckAsync());
            problems.AddRange(cold is null ? [] : await cold.CheckAsync());
            if (cluster.Starts - starts - await restarting is > 0 and var unplanned)
            {
                problems.Add($"Silos have ended by themselves, as after a false eviction: {unplanned} times.");
            }
        }
        catch (Exception failure) when (failure is TimeoutException or InvalidOperationException)
        {
            problems.Add(failure.Message);
        }
        finally
        {
            await cluster.DisposeAsync();
        }

        return Conclude(problems, samples.All, cluster.Folder);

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

    private static async Task StartAsync(EventCluster cluster, Dictionary<string, string> settings, ColdSoak? cold)
    {
        if (cold is null)
        {
            AddBackups();
            await InitializeAsync();
            return;
        }

        // The backups begin after the states are stored, so they must read them from the disk.
        await cluster.AddCloudDisksAsync(teams: 1);
        await InitializeAsync();
        await cold.FillAsync();
        AddBackups();
        cluster.Nodes.ToList().ForEach(static node => node.Release());
        await cluster.WaitUntilReadyAsync(cluster.Nodes);
        await cold.WatchIdleDisksAsync();

        void AddBackups()
        {
            settings["Service:BackupDirectory"] = Path.Combine(cluster.Folder.FullName, "backups");
            settings["Service:ContinuousBackup"] = Path.Combine(cluster.Folder.FullName, "continuous");
        }

        async Task InitializeAsync()
        {
            await cluster.StartAsync(AppContext.BaseDirectory, teams: 1, hasDisks: false, hasClock: false);
            await TestNodes.InitializeAsync([.. cluster.Nodes.Select(static node => node.Node)]);
            await cluster.WaitUntilReadyAsync(cluster.Nodes);
        }
    }

    /// <summary>Tombstones and backups must reach their steady state within the first quarter.</summary>
    private static Dictionary<string, string> SettingsFor(TimeSpan duration) => CampaignDefaults.Drop(
        new()
        {
            ["Reporter"] = $"http://127.0.0.1:{FreePorts.Next()}",
            ["Workloads"] = string.Join(' ', SoakLoad.Workloads.Append(Application.Features.Archive)),
            ["Silo:KeepsTimeouts"] = "true",
            ["Service:TombstoneAge"] = $"{duration / 20}",
            ["Service:EraseInterval"] = $"{duration / 120}",
            ["Service:BackupInterval"] = $"{duration / 12}",
        },
        "Service:TombstoneAge", "Service:EraseInterval", "Service:BackupInterval");

    /// <summary>Stops and kills by turns. It is always the same silo, so the others can show a leak.</summary>
    /// <returns>The number of restarts.</returns>
    private static async Task<int> RestartAsync(EventCluster cluster, TimeSpan period, CancellationToken end)
    {
        var (silo, due) = (cluster.Nodes[^1], Task.Delay(period / 2, end));
        for (var count = 0; ; count++)
        {
            await due.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (end.IsCancellationRequested)
            {
                return count;
            }

            due = Task.Delay(period, end);
            var isOrderly = count % 2 == 0;
            EventRun.Report($"Silo {silo.Place} is {(isOrderly ? "stopped" : "killed")}, and started again.");
            await silo.HoldDownAsync(isOrderly);
            silo.Release();
            await cluster.WaitUntilReadyAsync([silo]);
        }
    }

    private static List<string> Conclude(List<string> problems, IEnumerable<Series> all, DirectoryInfo logs)
    {
        foreach (var series in all)
        {
            EventRun.Report($"  {series}");
            if (CampaignDefaults.AreKept)
            {
                continue; // By default, journals and the markers of cleared states are kept, so the sizes must grow.
            }

            if (series.KeepsGrowing)
            {
                problems.Add($"This size keeps growing: {series.Name}.");
            }
            else if (series.IsSize && series.Values.Max() == 0)
            {
                problems.Add($"This size was never seen: {series.Name}.");
            }
        }

        if (problems.Count == 0)
        {
            logs.Delete(recursive: true);
        }

        return problems;
    }
}
