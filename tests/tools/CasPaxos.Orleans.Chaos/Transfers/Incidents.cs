using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos.Transfers;

/// <summary>What the campaign <c>transfers</c> does to its silos.</summary>
internal enum Fault
{
    /// <summary>A silo is killed, and starts again.</summary>
    Kill,

    /// <summary>The same, but its last writes reach only one replica. Only root can cut nodes off like this.</summary>
    CutAndKill,

    /// <summary>A silo stands still, sometimes until it is evicted.</summary>
    Freeze,

    /// <summary>Two replicas are killed or frozen, or the control's database is killed.</summary>
    Outage,

    /// <summary>A silo stops gracefully, and starts again.</summary>
    Stop,

    /// <summary>A second cluster gets some of the transfers between the same accounts.</summary>
    SecondCluster,

    /// <summary>All nodes lose their data, and get a backup that was taken under load.</summary>
    Restore,

    /// <summary>Accounts deactivate in the middle of transfers. It happens beside the other faults.</summary>
    Deactivation,

    /// <summary>One silo's clock of transactions is up to 20 s wrong. It happens beside the other faults.</summary>
    Skew,
}

/// <summary>Causes the faults.</summary>
internal sealed class Incidents(ApplicationCluster cluster, Bank bank, TransferLoad load, Random random)
{
    private readonly List<Fault> _done = [];
    private readonly List<(long Began, long Ended)> _stops = [];

    /// <summary>The least seconds between two faults. It is up to twice as many.</summary>
    public required int Gap { get; init; }

    /// <summary>Causes each fault at least once.</summary>
    public async Task RunAsync(Fault[] faults, Func<bool> isEnough)
    {
        for (var turn = 0; faults is not [] && (turn < faults.Length || !isEnough()); turn++)
        {
            if (turn % faults.Length == 0)
            {
                random.Shuffle(faults);
            }

            var fault = faults[turn % faults.Length];
            var isBeside = fault is Fault.Deactivation or Fault.Skew;
            var skewed = Choose();
            load.Deactivates = Adds(Fault.Deactivation);
            Skew(skewed, Adds(Fault.Skew) ? random.Next(5, 21) * ((2 * random.Next(2)) - 1) : 0);
            await Task.Delay(Seconds(Gap, 2 * Gap));
            Report.Line($"{fault}, after {load.Acknowledged} acknowledged transfers");
            await (isBeside ? Task.CompletedTask : CauseAsync(fault));
            Skew(skewed, 0);
            load.Deactivates = false;

            bool Adds(Fault mild)
            {
                var adds = fault == mild || (faults.Contains(mild) && random.Next(2) == 0);
                _done.AddRange(adds ? [mild] : []);
                return adds;
            }
        }
    }

    /// <summary>The first silo also goes back once, so a new one stops beside old ones.</summary>
    public async Task UpgradeAsync(string released, string current)
    {
        var first = cluster.Silos[0];
        (SiloProcess, string)[] steps =
            [(first, current), (first, released), .. cluster.Silos.Select(silo => (silo, current))];
        foreach (var (silo, program) in steps)
        {
            await Task.Delay(Seconds(3, 5));
            Report.Line($"Silo {silo.Number} gets {program}, after {load.Acknowledged} acknowledged transfers");
            silo.Program = program;
            await DuringFaultAsync(() => StopAsync(silo));
        }
    }

    /// <summary>Afterwards, each account has only what is stored.</summary>
    public Task RestartAllAsync() => DuringFaultAsync(() => KillAsync(cluster.Silos));

    public override string ToString()
    {
        var during = load.Transfers.Where(one => _stops.Exists(at => one.Began < at.Ended && one.Ended > at.Began));
        var seconds = _stops.Select(static at => $"{Stopwatch.GetElapsedTime(at.Began, at.Ended).TotalSeconds:0}");
        var faults = _done.Order().CountBy(static one => one).Select(static one => $"{one.Value} {one.Key}");
        return $"Faults: {string.Join(", ", faults)}\n" +
            $"During graceful stops of {string.Join(", ", seconds)} s: {TransferLoad.Count([.. during])}";
    }

    private static void Skew(SiloProcess silo, int seconds)
    {
        var file = Bank.SkewFileOf(silo);
        File.WriteAllText($"{file}.next", $"{seconds}");
        File.Move($"{file}.next", file, overwrite: true);
    }

