using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// An application moves from Orleans' own providers to nodes, under load, by rolling restarts of real processes. In
/// each rollout one silo is killed, and the others stop gracefully.
/// </summary>
internal sealed class MoveRun : IAsyncDisposable
{
    private const int Nodes = 3;
    private const int OperationsBetweenSteps = 100;

    private readonly TemporaryFolder _folder;
    private readonly OldServer _old;
    private readonly MoveLoad _load;
    private readonly Random _random;

    /// <summary>The nodes, and then two old silos.</summary>
    private readonly Silo[] _silos;

    private MoveRun(TemporaryFolder folder, OldServer old, int seed)
    {
        (_folder, _old, _random) = (folder, old, new Random(seed));
        _silos = [.. Enumerable.Range(0, Nodes + 2).Select(static _ => new Silo())];
        _load = new MoveLoad(() => [.. _silos.Where(static one => one.IsReady).Select(static one => one.Http)], seed);
    }

    private string[] ClusterSettings =>
    [
        .. _silos[..Nodes].Select(static (one, node) => $"--CasPaxos:Cluster:Nodes:{node}={one.Node}"),
        "--CasPaxos:Cluster:ClusterSecrets:0=a secret of silos that are only tests",
        "--CasPaxos:Cluster:AllowSharedServer=true",
        "--CasPaxos:Cluster:AllowAnyFileSystem=true",
    ];

    /// <returns>True if nothing was lost, and nothing has come back.</returns>
    public static async Task<bool> RunAsync(SourceKind source, int seed)
    {
        Console.WriteLine($"== From {source}, seed {seed}");
        using var folder = new TemporaryFolder("caspaxos-move-in-");
        await using var run = new MoveRun(folder, await OldServer.StartAsync(source, folder), seed);
        try
        {
            var problems = await run.RunAsync();
            Console.WriteLine(problems is [] ? "Linearizable. No state or reminder is lost or back." : "FAILED");
            problems.ForEach(Console.WriteLine);
            return problems is [];
        }
        catch
        {
            Array.ForEach(run._silos, static silo => Console.WriteLine($"== {silo.Http}\n{silo.Tail}"));
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        _load.Dispose();
        foreach (var process in _silos.Select(static silo => silo.Process).OfType<LoggedProcess>())
        {
            await process.DisposeAsync();
        }

        await _old.Process.DisposeAsync();
    }

    private async Task<List<string>> RunAsync()
    {
        var (nodes, olds) = (_silos[..Nodes], _silos[Nodes..]);
        await Task.WhenAll(olds.Select(silo => StartAsync(silo, MovingSilo.Old)));
        await _load.StartAsync();
        await StepAsync("two old silos run");
        await Task.WhenAll([.. nodes.Select(silo => StartAsync(silo, nameof(MovePhase.Prepare))), InitializeAsync()]);
        await StepAsync("three nodes in phase Prepare have joined");
        await olds[0].EndAsync(kill: false);
        await olds[1].EndAsync(kill: false);
        await StepAsync("the old silos have left");
        await RollAsync(MovePhase.Move);
        await StepAsync($"the sleeping grains are copied: {await _load.AskSurelyAsync($"copy/{MoveLoad.Grains}")}");
        await RollAsync(MovePhase.Done);
        await _old.DropDataAsync();
        await RollAsync(MovePhase.None);
        await _load.StopAsync();

        // Two memberships would be two Orleans clusters, so this is the one step that needs a stop.
        await Task.WhenAll(nodes.Select(static silo => silo.EndAsync(kill: false)));
        await _old.Process.DisposeAsync();
        await Task.WhenAll(nodes.Select(silo => StartAsync(silo, MovingSilo.Alone)));
        Console.WriteLine("The old server is switched off, and the nodes have their own membership.");
        return await _load.CheckAsync();
    }

    private async Task RollAsync(MovePhase phase)
    {
        var killed = _random.Next(Nodes);
        for (var node = 0; node < Nodes; node++)
        {
            await _silos[node].EndAsync(kill: node == killed);
            await StartAsync(_silos[node], $"{phase}");
            await StepAsync($"node {node} was {(node == killed ? "killed" : "stopped")}, and is in phase {phase}");
        }
    }

    private async Task StepAsync(string what)
    {
        var before = _load.Applied;
        await Eventually.HoldsAsync(() => Task.FromResult(_load.Applied >= before + OperationsBetweenSteps));
        Console.WriteLine($"{DateTime.Now:HH:mm:ss} {what}; so far {_load.Summary}");
    }

    private async Task StartAsync(Silo silo, string release)
    {
        string[] node =
        [
            .. ClusterSettings,
            $"--CasPaxos:Cluster:Node={silo.Node}",
            $"--CasPaxos:Cluster:DataDirectory={_folder.PathOf($"{silo.Http}")}",
        ];
        await (silo.Process?.DisposeAsync() ?? ValueTask.CompletedTask);
        silo.Process = new LoggedProcess(
            _folder.PathOf($"{silo.Http}.log"),
            [
                "dotnet", "exec", typeof(MoveRun).Assembly.Location, MovingSilo.Command, $"--Release={release}",
                $"--urls=http://127.0.0.1:{silo.Http}", $"--SiloPort={silo.Port}", _old.Setting,
                .. release == MovingSilo.Old ? [] : node,
            ]);
        silo.Process.Start();
        await Eventually.HoldsAsync(async () => silo.Process.Id is null
            ? throw new InvalidOperationException($"A silo of the release {release} has ended: {silo.Tail}")
            : (await _load.AskAsync(silo.Http, "ready")).Text == "ready");
        silo.IsReady = true;
    }

    private async Task InitializeAsync()
    {
        await using var host = MovingSilo.Build([.. ClusterSettings, $"--Release={MovingSilo.Alone}", "--SiloPort=1"]);
        await Eventually.HoldsAsync(async () =>
        {
            try
            {
                await host.Services.InitializeCasPaxosAsync(new CasPaxosStorageInitOptions { Resume = true });
                return true;
            }
            catch (SlotStoreException)
            {
                await Task.Delay(500); // A node does not answer yet.
                return false;
            }
        });
    }

    private sealed class Silo
    {
        public int Http { get; } = FreePorts.Next();

        public int Port { get; } = FreePorts.Next();

        public string Node { get; } = $"http://127.0.0.1:{FreePorts.Next()}";

        public LoggedProcess? Process { get; set; }

        public bool IsReady { get; set; }

        public string Tail => string.Join('\n', (Process?.ReadLog() ?? "").Split('\n')
            .Where(static line => !line.TrimStart().StartsWith("at ", StringComparison.Ordinal)).TakeLast(30));

        public async Task EndAsync(bool kill)
        {
            IsReady = false;
            await (kill ? Process!.KillAsync() : Process!.StopAsync());
        }
    }
}
