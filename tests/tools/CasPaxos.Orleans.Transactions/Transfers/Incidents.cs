using System.Diagnostics;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Transactions;

/// <summary>What the campaign <c>transfers</c> does to its silos.</summary>
internal enum Fault
{
    /// <summary>A silo is killed, and starts again.</summary>
    Kill,

    /// <summary>A silo stands still, sometimes until it is evicted.</summary>
    Freeze,

    /// <summary>Two nodes are killed or frozen, or the database is killed.</summary>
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
internal sealed class Incidents(BankCluster cluster, TransferLoad load, TemporaryFolder folder, Random random)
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
            skewed.Skew(Adds(Fault.Skew) ? random.Next(5, 21) * ((2 * random.Next(2)) - 1) : 0);
            await Task.Delay(Seconds(Gap, 2 * Gap));
            Console.WriteLine($"{DateTime.Now:HH:mm:ss} {fault}, after {load.Acknowledged} acknowledged transfers");
            await (isBeside ? Task.CompletedTask : CauseAsync(fault));
            skewed.Skew(0);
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
        (BankSilo, string)[] steps =
            [(cluster.All[0], current), (cluster.All[0], released), .. cluster.All.Select(silo => (silo, current))];
        foreach (var (silo, program) in steps)
        {
            await Task.Delay(Seconds(3, 5));
            Console.WriteLine(
                $"{DateTime.Now:HH:mm:ss} Silo {cluster.All.IndexOf(silo)} gets {program}, after " +
                $"{load.Acknowledged} acknowledged transfers");
            silo.Program = program;
            await DuringFaultAsync(() => StopAsync(silo));
        }
    }

    /// <summary>Afterwards, each account has only what is stored.</summary>
    public Task RestartAllAsync() => DuringFaultAsync(() => KillAsync(cluster.All));

    public override string ToString()
    {
        var during = load.Transfers.Where(one => _stops.Exists(at => one.Began < at.Ended && one.Ended > at.Began));
        var seconds = _stops.Select(static at => $"{Stopwatch.GetElapsedTime(at.Began, at.Ended).TotalSeconds:0}");
        var faults = _done.Order().CountBy(static one => one).Select(static one => $"{one.Value} {one.Key}");
        return $"Faults: {string.Join(", ", faults)}\n" +
            $"During graceful stops of {string.Join(", ", seconds)} s: {TransferLoad.Count([.. during])}";
    }

    private async Task CauseAsync(Fault fault)
    {
        _done.Add(fault);
        await DuringFaultAsync(fault switch
        {
            Fault.Kill => () => KillAsync([Choose()]),
            Fault.Freeze => () => Choose().FreezeAsync(random.Next(3) == 0 ? Seconds(24, 26) : Seconds(3, 12)),
            Fault.Outage => LoseQuorumAsync,
            Fault.Stop => () => StopAsync(Choose()),
            Fault.SecondCluster => UseSecondClusterAsync,
            _ => RestoreAsync,
        });
    }

    private async Task DuringFaultAsync(Func<Task> fault)
    {
        await cluster.WaitUntilReadyAsync();
        cluster.HasFault = true;
        await fault();
        await cluster.WaitUntilReadyAsync();
        cluster.HasFault = false;
    }

    private async Task KillAsync(List<BankSilo> silos)
    {
        await Task.WhenAll(silos.Select(static silo => silo.HoldAsync()));
        await Task.Delay(Seconds(0, 2));
        silos.ForEach(static silo => silo.Release());
    }

    private async Task StopAsync(BankSilo silo)
    {
        var began = Stopwatch.GetTimestamp();
        await silo.HoldAsync(isGraceful: true);
        _stops.Add((began, Stopwatch.GetTimestamp()));
        await Task.Delay(Seconds(1, 1));
        silo.Release();
    }

    /// <summary>It lasts long enough for a write to fail, and then the next read too.</summary>
    private async Task LoseQuorumAsync()
    {
        var (two, time) = (cluster.Silos.Except([Choose()]).ToList(), Seconds(11, 14));
        if (cluster.Database is { } database)
        {
            await database.KillAsync();
            await Task.Delay(time);
            await database.RestartAsync();
        }
        else
        {
            await (random.Next(2) == 0 ? KillAsync(two) : Task.WhenAll(two.Select(silo => silo.FreezeAsync(time))));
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
        var file = folder.PathOf($"backup-{_done.Count}.jsonl");
        var began = Stopwatch.GetTimestamp();
        await OperateAsync("backup", file, "--one-moment", "--rate", "1000000");
        var rollback = new Rollback(began, Stopwatch.GetTimestamp());
        await Task.Delay(Seconds(1, 2));
        rollback.KillBegan = Stopwatch.GetTimestamp();
        load.Rollbacks.Enqueue(rollback);
        await Task.WhenAll(cluster.All.Select(static silo => silo.HoldAsync()));
        rollback.KillEnded = Stopwatch.GetTimestamp();
        for (var node = 0; node < cluster.Nodes.Count; node++)
        {
            Directory.Delete(cluster.DataOf(node), recursive: true);
        }

        cluster.All.ForEach(static silo => silo.Release());
        await OperateAsync("restore", file, "--init");
    }

    /// <summary>Repeats a command, because the nodes may still be starting or catching up.</summary>
    private async Task OperateAsync(params string[] arguments) => await Eventually.ReachedAsync(
        () => Operator.RunAsync(folder, arguments, cluster.Nodes.Select(static node => node.OriginalString)),
        static result => result.ExitCode == 0);

    private BankSilo Choose() => cluster.Silos[random.Next(cluster.Silos.Count)];

    private TimeSpan Seconds(int least, int most) =>
        TimeSpan.FromSeconds(least + (random.NextDouble() * (most - least)));
}
