using CasPaxos.Checker;
using CasPaxos.Orleans;
using CasPaxos.Registers.Membership;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;
using static CasPaxos.Demo.ShopSilos;
using static CasPaxos.Demo.Story;

namespace CasPaxos.Demo;

/// <summary>
/// Grows the shop from 3 to 9 nodes and back, under load and with kills. The shop is built from the packages, and has
/// the production settings of the manual. At the end, a backup from the middle of a hand-over is restored.
/// </summary>
internal sealed class GrowDemo(ShopSilos silos, Warehouse warehouse)
{
    private const string Backup = "backup.jsonl";

    /// <summary>Registers a second. At first so few, that a hand-over lasts for minutes on any computer.</summary>
    private const int Slow = 3;
    private const int Fast = 1000;

    private static readonly string[] Nodes = [.. Enumerable.Range(0, 9).Select(static number => $"node{number}")];
    private static readonly string[] First = Nodes[..3];

    private readonly ShareTable _table = new(silos, warehouse, Nodes);
    private (long Time, int Orders) _beforeBackup;
    private (long Time, int Orders) _afterBackup;

    private LoadMeter Meter => warehouse.Load.Meter;

    public static Task<bool> RunAsync() => Story.RunAsync("--grow", [.. Nodes, Office], First, async silos =>
    {
        Step($"Starting the shop on {string.Join(", ", First)}");
        silos.Start(First);
        await silos.WaitUntilListeningAsync();
        await silos.Operator.InitializeAsync(Office, First);
        await silos.WaitUntilHealthyAsync();
        GrowDemo demo;
        await using (var warehouse = await Warehouse.ConnectAsync(silos))
        {
            demo = new GrowDemo(silos, warehouse);
            await demo.RunUnderLoadAsync();
            await demo.CheckAsync();
        }

        await demo.RestoreAsync();
        return "the shop has lost nothing, the history is linearizable, and the backup restores";
    });

    private static void CheckHistory(HistoryOperation[] history)
    {
        if (LinearizabilityChecker.Check(history) is not CheckResult.Linearizable and var verdict)
        {
            throw new InvalidOperationException($"The history is not shown to be linearizable. {verdict}");
        }
    }

    private static void CheckShares(ServiceStatus status, int teams)
    {
        if (status.Slots.Count != 3 * teams || status.Teams?.Count != teams
            || status.Teams.Any(team => team.Partitions < ClusterTeam.PartitionCount / teams || team.HasLeftovers))
        {
            throw new InvalidOperationException($"The cluster is not at rest with {teams} equal shards of three.");
        }
    }

    private async Task RunUnderLoadAsync()
    {
        Step($"Customers put apples into their baskets, and a client stores {Warehouse.Articles:N0} articles");
        await Task.WhenAll(silos.Customers.AddAsync("apples", silos.Addresses), warehouse.StockAsync());
        Step("From now on, customers order, and the client reads and changes registers. Each line has the shares");
        using var stop = new CancellationTokenSource();
        var load = Task.WhenAll(
            warehouse.Load.RunAsync(stop.Token),
            silos.Customers.OrderAsync(() => silos.Addresses, stop.Token),
            _table.RunAsync(stop.Token));
        try
        {
            await AddAsync(Nodes[3..6]);
            await HandOverAsync("cluster grow --to 6", teams: 2, BackUpAsync);
            await AddAsync(Nodes[6..]);
            await HandOverAsync("cluster grow --to 9", teams: 3, () => KillAsync(giver: Nodes[1], taker: Nodes[7]));
            await HandOverAsync(
                $"cluster drain {string.Join(',', Nodes[3..].Select(ShopOperator.UrlOf))}",
                teams: 1,
                () => KillAsync(giver: Nodes[4], taker: Nodes[2]));
            Step("The drained silos get SIGTERM");
            await silos.StopAsync(Nodes[3..]);
            await silos.WaitUntilHealthyAsync();
        }
        finally
        {
            await stop.CancelAsync();
            await load.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // It must not hide an earlier failure.
        }

        await load;
    }

