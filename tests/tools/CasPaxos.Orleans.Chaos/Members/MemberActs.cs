using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>A part of a run that changes members. Each begins and ends with three members that are well.</summary>
internal enum Act
{
    /// <summary>Every store is replaced, and then stopped (T-M2).</summary>
    Rolling,

    /// <summary>The same, while a store that leaves, stays or joins is killed, paused or cut off.</summary>
    Faults,

    /// <summary>From three members to five and back, with such faults (T-M1, T-M3).</summary>
    Sizes,

    /// <summary>A store is lost, and returns empty (T-M4, T-M6).</summary>
    Wiped,

    /// <summary>Commands are killed and repeated, race, and are taken back (T-M8).</summary>
    Commands,

    /// <summary>A proposer sleeps through two changes (T-M7, T-M9). A silo with old settings joins and dies.</summary>
    Silos,
}

/// <summary>Carries out the acts.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="load">Its users.</param>
/// <param name="admin">Its operator.</param>
/// <param name="seed">Chooses the faults.</param>
/// <param name="report">Judges the time since its last call. It gets a name, and whether a silo has failed.</param>
internal sealed class MemberActs(
    MemberCluster cluster, MemberLoad load, MemberOperator admin, int seed, Action<string, bool> report)
{
    private readonly Random _random = new(seed);
    private int _harms = seed & 0xFFFF;

    /// <summary>The oldest member that the command line can reach.</summary>
    private TestReplica Oldest => cluster.Members.First(member => member.Seed is not null);

    public Task RunAsync(Act act) => act switch
    {
        Act.Rolling or Act.Faults => RollAsync(withFaults: act == Act.Faults),
        Act.Sizes => GrowAndShrinkAsync(),
        Act.Wiped => WipeAsync(),
        Act.Commands => DisturbCommandsAsync(),
        _ => DisturbSilosAsync(),
    };

    private async Task RollAsync(bool withFaults)
    {
        var stopping = new List<Task>();
        for (var turn = 0; turn < 3; turn++)
        {
            var leaves = cluster.Members[0];
            var joins = await cluster.NewStoreAsync(leaves);
            await ChangeAsync(leaves, joins, withFaults ? new[] { leaves, cluster.Members[1], joins }[turn] : null);
            stopping.Add(leaves.StopAsync());
            await (withFaults ? stopping[^1] : Task.CompletedTask);
        }

        await Task.WhenAll(stopping);
    }

    private async Task GrowAndShrinkAsync()
    {
        // Only the stores that will leave get the cold values.
        var stays = cluster.Members.Find(member => member is StorageReplica) ?? cluster.Members[^1];
        await stays.HurtAsync(ReplicaHarm.Killed);
        await load.WriteColdAsync();
        await stays.HealAsync(ReplicaHarm.Killed);
        await stays.WaitUntilReadyAsync();
        report("cold registers written without one store", stays is NodeReplica);
        foreach (var later in cluster.Members.Except([stays]).ToList())
        {
            await ChangeAsync(leaves: null, await cluster.NewStoreAsync(later), victim: later);
        }

        while (cluster.Members.Count > 3)
        {
            var leaves = Oldest;
            await ChangeAsync(leaves, joins: null, cluster.Members[_random.Next(cluster.Members.Count)]);
            await leaves.StopAsync();
        }
    }

    private async Task WipeAsync()
    {
        // With a slot in grain storage, both others are needed to list the registers.
        var lost = cluster.Members.Find(member => member is StorageReplica) ?? Oldest;
        var epoch = await admin.ReadEpochAsync();
        await lost.HurtAsync(ReplicaHarm.Killed);
        await Task.Delay(TimeSpan.FromSeconds(10)); // Orleans declares a silo dead in this time.
        await lost.WipeAsync();
        await load.ReadSomeColdAsync(admin.Changes);
        Expect.That(await admin.ReadEpochAsync() == epoch, "the members have changed without an operator");
        report($"{Name(lost)} lost, and started empty", lost is NodeReplica);
        await ChangeAsync(lost, lost is StorageReplica ? await cluster.NewStoreAsync(lost) : lost);
    }

    private async Task DisturbCommandsAsync()
    {
        var (leaves, joins, epoch) = (Oldest, await cluster.NewStoreAsync(Oldest), await admin.ReadEpochAsync());
        var (line, kills) = (await admin.CommandForAsync(leaves, joins), 0);
        for (; await admin.ReadEpochAsync() < epoch + 2; kills++)
        {
            Expect.That(kills < 60, "the repeated command does not end the change");
            var command = cluster.StartChange(line, joins);

            // The first commands die while they ask the silos. The others die ever later in the change itself.
            var step = kills < 2 ? "Asking" : "Change ";
            await Eventually.HoldsAsync(() => Task.FromResult(
                command.Id is null || command.ReadLog().Contains(step, StringComparison.Ordinal)));
            await Task.Delay((500 * kills) + _random.Next(500));
            await command.KillAsync();
        }

        await ExpectExitAsync(cluster.StartChange(line, joins), 0);
        await EndAsync(leaves, joins, $"by a command that was killed {kills} times");
        await leaves.StopAsync();

        // Two operators replace one slot by different stores. A third one takes the change of the winner back.
        TestReplica[] rivals = [await cluster.NewStoreAsync(Oldest), await cluster.NewStoreAsync(Oldest)];
        var lines = await Task.WhenAll(rivals.Select(rival => admin.CommandForAsync(Oldest, rival, rate: 20)));
        var commands = lines.Zip(rivals, cluster.StartChange).ToList();
        await Task.WhenAny(commands.Select(command => command.WaitForExitAsync()));
        await ExpectExitAsync(cluster.StartChange("abort", rivals[0]), 0);
        await Task.WhenAll(commands.Select(command => ExpectExitAsync(command, 2)));
        await EndAsync(leaves: null, joins: null, "two commands raced, and the change was taken back");
        await Task.WhenAll(rivals.Select(rival => rival.StopAsync()));
    }

    private async Task DisturbSilosAsync()
    {
        // In an Orleans cluster of its own, nobody declares the sleeper dead. So it must recover by itself.
        const string Alone = "sleeper";
        List<TestReplica> old = [.. cluster.Members];
        var sleeper = await cluster.StartSiloAsync(old, ("Silo:ClusterId", Alone));
        var victims = await load.NewVictimsAsync(sleeper, Alone);
        using var stop = new CancellationTokenSource();
        var running = victims.RunAsync(stop.Token);
        await Eventually.HoldsAsync(() => Task.FromResult(victims.Meter.Figures.Succeeded > 100));
        sleeper.Pause();
        TestReplica[] left = [.. old.Where(store => store.Seed is not null).Take(2)];
        foreach (var leaves in left)
        {
            await ChangeAsync(leaves, await cluster.NewStoreAsync(leaves));
        }

        var before = victims.Meter.Figures.Succeeded;
        sleeper.Resume();
        await Eventually.HoldsAsync(() => Task.FromResult(victims.Meter.Figures.Succeeded > before + 100));
        await stop.CancelAsync();
        await running;
        await sleeper.KillAsync();
        var again = await admin.PostAsync("cluster/change", new { add = left[0].Address });
        Expect.That(again.Status == HttpStatusCode.UnprocessableEntity, $"a store returned with its rows: {again}");
        report("a proposer has slept through two changes", false);

        // The settings of this silo name a dead store and one that has left.
        await left[1].StopAsync();
        var late = await cluster.StartSiloAsync(left);
        await left[0].StopAsync();
        var (last, joins) = (Oldest, await cluster.NewStoreAsync(Oldest));
        await admin.BeginAsync(last, joins, at: late);
        await late.KillAsync();
        await EndAsync(last, joins, "begun by a silo that was then killed", siloHasFailed: true);
        await last.StopAsync();
    }

    /// <summary>Makes a change. The victim is down from some moment of it until its end, if it can end so.</summary>
    private async Task ChangeAsync(TestReplica? leaves, TestReplica? joins, TestReplica? victim = null)
    {
        await admin.BeginAsync(leaves, joins);
        if (victim is null)
        {
            await EndAsync(leaves, joins, "");
            return;
        }

        var harm = (ReplicaHarm)(_harms++ % 3);
        await Task.Delay(_random.Next(1000));
        await victim.HurtAsync(harm);
        var listing = cluster.Members.Count(member => member != victim && member is not StorageReplica);
        await (2 * listing >= cluster.Members.Count ? admin.WaitForEndAsync() : Task.Delay(TimeSpan.FromSeconds(5)));
        await victim.HealAsync(harm);
        await victim.WaitUntilReadyAsync();
        await admin.PostAsync("cluster/change/resume", new { });
        var role = victim == leaves ? "leaves" : victim == joins ? "joins" : "stays";
        await EndAsync(leaves, joins, $"{harm}: a {Name(victim)} that {role}", victim is NodeReplica);
    }

    private async Task EndAsync(TestReplica? leaves, TestReplica? joins, string how, bool siloHasFailed = false)
    {
        await admin.EndAsync(leaves, joins);
        await Task.WhenAll(cluster.Members.Select(member => member.WaitUntilReadyAsync()));
        await load.ReadSomeColdAsync(admin.Changes);
        report($"{Name(leaves)} -> {Name(joins)} {how}", siloHasFailed);
    }

    private static async Task ExpectExitAsync(SiloProcess command, int expected)
    {
        var exitCode = await command.WaitForExitAsync();
        Expect.That(exitCode == expected, $"exit code {exitCode}, not {expected}: {command.ReadLog()}");
    }

    private static string Name(TestReplica? store) => store switch
    {
        null => "none",
        NodeReplica => "node",
        DatabaseReplica database => $"{database.Product} database",
        _ => "grain storage",
    };
}
