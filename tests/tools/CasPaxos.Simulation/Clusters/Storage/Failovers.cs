using CasPaxos.Acceptors;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Three replicas are in ADO.NET grain storage. Silos restart, databases fail, standbys take over, a former primary
/// returns, or dumps are restored.
/// </summary>
/// <remarks>
/// The cases of limits 26 and 28 are left out. A server is replaced more slowly than a call in flight ends. And after a
/// restore on the same server, the loss need show only when the witness of the lost mark has returned.
/// </remarks>
internal sealed class Failovers : IClusterActor
{
    private readonly Cluster _cluster;
    private readonly SimulationRandom _random;
    private readonly AnswerLedger _ledger;
    private readonly Story _story;

    public Failovers(Cluster cluster)
    {
        (_cluster, _random, _ledger) = (cluster, cluster.Random, new(cluster.World));
        _story = _random.Pick(Story.Standby, Story.TwoStandbys, Story.FailBack, Story.Restore, Story.Dumps);
        cluster.NewStorageAcceptor = seat => new StorageAcceptor(seat, _ledger);
    }

    private enum Story
    {
        Standby,
        TwoStandbys,
        FailBack,
        Restore,
        Dumps,
    }

    /// <summary>True if two replicas may stop, so that no quorum is left.</summary>
    public bool MayEndQuorum => _story is Story.TwoStandbys or Story.Dumps;

    private ClientWorld World => _cluster.World;

    private List<ModelServer> Servers => _cluster.Servers;

    public override string ToString() => $"{_story}";

    public async Task RunAsync()
    {
        // A replica records its server when it first serves.
        foreach (var server in Servers)
        {
            await NextWriteAsync(server);
        }

        await (_story switch
        {
            Story.Standby => PromoteAsync([Servers[0]]),
            Story.TwoStandbys => PromoteAsync([Servers[0], Servers[1]]),
            Story.FailBack => FailBackAsync(),
            Story.Restore => RestoreAsync(),
            _ => LoadDumpsAsync(),
        });
        await World.SleepAsync(4);
        _cluster.Calm();
    }

    public Task JudgeAsync()
    {
        foreach (var server in Servers.Where(static one => one.Disk is { IsOld: false, PutBack: not null }))
        {
            World.Violate($"{server.Name} has lost nothing, but must never serve again");
        }

        if (_ledger.HasExcused)
        {
            World.History.Clear();
        }

        return Task.CompletedTask;
    }

    private Task<AnsweredBatch> NextWriteAsync(ModelServer server)
    {
        var next = new TaskCompletionSource<AnsweredBatch>();
        _ledger.Answered += batch => _ = batch.Server == server && batch.Writes && next.TrySetResult(batch);
        return next.Task;
    }

    /// <summary>For some time each, some databases are down, and silos forget all that they know.</summary>
    private async Task WeatherAsync(int rounds)
    {
        for (var round = 0; round < rounds; round++)
        {
            var seconds = 0.1 + _random.NextDouble();
            Array.ForEach(_random.Pick<int[]>([], [], [0], [1], [2], [2], [1, 2]), one => Servers[one].Crash(seconds));
            await World.SleepAsync(seconds);
            RestartSilos(_random.Pick(0, 0.5, 1));
        }
    }

    private void RestartSilos(double share) =>
        _cluster.Processes.FindAll(_ => _random.Chance(share)).ForEach(_cluster.Kill);

    private void Replace(ModelServer server, string machine, StoreDisk disk, double seconds)
    {
        World.Note("fault", $"{server.Name} is replaced by {machine}.");
        server.Machine = machine;
        server.Crash(seconds, disk with { IsOld = disk.IsOld || !ReferenceEquals(disk, server.Disk) });
    }

    /// <summary>Standbys take over, so quickly that the silos' last checks are still valid.</summary>
    private async Task PromoteAsync(ModelServer[] moved)
    {
        await WeatherAsync(rounds: 1);
        var absent = _random.Chance(0.5) ? Servers[_random.Between(1, 2)] : null;
        absent?.Crash(1.5);

        // The hardest loss to see is that of just the last write, if its silo dies too.
        var last = await NextWriteAsync(moved[0]);
        var lag = _random.Pick(0, 0.1, 0.5);
        foreach (var server in moved)
        {
            var disk = server == moved[0] && _random.Chance(0.6) ? last.Before : server.DiskAt(World.Now - lag);
            Replace(server, "the standby", disk.RecordedMachine is null ? server.Disk : disk, seconds: 0.1);
        }

        _cluster.Processes.FindAll(silo => silo.Name == last.Process).ForEach(_cluster.Kill);
        RestartSilos(_random.Pick(0, 0, 1));
        await WeatherAsync(rounds: 3);
    }

    /// <summary>A standby without lag takes over. Later the former primary is put back.</summary>
    private async Task FailBackAsync()
    {
        var (former, machine) = (Servers[0].Disk, Servers[0].Machine);
        Replace(Servers[0], "the standby", former, seconds: 0.1);
        Servers[1].Unfit.For(_random.Pick(0, 4));
        await World.SleepAsync(2.5);
        Replace(Servers[0], machine, former, seconds: 1.5);
        Servers[2].Crash(_random.Pick(0, 4));
        RestartSilos(_random.Pick(0.5, 1));
        await WeatherAsync(rounds: 3);
    }

    /// <summary>One witness misses the last writes. The other one is down when the backup starts.</summary>
    private async Task RestoreAsync()
    {
        Servers[1].Crash(1.5);
        var backup = (await NextWriteAsync(Servers[0])).Before;
        await World.SleepAsync(_random.Pick(0, 0.3));
        Replace(Servers[0], Servers[0].Machine, backup, seconds: 1.5);
        var away = _random.Pick(0, 5);
        Servers[2].Crash(away);
        RestartSilos(_random.Pick(0.5, 1, 1));

        // A check is valid for a second, and a batch that it has admitted ends a little later.
        var excusedUntil = World.Now + (away > 0 ? away + 2.5 : 0);
        _ledger.IsExcused = () => World.Now < excusedUntil;
        await World.SleepAsync(away);
    }

    /// <summary>All three move. Two get old dumps, which an operator confirms. The third knows better.</summary>
    private async Task LoadDumpsAsync()
    {
        StoreDisk[] dumps = [Servers[0].Disk, Servers[1].Disk];
        while (!Array.TrueForAll(dumps, IsExposed))
        {
            await World.SleepAsync(0.5);
        }

        Replace(Servers[0], "a new server", dumps[0] with { RecordedMachine = null }, seconds: 1.5);
        Replace(Servers[1], "a new server", dumps[1] with { RecordedMachine = null }, seconds: 1.5);
        Replace(Servers[2], "a new server", Servers[2].Disk, seconds: 1);
        RestartSilos(share: 1);

        bool IsExposed(StoreDisk dump) =>
            Openings.FindForgotten(dump.Marks, Servers[2].Disk.HeardOf(dump.Identity!.Incarnation)) is not null;
    }
}