    private static async Task FreezeAsync(SiloProcess silo, TimeSpan time)
    {
        silo.Freeze(true);
        await Task.Delay(time);
        silo.Freeze(false);
    }

    private async Task CutAndKillAsync()
    {
        var victim = Choose();
        await cluster.CutAndKillAsync(victim, random);
        victim.Release();
    }

    private async Task CauseAsync(Fault fault)
    {
        _done.Add(fault);
        await DuringFaultAsync(fault switch
        {
            Fault.Kill => () => KillAsync([Choose()]),
            Fault.CutAndKill => CutAndKillAsync,
            Fault.Freeze => () => FreezeAsync(Choose(), random.Next(3) == 0 ? Seconds(24, 26) : Seconds(3, 12)),
            Fault.Outage => LoseQuorumAsync,
            Fault.Stop => () => StopAsync(Choose()),
            Fault.SecondCluster => UseSecondClusterAsync,
            _ => RestoreAsync,
        });
    }

    private async Task DuringFaultAsync(Func<Task> fault)
    {
        await cluster.WaitUntilReadyAsync(cluster.Silos);
        bank.HasFault = true;
        await fault();
        await cluster.WaitUntilReadyAsync(cluster.Silos);
        bank.HasFault = false;
    }

    private async Task KillAsync(IReadOnlyList<SiloProcess> silos)
    {
        await Task.WhenAll(silos.Select(static silo => silo.HoldDownAsync()));
        await Task.Delay(Seconds(0, 2));
        silos.ToList().ForEach(static silo => silo.Release());
    }

    private async Task StopAsync(SiloProcess silo)
    {
        var began = Stopwatch.GetTimestamp();
        silo.Hold();
        await (silo.Id is null ? Task.CompletedTask : silo.StopAsync());
        _stops.Add((began, Stopwatch.GetTimestamp()));
        await Task.Delay(Seconds(1, 1));
        silo.Release();
    }

    /// <summary>It lasts long enough for a write to fail, and then the next read too.</summary>
    private async Task LoseQuorumAsync()
    {
        var (two, time) = (cluster.Hosts.Except([Choose()]).ToList(), Seconds(11, 14));
        if (bank.Database is { } database)
        {
            await database.KillAsync();
            await Task.Delay(time);
            await database.RestartAsync();
        }
        else if (cluster.HasDatabases)
        {
            await await cluster.InterruptAsync(two, time, (ReplicaHarm)random.Next(2));
        }
        else
        {
            await (random.Next(2) == 0 ? KillAsync(two) : Task.WhenAll(two.Select(silo => FreezeAsync(silo, time))));
        }
    }

    private async Task UseSecondClusterAsync()
    {
        load.UsesGuest = true;
        await Task.Delay(Seconds(8, 12));
        load.UsesGuest = false;
    }

    private async Task RestoreAsync()
    {
        var file = cluster.Scope.PathOf($"backup-{_done.Count}.jsonl");
        var began = Stopwatch.GetTimestamp();
        await OperateAsync($"backup {file} --one-moment --rate 1000000");
        var rollback = new Rollback(began, Stopwatch.GetTimestamp());
        await Task.Delay(Seconds(1, 2));
        rollback.KillBegan = Stopwatch.GetTimestamp();
        load.Rollbacks.Enqueue(rollback);
        await Task.WhenAll(cluster.Silos.Select(static silo => silo.HoldDownAsync()));
        rollback.KillEnded = Stopwatch.GetTimestamp();
        foreach (var silo in cluster.Hosts)
        {
            await cluster.WipeAsync(silo, takesNewAddress: false);
        }

        cluster.Silos.ToList().ForEach(static silo => silo.Release());
        await OperateAsync($"restore {file} --init");
    }

    /// <summary>Repeats a command, because the nodes may still be starting or catching up.</summary>
    private async Task OperateAsync(string arguments) =>
        await Eventually.ReachedAsync(() => cluster.TryCommandAsync(arguments), static result => result.ExitCode == 0);

    private SiloProcess Choose() => cluster.Hosts[random.Next(cluster.Hosts.Length)];

    private TimeSpan Seconds(int least, int most) =>
        TimeSpan.FromSeconds(least + (random.NextDouble() * (most - least)));
}