    private Task AddAsync(string[] nodes)
    {
        Step($"Starting the shop on {string.Join(", ", nodes)}");
        silos.Start(nodes);
        return silos.WaitUntilHealthyAsync();
    }

    /// <summary>Begins a slow hand-over, lets something happen in it, and finishes it with a second command.</summary>
    private async Task HandOverAsync(string command, int teams, Func<Task> meanwhile)
    {
        Step($"The cluster gets {3 * teams} nodes");
        await using var stalls = new MachineStalls();
        Meter.TakeGaps();
        var before = (await warehouse.Client.StatusAsync()).Epoch;
        var slow = silos.Operator.BeginCommand(Office, First[0], $"{command} --rate {Slow}");
        await Eventually.HoldsAsync(() => slow.Id is null
            ? throw new InvalidOperationException($"{command} has ended too early: {slow.ReadLog()}")
            : Task.FromResult(_table.ShowsHandOver(after: before)));
        await meanwhile();
        Step("The command is killed, and repeated with a higher rate");
        await slow.KillAsync();
        await silos.Operator.CommandAsync(Office, First[0], $"{command} --rate {Fast}");
        Note($"A register has waited {Meter.TakeGaps().OfOneKey.TotalMilliseconds:N0} ms at most. A probe of this "
            + $"computer's disk and cores was late by {stalls.Excess.TotalMilliseconds:N0} ms in all");
        await silos.WaitUntilHealthyAsync();
        CheckShares(await warehouse.Client.StatusAsync(), teams);
    }

    private async Task BackUpAsync()
    {
        Step("A backup is taken while the partitions move");
        var epoch = _table.Status!.Epoch;
        _beforeBackup = (LoadMeter.Now(), silos.Customers.Orders);
        await silos.Operator.CommandAsync(Office, First[0], $"backup {Backup} --one-moment");
        _afterBackup = (LoadMeter.Now(), silos.Customers.Orders);
        if ((await warehouse.Client.StatusAsync()).Epoch != epoch)
        {
            throw new InvalidOperationException("The hand-over has ended before the backup.");
        }
    }

    private async Task KillAsync(string giver, string taker)
    {
        Step($"{giver}, which gives, and {taker}, which takes, get kill -9, and start again after 5 s");
        await Task.WhenAll(silos.Take(giver).KillAsync(), silos.Take(taker).KillAsync());
        await Task.Delay(TimeSpan.FromSeconds(5));
        silos.Start(giver, taker);
    }

    private async Task CheckAsync()
    {
        Step("Checking the shop and the history");
        Note(await silos.Customers.CheckAsync(silos.Addresses[0]));
        Note(await warehouse.CheckCatalogueAsync());
        var failed = Meter.Figures.Failed;
        await warehouse.Load.ReadAllAsync();
        if (Meter.Figures.Failed > failed)
        {
            throw new InvalidOperationException($"A register cannot be read. {Meter.Failures[^1]}");
        }

        CheckHistory([.. Meter.History]);
        Note($"The history of {Meter.History.Count:N0} operations, of which {failed:N0} failed, is LINEARIZABLE");
        Meter.Failures.Take(5).ToList().ForEach(static failure => Note($"Failed: {failure}"));
    }

    private async Task RestoreAsync()
    {
        Step("All disks are wiped. The backup is restored into three empty nodes");
        await Task.WhenAll(First.Select(node => silos.Room.WipeAsync(node, silos.Take(node))));
        silos.Start(First);
        await silos.WaitUntilListeningAsync();
        await silos.Operator.RestoreAsync(Office, First, Backup);
        await silos.WaitUntilHealthyAsync();
        await silos.Customers.GoBackAsync(silos.Addresses[0], _beforeBackup.Orders, most: _afterBackup.Orders + 1);
        Note(await silos.Customers.CheckAsync(silos.Addresses[0]));
        await using var restored = await Warehouse.ConnectAsync(silos);
        Note(await restored.CheckCatalogueAsync());
        var reads = await BackupReads.ReadAsync(restored.Load, _beforeBackup.Time, _afterBackup.Time);
        CheckHistory([.. Meter.History, .. reads]);
        Note("Each register has a value that the history allows for the time of the backup");
    }
}
