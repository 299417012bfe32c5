using System.CommandLine;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// An application moves from Orleans' own providers to nodes, under load, by rolling restarts of real processes. In
/// each rollout one silo is killed, and the others stop gracefully.
/// </summary>
internal sealed class MoveRun(SiloProcessCluster cluster, int seed)
{
    private const int OperationsBetweenSteps = 100;

    private readonly MoveLoad _load = new(cluster, seed);
    private readonly Random _random = new(seed);

    public static Command CreateCommand()
    {
        var command = new CampaignCommand(
            "move-in",
            "Moves an application with its states and reminders to nodes, under load, by rolling restarts and kills. " +
            "The history must be linearizable, and no reminder may be lost or come back.");
        var source = command.Option<SourceKind>("--source", "The providers that the application has before.");
        var seed = command.Seed();
        return command.Runs(() =>
        {
            var cluster = new SiloProcessCluster(new() { Silos = 5, Program = MixedSilo.Program });
            return cluster.RunAsync(() => new MoveRun(cluster, seed()).RunAsync(source()));
        });
    }

    private static Task EndAsync(SiloProcess silo, bool kill = false)
    {
        silo.TakesCalls = false;
        return kill ? silo.KillAsync() : silo.StopAsync();
    }

    private static async Task StartAsync(SiloProcess silo, string release)
    {
        silo.Set(MovingSilo.Release, release);
        await silo.RestartAsync();
        silo.TakesCalls = true;
    }

    private async Task<bool> RunAsync(SourceKind source)
    {
        await cluster.PrepareAsync();
        cluster.Silos.ToList().ForEach(static silo => silo.TakesCalls = false);
        var old = await OldServer.StartAsync(source, cluster);
        var (nodes, olds) = (cluster.Silos.Take(3).ToList(), cluster.Silos.Skip(3).ToList());
        await Task.WhenAll(olds.Select(silo => StartAsync(silo, MovingSilo.Old)));
        await _load.StartAsync();
        await StepAsync("two old silos run");
        await Task.WhenAll(
            [.. nodes.Select(static silo => StartAsync(silo, nameof(MovePhase.Prepare))), cluster.InitializeAsync()]);
        await StepAsync("three nodes in phase Prepare have joined");
        await EndAsync(olds[0]);
        await EndAsync(olds[1]);
        await StepAsync("the old silos have left");
        await RollAsync(MovePhase.Move);
        await StepAsync($"the sleeping grains are copied: {await _load.AskSurelyAsync($"copy/{MoveLoad.Grains}")}");
        await RollAsync(MovePhase.Done);
        await old.DropDataAsync();
        await RollAsync(MovePhase.None);
        await _load.StopAsync();

        // Two memberships would be two Orleans clusters, so this is the one step that needs a stop.
        await Task.WhenAll(nodes.Select(static silo => EndAsync(silo)));
        await old.KillAsync();
        await Task.WhenAll(nodes.Select(silo => StartAsync(silo, MovingSilo.Alone)));
        Report.Line("The old server is switched off, and the nodes have their own membership.");
        var report = new Report();
        report.Add(await _load.CheckAsync());
        return report.IsClean;
    }

    private async Task RollAsync(MovePhase phase)
    {
        var killed = _random.Next(cluster.Members.Count);
        for (var node = 0; node < cluster.Members.Count; node++)
        {
            await EndAsync(cluster.Silos[node], kill: node == killed);
            await StartAsync(cluster.Silos[node], $"{phase}");
            await StepAsync($"node {node} was {(node == killed ? "killed" : "stopped")}, and is in phase {phase}");
        }
    }

    private async Task StepAsync(string what)
    {
        var before = _load.Applied;
        await Eventually.HoldsAsync(() => Task.FromResult(_load.Applied >= before + OperationsBetweenSteps));
        Report.Line($"{what}; so far {_load.Summary}");
    }
}
