using System.CommandLine;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Runs silos of a release and of this commit in one cluster, under load.</summary>
/// <param name="older">The folder with the programs of the release.</param>
internal sealed class UpgradeRun(SiloProcessCluster cluster, string older, int seed)
{
    private const int Grains = 10;

    private static readonly string Present = AppContext.BaseDirectory;

    private int _steps;

    public static Command CreateCommand()
    {
        var command = new CampaignCommand(
            "upgrade", "Upgrades a cluster of the latest release to this version and back, silo by silo, under load.");
        var seed = command.Seed();
        var store = command.Store(ReplicaKind.Embedded, ReplicaKind.Postgres);
        return command.Runs(async () =>
        {
            var older = await Baseline.BuildAsync(Baseline.Releases.First().Commit);
            var cluster = new SiloProcessCluster(new()
            {
                Store = store(),
                Program = SiloIn(older),
                Settings = new Dictionary<string, string>
                {
                    [MixedSilo.HostsGrains] = "true",
                    ["CasPaxos:VerifyInterval"] = "00:00:01", // The silos of both versions verify each other's records.
                },
            });
            return await cluster.RunAsync(new UpgradeRun(cluster, older, seed()).RollAsync);
        });
    }

    private static string SiloIn(string programs) => Path.Combine(programs, Path.GetFileName(MixedSilo.Program));

    /// <summary>Upgrades one silo after the other, and then takes each upgrade back.</summary>
    private async Task<bool> RollAsync()
    {
        await cluster.StartAsync(cluster.InitializeWithProgramAsync); // So the stores have the older formats.
        using var host = SiloClients.Build(SiloProcessCluster.ClusterId, [.. cluster.Gateways], _ => { });
        await host.StartAsync();
        var (client, grains) = (
            host.Services.GetRequiredService<IRegisterClient>(), host.Services.GetRequiredService<IGrainFactory>());
        var load = new MixedLoad([client], registers: 60, workers: 4, seed) { Pause = TimeSpan.FromMilliseconds(20) };
        using var stop = new CancellationTokenSource();
        var running = load.RunAsync(stop.Token);
        await UseAsync(grains, cluster.Silos[0]);
        load.Meter.TakeGaps();
        var report = new Report();
        foreach (var (programs, silo) in new[] { Present, older }.SelectMany(_ => cluster.Silos, ValueTuple.Create))
        {
            Expect.That(await silo.StopAsync() == 0, $"a silo did not stop well: {silo.ReadLog()}");
            silo.Program = SiloIn(programs);
            await silo.RestartAsync();
            await UseAsync(grains, silo);
            report.Require($"Silo {silo.Number} runs {programs}", GapsTaken.Of(load.Meter), TimeSpan.MaxValue);
        }

        await stop.CancelAsync();
        await running;
        await load.ReadAllAsync();
        await CommandAsync(Present, "verify --repair --prefix grains/");
        await CommandAsync(older, "verify --repair --prefix grains/");
        await (cluster.Nodes is [] ? Task.CompletedTask : CommandAsync(Present, "cluster weights 2 1 1 --accept-risk"));
        report.Add(load.Meter.TakeFailures());
        report.RequireLinearizable(load.Meter);
        return report.IsClean;
    }

    /// <summary>Uses grain states and reminders, and the command lines of both versions through one silo.</summary>
    private async Task UseAsync(IGrainFactory grains, SiloProcess silo)
    {
        _steps++;
        await Task.WhenAll(Enumerable.Range(0, Grains).Select(number => grains.GetGrain<ITallyGrain>(number))
            .Select(async grain =>
            {
                await (_steps == 1 ? grain.RemindAsync() : Task.CompletedTask);
                await Eventually.HoldsAsync(grain.WasRemindedAsync);
                Expect.That(await grain.AddAsync() == _steps, "a grain has lost its state");
            }));
        const string Id = SiloProcessCluster.ClusterId;
        var increment = $"incr steps --gateway {silo.Gateway} --cluster-id {Id} --service-id {Id}";
        await CommandAsync(older, increment, seeds: []);
        Expect.That(await CommandAsync(Present, increment, seeds: []) == $"{2 * _steps}", "a counter is wrong");
    }

    private async Task<string> CommandAsync(string programs, string arguments, string[]? seeds = null)
    {
        var (exitCode, output) = await cluster.TryCommandAsync(arguments, seeds, programs);
        Expect.That(exitCode == 0, $"a command has failed: {output}");
        return output.Trim();
    }
}
