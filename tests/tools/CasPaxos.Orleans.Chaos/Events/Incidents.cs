using System.Diagnostics;
using CasPaxos.Orleans.Chaos.Application;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// Causes the events of one round. The second begins while the first lasts, and then both take their course. So the
/// beginning of an event never waits for a healthy cluster; what needs one is prepared before.
/// </summary>
internal sealed class Incidents(
    Round round, Random random, ApplicationCluster cluster, EventOperator commands, Timeline timeline,
    StreamWorkload? streams)
{
    /// <summary>Each event takes the first, so that two events hit different nodes.</summary>
    private readonly Queue<SiloProcess> _victims = new(cluster.Hosts.OrderBy(_ => random.Next()));
    private string _slot = "";

    /// <summary>True to keep a restore from the judge.</summary>
    public bool IsControl { get; init; }

    /// <summary>The clock of the first silo, if it is to jump.</summary>
    public FakeClock? Clock { get; init; }

    /// <summary>Null if the cluster has one team.</summary>
    public HandOvers? HandOvers { get; init; }

    public async Task CauseAsync()
    {
        var victims = round.Incidents.ToDictionary(static incident => incident, _ => _victims.Dequeue());
        await (round.Has(Incident.Upgrade) ? PrepareUpgradeAsync() : Task.CompletedTask);
        await (round.Has(Incident.SecondCluster) ? StartSecondClusterAsync() : Task.CompletedTask);
        _slot = victims.TryGetValue(Incident.Replace, out var lost) ? await commands.FindSlotAsync(lost) : "";
        await (HandOvers?.WaitForBeginningAsync() ?? Task.CompletedTask);
        var ends = new List<Func<Task>>();
        foreach (var incident in round.Incidents)
        {
            await Task.Delay(ends.Count * random.Next(1500));
            ends.Add(await BeginAsync(incident, victims[incident]));
        }

        await Task.WhenAll(ends.Select(static end => end()));

        // The silo with the wrong clock may have been the only one for a moment. Then all clocks have jumped.
        var wasAlone = round.Has(Incident.KillAll, Incident.Outage, Incident.Restore, Incident.NewClusterId);
        await (round.Has(Incident.Clock) && wasAlone ? commands.ResumeExpiryAsync() : Task.CompletedTask);
    }

    private static int TeamOf(SiloProcess silo) => silo.Number / ApplicationCluster.TeamSize;

    private static Func<Task> Until(Task task) => () => task;

    private static Func<Task> After(TimeSpan duration, Func<Task> end) => async () =>
    {
        await Task.Delay(duration);
        await end();
    };

    private static Func<Task> After(TimeSpan duration, Action end) => After(duration, () => Task.Run(end));

    private static async Task<Func<Task>> HoldDownAsync(SiloProcess[] silos, TimeSpan duration, bool isOrderly = false)
    {
        await Task.WhenAll(silos.Select(silo => silo.HoldDownAsync(isOrderly)));
        return After(duration, () => Array.ForEach(silos, static silo => silo.Release()));
    }

    private static Func<Task> Pause(SiloProcess[] silos, TimeSpan duration)
    {
        Array.ForEach(silos, static silo => silo.Freeze(true));
        return After(duration, () => Array.ForEach(silos, static silo => silo.Freeze(false)));
    }

    private static async Task UpgradeAsync(SiloProcess silo)
    {
        await silo.HoldDownAsync(isOrderly: true);
        silo.Program = ApplicationCluster.Present;
        silo.Release();
    }

    /// <returns>Waits for the end of the event.</returns>
    private async Task<Func<Task>> BeginAsync(Incident incident, SiloProcess victim)
    {
        // Sometimes too short, and sometimes long enough, for the others to declare a silo dead.
        var (fault, state) = (TimeSpan.FromSeconds(random.Next(2, 13)), TimeSpan.FromSeconds(random.Next(11, 15)));
        SiloProcess[] two = [victim, _victims.First(other => TeamOf(other) == TeamOf(victim))];
        var variant = random.Next(6);
        var isFar = variant < 3;
        Report.Line($"  {Round.NameOf(incident)}" + incident switch
        {
            <= Incident.Stop => $": silo {victim.Number} for {fault.TotalSeconds} s",
            Incident.FullDisk => $": nodes {two[0].Number} and {two[1].Number}",
            Incident.Undo when isFar => ": the operator is far away",
            Incident.Replace => $": node {victim.Number}",
            Incident.NewClusterId => variant % 2 == 0 ? ": after a stop" : ": after a kill",
            Incident.Clock => $": silo 0 is {Clock!.Hours:N0} hours {(variant % 2 == 0 ? "ahead" : "behind")}",
            _ => "",
        });
        return incident switch
        {
            Incident.Kill => await KillAsync([victim], fault),
            Incident.Stop => await HoldDownAsync([victim], fault, isOrderly: true),
            Incident.KillAll => await KillAsync(cluster.Hosts, fault / 3),
            Incident.Cut when cluster.Options.Network is not null => await CutAsync([victim], fault),
            Incident.Pause or Incident.Cut => Pause([victim], fault),
            Incident.Outage => await LoseQuorumAsync(two, variant),
            Incident.FullDisk => await FillAsync(two, state),
            Incident.Undo => Until(commands.UndoAsync(isFar)),
            Incident.Restore => Until(commands.RestoreAsync(IsControl)),
            Incident.Replace => Until(commands.ReplaceAsync(victim, _slot)),
            Incident.Upgrade => After(state / 3, FinishUpgradeAsync),
            Incident.NewClusterId => Until(DeployAsync(isOrderly: variant % 2 == 0)),

            // Longer than a second cluster waits for a sign of life from the first.
            Incident.SecondCluster => After(2 * state, () => StopSecondClusterAsync(isOrderly: variant % 2 == 0)),
            Incident.Clock => await JumpAsync(hours: (variant % 2 == 0 ? 1 : -1) * Clock!.Hours, state),
            Incident.ThrowingConsumer => Break(isBroken => streams?.Throws = isBroken, state),
            Incident.InactiveConsumer => Break(isBroken => streams?.CannotActivate = isBroken, state),
            _ => throw new UnreachableException(),
        };
    }

    private static Func<Task> Break(Action<bool> set, TimeSpan duration)
    {
        set(true);
        return After(duration, () => set(false));
    }

    /// <summary>Kills silos, together with their databases if they have such.</summary>
    private async Task<Func<Task>> KillAsync(SiloProcess[] silos, TimeSpan duration)
    {
        var end = await HoldDownAsync(silos, duration);
        var restarted = cluster.HasDatabases
            ? await cluster.InterruptAsync(silos, duration, ReplicaHarm.Killed)
            : Task.CompletedTask;
        return () => Task.WhenAll(end(), restarted);
    }

    /// <summary>The acceptor grain of a lost silo moves to another one, so only lost databases end a quorum.</summary>
    private async Task<Func<Task>> LoseDatabasesAsync(SiloProcess[] two, bool isKill)
    {
        var harm = isKill ? ReplicaHarm.Killed : ReplicaHarm.Paused;
        var ended = await cluster.InterruptAsync(two, Timeouts.Outage, harm);
        timeline.AddOutage(Timeouts.Outage);
        Report.Line($"    Databases {two[0].Number} and {two[1].Number} are {(isKill ? "killed" : "paused")}.");
        return Until(ended);
    }

    private async Task<Func<Task>> LoseQuorumAsync(SiloProcess[] two, int variant)
    {
        if (cluster.HasDatabases)
        {
            return await LoseDatabasesAsync(two, isKill: variant % 2 == 1);
        }

        // If only one team fails, the other one rightly goes on acknowledging.
        var isTotal = cluster.Teams == 1 || random.Next(2) == 0;
        SiloProcess[] lost = [.. two, .. cluster.Hosts.Where(one => isTotal && TeamOf(one) != TeamOf(two[0])).Take(2)];

        // Only if disks hang do all silos live through it, with whatever they have given up meanwhile.
        var (harm, end) = variant switch
        {
            < 3 when cluster.Disks.Count > 0 => ("hang on their disks", await FreezeAsync(lost)),
            3 when cluster.Options.Network is not null => ("are cut off", await CutAsync(lost, Timeouts.Outage)),
            0 or 2 or 4 => ("are paused", Pause(lost, Timeouts.Outage)),
            _ => ("are killed", await HoldDownAsync(lost, Timeouts.Outage)),
        };
        if (isTotal)
        {
            timeline.AddOutage(Timeouts.Outage);
        }

        Report.Line($"    Silos {string.Join(" and ", lost.Select(static node => node.Number))} {harm}.");
        return end;
    }

    private async Task<Func<Task>> FreezeAsync(SiloProcess[] silos)
    {
        var disks = silos.Select(silo => cluster.Disks[silo.Number]).ToList();
        await Task.WhenAll(disks.Select(static disk => disk.FreezeAsync()));

        // The time runs at once, since the other event cannot kill a process that hangs on its disk.
        return Until(After(Timeouts.Outage, () => Task.WhenAll(disks.Select(static disk => disk.ThawAsync())))());
    }

    private async Task<Func<Task>> CutAsync(SiloProcess[] silos, TimeSpan duration)
    {
        await cluster.CutAsync(silos, isCut: true);
        return After(duration, () => cluster.CutAsync(silos, isCut: false));
    }

    private async Task<Func<Task>> FillAsync(SiloProcess[] silos, TimeSpan duration)
    {
        var disks = silos.Select(silo => cluster.Disks[silo.Number]).ToList();
        await Task.WhenAll(disks.Select(static disk => disk.FillAsync()));
        return After(duration, () => Task.WhenAll(disks.Select(static disk => disk.EmptyAsync())));
    }

    private async Task<Func<Task>> JumpAsync(int hours, TimeSpan duration)
    {
        Clock!.Set(hours);
        await Task.Delay(TimeSpan.FromSeconds(1));
        return After(duration, async () =>
        {
            Clock.Set(offset: 0);
            await Task.Delay(TimeSpan.FromSeconds(3));

            // Orleans cannot activate grains after its clock went back. It orders the silos of a port by their clocks.
            var silo = cluster.Hosts[0];
            await silo.HoldDownAsync(isOrderly: true);
            silo.Set("Silo:SiloPort", $"{cluster.Scope.NextPort()}");
            silo.Release();
        });
    }

    private async Task DeployAsync(bool isOrderly)
    {
        await Task.WhenAll(cluster.Hosts.Select(node => node.HoldDownAsync(isOrderly)));
        var clusterId = $"deployment-{Timeline.Now}";
        Array.ForEach(cluster.Hosts, node => node.Set("Silo:ClusterId", clusterId));
        cluster.Hosts.ToList().ForEach(static node => node.Release());
    }

    /// <summary>The silo may be refused, or may wait for the first cluster to end. Both are right.</summary>
    private async Task StartSecondClusterAsync()
    {
        var guest = cluster.AddGuest($"second-{Timeline.Now}");
        guest.Program = ApplicationCluster.Present;
        guest.Start();
        using var limit = new CancellationTokenSource(cluster.Patience);
        while (!limit.IsCancellationRequested && !await guest.IsReadyAsync())
        {
            await Task.Delay(200);
        }

        Report.Line($"  The second cluster {(limit.IsCancellationRequested ? "has not started" : "runs")}.");
    }

    private async Task StopSecondClusterAsync(bool isOrderly)
    {
        var guest = cluster.Guest!;
        cluster.Guest = null; // A restore must not start it again.
        await guest.HoldDownAsync(isOrderly);
    }

    /// <summary>The events then meet old and new silos side by side.</summary>
    private async Task PrepareUpgradeAsync()
    {
        await UpgradeAsync(cluster.Hosts[0]);
        await cluster.WaitUntilReadyAsync([cluster.Hosts[0]]);
    }

    private async Task FinishUpgradeAsync()
    {
        foreach (var node in cluster.Hosts.Where(static node => node.Program != ApplicationCluster.Present))
        {
            await cluster.WaitUntilReadyAsync(cluster.Hosts);
            await UpgradeAsync(node);
        }
    }
}
