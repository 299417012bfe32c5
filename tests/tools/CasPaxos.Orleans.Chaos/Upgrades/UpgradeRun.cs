using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Runs silos of a release and of this commit in one cluster, under load.</summary>
/// <param name="store">Embedded or PostgreSQL.</param>
/// <param name="seed">Chooses the operations.</param>
internal sealed class UpgradeRun(StoreKind store, int seed) : IAsyncDisposable
{
    private const int Slots = 3;
    private const int Grains = 10;
    private const string SiloProgram = "CasPaxos.Orleans.Chaos.dll";
    private const string Weigh = "cluster weights 2 1 1 --accept-risk --allow-shared-server";

    private static readonly string Present = AppContext.BaseDirectory;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-upgrade-");
    private readonly List<IAsyncDisposable> _owned = [];
    private readonly List<string> _stores = [];
    private readonly List<Dictionary<string, string>> _settings = [];
    private readonly SiloProcess[] _silos = new SiloProcess[Slots];
    private int _steps;

    /// <summary>Upgrades one silo after the other, and then takes each upgrade back.</summary>
    public async Task RollAsync(Release release)
    {
        var older = await Baseline.BuildAsync(release.Commit);
        await StartAsync(older);
        using var host = SiloClients.Build(
            SiloProcessCluster.ClusterId, [.. _silos.Select(silo => silo.Gateway)], _ => { });
        await host.StartAsync();
        var (client, grains) = (
            host.Services.GetRequiredService<IRegisterClient>(), host.Services.GetRequiredService<IGrainFactory>());
        var load = new MixedLoad([client], registers: 60, workers: 4, seed) { Pause = TimeSpan.FromMilliseconds(20) };
        using var stop = new CancellationTokenSource();
        var running = load.RunAsync(stop.Token);
        await UseAsync(grains, older, _silos[0]);
        load.Meter.TakeGaps();
        foreach (var programs in new[] { Present, older })
        {
            for (var slot = 0; slot < Slots; slot++)
            {
                Expect.That(await _silos[slot].StopAsync() == 0, $"a silo did not stop well: {_silos[slot].ReadLog()}");
                await StartSilo(slot, programs).WaitUntilReadyAsync();
                await UseAsync(grains, older, _silos[slot]);
                Console.WriteLine(
                    $"Silo {slot} is {(programs == older ? "old again" : "new")}. " +
                    $"Longest gap: {load.Meter.TakeGaps().OfOneKey.TotalMilliseconds:N0} ms.");
            }
        }

        await stop.CancelAsync();
        await running;
        await load.ReadAllAsync();
        await CommandAsync(Present, "verify --repair --prefix grains/ --allow-shared-server");
        await CommandAsync(older, "verify --repair --prefix grains/ --allow-shared-server");
        await (store == StoreKind.Embedded ? CommandAsync(Present, Weigh) : Task.CompletedTask);
        var judge = new Judge();
        judge.Check(window: 1, load.Meter.History);
        var verdicts = await judge.EndAsync();
        List<string> problems = [.. verdicts.Violations, .. load.Meter.Failures];
        Expect.That(problems.Count == 0, string.Join('\n', problems));
        Console.WriteLine($"{verdicts.Operations:N0} operations, 0 failed, LINEARIZABLE.");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var part in Enumerable.Reverse(_owned))
        {
            await part.DisposeAsync();
        }

        _folder.Delete(recursive: true);
    }

    /// <summary>Uses grain states and reminders, and the command lines of both versions through one silo.</summary>
    private async Task UseAsync(IGrainFactory grains, string older, SiloProcess silo)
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
        await CommandAsync(older, increment);
        Expect.That(await CommandAsync(Present, increment) == $"{2 * _steps}", "a counter is wrong");
    }

    /// <summary>Makes a cluster with the older programs, so that its stores have their formats.</summary>
    private async Task StartAsync(string programs)
    {
        for (var slot = 0; slot < Slots; slot++)
        {
            _stores.Add(store == StoreKind.Embedded
                ? $"http://127.0.0.1:{FreePorts.Next()}"
                : Own(await PostgresServer.StartAsync()).ConnectionString());
        }

        _settings.AddRange(Enumerable.Range(0, Slots + 1).Select(SettingsOf));
        for (var slot = 0; slot < Slots; slot++)
        {
            var silo = StartSilo(slot, programs);
            await (store == StoreKind.Embedded ? silo.WaitUntilListeningAsync(new(_stores[slot])) : Task.CompletedTask);
        }

        await OutputOfAsync(Start(_settings[Slots], "init", Path.Combine(programs, SiloProgram)));
        await Task.WhenAll(_silos.Select(silo => silo.WaitUntilReadyAsync()));
    }

    private Dictionary<string, string> SettingsOf(int number) => new(SiloProcessCluster.CommonSettings(number).Concat(
        store == StoreKind.Embedded
            ? TestNodes.SettingsOf(
                [.. _stores.Select(node => new Uri(node))],
                number < Slots ? number : null,
                Path.Combine(_folder.FullName, $"node-{number}"))
            : TestNodes.SettingsOf([], node: null, directory: "").Concat(
                _stores.Select((database, slot) => KeyValuePair.Create($"CasPaxos:Cluster:Nodes:{slot}", database)))))
    {
        [MixedSilo.HostsGrains] = "true",
    };

    /// <summary>The silos of both versions verify each other's records.</summary>
    private SiloProcess StartSilo(int slot, string programs) => _silos[slot] = Start(
        new(_settings[slot]) { ["CasPaxos:VerifyInterval"] = "00:00:01" }, "run", Path.Combine(programs, SiloProgram));

    private Task<string> CommandAsync(string programs, string arguments) => OutputOfAsync(Start(
        new() { ["CASPAXOS_SECRET"] = TestNodes.ClusterSecret, ["CASPAXOS_DIRECT"] = string.Join('|', _stores) },
        $"{arguments} --timeout 60",
        Path.Combine(programs, "caspaxos-cli.dll")));

    private static async Task<string> OutputOfAsync(SiloProcess command)
    {
        Expect.That(await command.WaitForExitAsync() == 0, $"a command has failed: {command.ReadLog()}");
        return command.ReadLog().Trim();
    }

    private SiloProcess Start(Dictionary<string, string> settings, string command, string path) =>
        Own(SiloProcess.Start(settings, Path.Combine(_folder.FullName, $"{_owned.Count}.log"), command, [], path));

    private T Own<T>(T part)
        where T : IAsyncDisposable
    {
        _owned.Add(part);
        return part;
    }
}
