using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>One cluster with the workloads, which lives through one round after the other.</summary>
/// <param name="cold">So many further states are stored, on modelled network disks; 0 for neither.</param>
internal sealed class EventRun(ApplicationCluster cluster, string[] workloads, int cold)
{
    private readonly Timeline _timeline = new();
    private readonly ArchiveLoad? _archive = cold > 0 ? new(cluster, cold, seconds: 8) : null;
    private List<Workload> _workloads = [];
    private HandOvers? _handOvers;
    private FakeClock? _clock;

    private EventOperator Commands =>
        field ??= new(cluster, _timeline) { CommandTime = cold > 0 ? TimeSpan.FromHours(1) : null };

    /// <param name="clockHours">How far the clock of the first silo is to jump; 0 for a real clock.</param>
    public async Task StartAsync(int clockHours)
    {
        _workloads = [.. workloads.Select(name => Workload.Create(new Silos(cluster, name), _timeline))];
        _workloads.OfType<JobWorkload>().ToList().ForEach(jobs => jobs.ResumeAsync = Commands.ResumeJobsAsync);
        await cluster.ListenAsync((name, text) => _workloads.Single(one => one.Name == name).Observe(text));
        await cluster.PrepareAsync();
        if (clockHours > 0)
        {
            var first = cluster.Silos[0];
            _clock = cluster.Scope.AddServer(
                new FakeClock(cluster.Scope.PathOf("clock"), clockHours),
                _ => Task.Run(() => first.Starts.ToList().ForEach(FakeClock.CleanUpAfter)));
            _clock.Set(offset: 0);
            first.Launcher = [.. first.Launcher, .. _clock.Launcher];
        }

        await cluster.StartAsync(Commands.InitializeAsync);
        await (_archive?.FillAsync() ?? Task.CompletedTask);

        // A database server has a cache of its own.
        cluster.CloudDisks.ForEach(disk => disk.TurnOn(cluster.HasDatabases ? 0 : cluster.StoreBytes / 10));
    }

    /// <param name="isControl">True to keep a restore from the judge.</param>
    /// <returns>The problems, each after the name of its workload.</returns>
    public async Task<List<string>> RunAsync(Round round, int seed, bool isControl)
    {
        var began = Stopwatch.GetTimestamp();
        Report.Line($"{round}");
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
                await Commands.BackUpAsync();
                await WaitForProgressAsync(each: 3);
            }

            var streams = _workloads.OfType<StreamWorkload>().SingleOrDefault();
            var incidents = new Incidents(round, round.CreateRandom(seed), cluster, Commands, _timeline, streams)
            {
                IsControl = isControl,
                Clock = _clock,
                HandOvers = FindHandOvers(),
            };
            await incidents.CauseAsync();
            await cluster.WaitUntilReadyAsync(cluster.Hosts);
            await (CampaignDefaults.AreKept && round.Has(Incident.KillAll) ? PoisonAsync() : Task.CompletedTask);
            Report.Line("  The events have ended.");
            await FinishHandOverAsync();
            await WaitForProgressAsync(each: 3);
        }
        finally
        {
            await stop.CancelAsync();
            await load;
        }

        // The control waits for work that will never be done.
        cluster.Patience = isControl ? TimeSpan.FromSeconds(12) : cluster.Patience;
        await (_archive?.CheckAsync() ?? Task.CompletedTask);
        var counts = await Task.WhenAll(_workloads.Select(CheckAsync));
        Report.Line($"  {Stopwatch.GetElapsedTime(began).TotalSeconds:N0} s. Checked: {string.Join(", ", counts)}.");
        return [.. _workloads.SelectMany(static one => one.Problems.Take(8).Select(text => $"{one.Name}: {text}"))];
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
        Report.Line("  All silos are killed again while jobs run.");
        await Task.WhenAll(cluster.Hosts.Select(static node => node.HoldDownAsync()));
        cluster.Hosts.ToList().ForEach(static node => node.Release());
        await cluster.WaitUntilReadyAsync(cluster.Hosts);
    }) ?? Task.CompletedTask;

    /// <returns>Null while there is only one team.</returns>
    private HandOvers? FindHandOvers() => _handOvers ??=
        cluster.Teams > 1 ? cluster.Scope.AddClient(new HandOvers(Commands.ConnectAsync, seconds: 6)) : null;

    /// <summary>The judge is to read at the takers what the givers had during the events.</summary>
    private async Task FinishHandOverAsync()
    {
        if (_handOvers is { } handOvers)
        {
            await handOvers.WaitUntilMovedAsync(moreThan: handOvers.Moved);
            Report.Line($"  A hand-over has ended. So far, {handOvers.Moved:N0} partitions have moved.");
        }
    }

    private Task WaitForProgressAsync(int each) =>
        Task.WhenAll(_workloads.Select(workload => workload.WaitForProgressAsync(each)));
}
