using System.Diagnostics;
using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.AspNetCore.Builder;

namespace CasPaxos.Orleans.Chaos;

/// <summary>One cluster with the workloads, which lives through one round after the other.</summary>
internal sealed class EventRun : IAsyncDisposable
{
    private readonly HttpClient _http =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(8) };

    private readonly Timeline _timeline = new();
    private readonly WebApplication _server;
    private readonly EventOperator _commands;
    private readonly List<Workload> _workloads;
    private readonly ArchiveLoad? _archive;
    private HandOvers? _handOvers;

    /// <param name="cold">So many further states are stored, on modelled network disks; 0 for neither.</param>
    public EventRun(SiloNetwork? network, string[] workloads, TimeSpan patience, int cold)
    {
        var url = $"http://{network?.Host ?? IPAddress.Loopback}:{FreePorts.Next()}";
        string[] features = cold > 0 ? [.. workloads, Application.Features.Archive] : workloads;
        Cluster = new(network, new() { ["Reporter"] = url, ["Workloads"] = string.Join(' ', features) })
        {
            Patience = patience,
        };
        _commands = new(Cluster, _timeline) { CommandTime = cold > 0 ? TimeSpan.FromHours(1) : null };
        _archive = cold > 0 ? new(Cluster, _http, cold) : null;
        _workloads = [.. workloads.Select(name => Workload.Create(new Silos(Cluster, _http, name), _timeline))];
        _workloads.OfType<JobWorkload>().ToList().ForEach(jobs => jobs.ResumeAsync = _commands.ResumeJobsAsync);
        _server = ReportServer.Create(url, (name, text) => _workloads.Single(one => one.Name == name).Observe(text));
    }

    public EventCluster Cluster { get; }

    public static void Report(string text) => Console.WriteLine($"{DateTime.Now:HH:mm:ss}  {text}");

    /// <param name="rounds">All rounds that may follow. Only the first can be an upgrade.</param>
    public async Task StartAsync(IReadOnlyList<Round> rounds, int teams)
    {
        await _server.StartAsync();
        await Cluster.AddCloudDisksAsync(_archive is null ? 0 : teams);
        await Cluster.StartAsync(
            rounds[0].Has(Incident.Upgrade) ? await Baseline.BuildApplicationAsync() : AppContext.BaseDirectory,
            teams,
            hasDisks: rounds.Any(static round => round.Has(Incident.FullDisk, Incident.Outage))
                && _archive is null && Cluster.Databases is null && await NodeDisk.SkipReasonAsync() is null,
            hasClock: rounds.Any(static round => round.Has(Incident.Clock)));
        await _commands.InitializeAsync();
        await Cluster.WaitUntilReadyAsync(Cluster.Nodes);
        await (_archive?.FillAsync() ?? Task.CompletedTask);

        // A database server has a cache of its own.
        Cluster.CloudDisks.ForEach(disk => disk.TurnOn(Cluster.Databases is null ? Cluster.StoreBytes / 10 : 0));
    }

    /// <param name="isControl">True to keep a restore from the judge.</param>
    /// <returns>The problems, each after the name of its workload.</returns>
    public async Task<List<string>> RunAsync(Round round, int seed, bool isControl)
    {
        var began = Stopwatch.GetTimestamp();
        Report($"{round}");
        await Task.WhenAll(_workloads.Select(static workload => workload.PrepareAsync()));
        using var stop = new CancellationTokenSource();
        var load = Task.WhenAll(_workloads.Select(workload => workload.RunAsync(stop.Token))
            .Append(_archive?.TouchAsync(stop.Token) ?? Task.CompletedTask));
        try
        {
            await WaitForProgressAsync(each: 3);
            if (round.Has(Incident.Undo, Incident.Restore))
            {
                await (FindHandOvers()?.WaitUntilUnderWayAsync() ?? Task.CompletedTask);
                await _commands.BackUpAsync();
                await WaitForProgressAsync(each: 3);
            }

            var streams = _workloads.OfType<StreamWorkload>().SingleOrDefault();
            var incidents = new Incidents(round, round.CreateRandom(seed), Cluster, _commands, _timeline, streams)
            {
                IsControl = isControl,
                HandOvers = FindHandOvers(),
            };
            await incidents.CauseAsync();
            await Cluster.WaitUntilReadyAsync(Cluster.Nodes);
            await (CampaignDefaults.AreKept && round.Has(Incident.KillAll) ? PoisonAsync() : Task.CompletedTask);
            Report("  The events have ended.");
            await FinishHandOverAsync();
            await WaitForProgressAsync(each: 3);
        }
        finally
        {
            await stop.CancelAsync();
            await load;
        }

        // The control waits for work that will never be done.
        Cluster.Patience = isControl ? TimeSpan.FromSeconds(12) : Cluster.Patience;
        await (_archive?.CheckAsync() ?? Task.CompletedTask);
        var counts = await Task.WhenAll(_workloads.Select(CheckAsync));
        Report($"  {Stopwatch.GetElapsedTime(began).TotalSeconds:N0} s. Numbers checked: {string.Join(", ", counts)}.");
        return [.. _workloads.SelectMany(static one => one.Problems.Take(8).Select(text => $"{one.Name}: {text}"))];
    }

    public async ValueTask DisposeAsync()
    {
        await (_handOvers?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _commands.DisposeAsync();
        await Cluster.DisposeAsync();
        await _server.DisposeAsync();
        _http.Dispose();
    }

    private static async Task<string> CheckAsync(Workload workload)
    {
        try
        {
            workload.CheckOutages();
            return $"{workload.Name} {await workload.CheckAsync()}";
        }
        catch (TimeoutException silence)
        {
            workload.Problems.Enqueue(silence.Message);
            return $"{workload.Name} none";
        }
    }

    private Task PoisonAsync() => _workloads.OfType<JobWorkload>().SingleOrDefault()?.PoisonAsync(async () =>
    {
        Report("  All silos are killed again while jobs run.");
        await Task.WhenAll(Cluster.Nodes.Select(static node => node.HoldDownAsync()));
        Cluster.Nodes.ToList().ForEach(static node => node.Release());
        await Cluster.WaitUntilReadyAsync(Cluster.Nodes);
    }) ?? Task.CompletedTask;

    /// <returns>Null while there is only one team.</returns>
    private HandOvers? FindHandOvers() =>
        _handOvers ??= Cluster.Teams > 1 ? new HandOvers(_commands.ConnectAsync, seconds: 6) : null;

    /// <summary>The judge is to read at the takers what the givers had during the events.</summary>
    private async Task FinishHandOverAsync()
    {
        if (_handOvers is { } handOvers)
        {
            await handOvers.WaitUntilMovedAsync(moreThan: handOvers.Moved);
            Report($"  A hand-over has ended. So far, {handOvers.Moved:N0} partitions have moved.");
        }
    }

    private Task WaitForProgressAsync(int each) =>
        Task.WhenAll(_workloads.Select(workload => workload.WaitForProgressAsync(each)));
}
