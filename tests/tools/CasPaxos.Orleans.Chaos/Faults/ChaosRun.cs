using System.CommandLine;
using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing.Load;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Causes one random fault after the other, and checks what the clients of running silos get.</summary>
internal sealed class ChaosRun(SiloProcessCluster cluster, int seed, int workers)
{
    private static readonly TimeSpan GapMax = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Ordinary = TimeSpan.FromMilliseconds(200);

    private readonly Random _random = new(seed);
    private readonly Report _report = new();

    /// <summary>Each affects one slot. Those up to <see cref="KillBoth"/> stop its silo.</summary>
    private enum Fault
    {
        KillSilo,
        PauseSilo,
        KillBoth,
        KillServer,
        PauseServer,
        SlowSlot,
        CutSlot,
    }

    public static Command CreateCommand()
    {
        var command = new CampaignCommand(
            "faults",
            "Kills, pauses, slows and cuts off silos and replicas under load. The history must be linearizable. For " +
            "clients of running silos, no operation may fail, and no second may pass without a success.");
        var minutes = command.Number("--minutes", "The duration of the load.", 10.0, 0.1, 100_000);
        var workers = command.Number("--workers", "The concurrent operations of each silo.", 4, 1, 1000);
        var seed = command.Seed();
        var store = command.Store(Enum.GetValues<ReplicaKind>());
        return command.Runs(() =>
        {
            var cluster = new SiloProcessCluster(new()
            {
                Store = store(),
                HasProxies = true,
                Program = MixedSilo.Program,
                SettingsOf = static silo => new Dictionary<string, string>
                {
                    ["CasPaxos:Cluster:Zone"] = ZoneClients.ZoneOf(silo),
                    [MixedSilo.HostsGrains] = "true",
                },
            });
            return cluster.RunAsync(() => new ChaosRun(cluster, seed(), workers()).RunAsync(minutes()));
        });
    }

    private async Task<bool> RunAsync(double minutes)
    {
        await cluster.StartAsync();
        await using var clients = await SiloClients.OfEachAsync(cluster, 0, 1, 2);
        await using var zones = new ZoneClients(static (grains, key) => grains.GetGrain<IEchoGrain>(key).PingAsync());
        await (cluster.Options.Store == ReplicaKind.Mixed ? Task.CompletedTask : zones.StartAsync(cluster));
        await using var stalls = new MachineStalls();
        var clock = Stopwatch.StartNew();
        for (var window = 0; clock.Elapsed.TotalMinutes < minutes; window++)
        {
            await RunWindowAsync(window, clients.Registers, zones, stalls);
        }

        return _report.IsClean;
    }

    /// <summary>Each fault has its own registers, so that the history does not fill the memory.</summary>
    private async Task RunWindowAsync(
        int window, IReadOnlyList<IRegisterClient> clients, ZoneClients zones, MachineStalls stalls)
    {
        using var stop = new CancellationTokenSource();
        var loads = clients.Select((client, silo) => (
            Mixed: new MixedLoad([client], 60, workers, seed + silo, $"{window}/", firstWorker: silo * 100),
            Fresh: new FreshLoad([client], Math.Max(1, workers / 2), seed + silo, $"{window}/{silo}/"))).ToList();
        var running = Task.WhenAll(
            loads.SelectMany(load => new[] { load.Mixed.RunAsync(stop.Token), load.Fresh.RunAsync(stop.Token) }));
        LoadMeter[] all = [.. loads.SelectMany(static load => new[] { load.Mixed.Meter, load.Fresh.Meter })];
        await Task.Delay(TimeSpan.FromSeconds(window == 0 ? 3 : 0)); // The first calls are slow, and do not count.
        _ = window == 0 ? GapsTaken.Of(all) : null;
        await Task.Delay(Seconds(5, 10));
        var (calm, stalled) = (GapsTaken.Of(all), stalls.Excess);
        _report.Require("without a fault", calm, TimeSpan.MaxValue);

        var slot = _random.Next(clients.Count);
        Fault[] possible = [.. Enum.GetValues<Fault>().Where(one =>
            cluster.Members[slot].Server is not null || one is < Fault.KillBoth or > Fault.PauseServer)];
        var fault = possible[_random.Next(possible.Length)];
        await CauseAsync(fault, slot, Seconds(2, fault == Fault.PauseSilo ? 30 : 10));
        await cluster.HealAsync();

        // The clients of a stopped silo count again after twice the timeout of an operation, which includes a retry.
        var stopsSilo = fault <= Fault.KillBoth;
        await Task.Delay(TimeSpan.FromSeconds(stopsSilo ? 11 : 2));
        _ = stopsSilo ? GapsTaken.Of(loads[slot].Mixed.Meter, loads[slot].Fresh.Meter) : null;
        var slowness = calm.Longest > Ordinary ? calm.Longest - Ordinary : TimeSpan.Zero;
        _report.Require($"{fault} {slot}", GapsTaken.Of(all), GapMax + (stalls.Excess - stalled) + slowness);
        _report.Add(await zones.FindProblemsAsync());
        await stop.CancelAsync();
        await running;
        _report.Require("afterwards", GapsTaken.Of(all), TimeSpan.MaxValue);
        _report.RequireLinearizable(all);
    }

    private async Task CauseAsync(Fault fault, int slot, TimeSpan duration)
    {
        Report.Line($"----- {fault} {slot}, for {duration.TotalSeconds:N1} s");
        var (silo, replica) = (cluster.Silos[slot], cluster.Members[slot]);
        ReplicaHarm? harm = fault switch
        {
            Fault.KillBoth or Fault.KillServer => ReplicaHarm.Killed,
            Fault.PauseServer => ReplicaHarm.Paused,
            Fault.CutSlot => ReplicaHarm.Cut,
            _ => null,
        };
        replica.Proxy!.Delay = TimeSpan.FromMilliseconds(fault == Fault.SlowSlot ? 300 : 0); // In each direction.
        silo.Freeze(fault == Fault.PauseSilo);
        await Task.WhenAll(
            fault is Fault.KillSilo or Fault.KillBoth ? silo.KillAsync() : Task.CompletedTask,
            harm is null ? Task.CompletedTask : replica.HurtAsync(harm.Value));
        await Task.Delay(duration);
        await (harm is null ? Task.CompletedTask : replica.HealAsync(harm.Value));
        replica.Proxy.Delay = TimeSpan.Zero;
        silo.Freeze(false);
    }

    private TimeSpan Seconds(int least, int most) => TimeSpan.FromMilliseconds(_random.Next(least * 1000, most * 1000));
}
