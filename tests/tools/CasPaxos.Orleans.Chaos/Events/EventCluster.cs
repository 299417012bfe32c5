using System.Net;
using System.Text.Json.Nodes;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Three silos, each a node with the application. Like a supervisor, it restarts those that end.</summary>
/// <param name="network">Gives each silo an address of its own; null to use the loopback address.</param>
/// <param name="application">The settings of the application.</param>
internal sealed class EventCluster(SiloNetwork? network, Dictionary<string, string> application) : IAsyncDisposable
{
    /// <summary>Three at first, one as a replacement, and three for the restore.</summary>
    public const int Places = 7;

    private readonly List<SiloProcess> _owned = [];
    private int _places;

    public DirectoryInfo Folder { get; } = Directory.CreateTempSubdirectory("caspaxos-events-");

    /// <summary>The current nodes. The list is replaced, never changed, so workloads may read it at any time.</summary>
    public IReadOnlyList<NodeStore> Nodes { get; private set; } = [];

    private string Backup => Path.Combine(Folder.FullName, "backup.jsonl");

    public async Task StartAsync()
    {
        await StartNewNodesAsync(withApplication: true);
        await WaitUntilReadyAsync();
    }

    /// <summary>Waits for all silos. One that is declared dead ends itself, and is started again.</summary>
    public Task WaitUntilReadyAsync() => Task.WhenAll(Nodes.Select(async node =>
    {
        for (var starts = 0; ; starts++)
        {
            try
            {
                await node.WaitUntilReadyAsync();
                return;
            }
            catch (InvalidOperationException) when (node.Silo.Id is null && starts < 3)
            {
                node.Silo.Start();
            }
        }
    }));

    /// <summary>Kills a node for good, and replaces it as the runbook says.</summary>
    public async Task ReplaceAsync(NodeStore lost)
    {
        var slot = JsonNode.Parse(await RunAsync("cluster show --json"))!["members"]!.AsArray()
            .Single(member => (string)member!["address"]! == lost.Address)!["slot"];
        await lost.HurtAsync(Harm.Killed);
        var joins = NewNode();
        List<NodeStore> nodes = [.. Nodes.Except([lost]), joins];
        await StartAsync(joins, nodes, withApplication: true);
        await RunAsync($"cluster replace --slot {slot} --with {joins.Address}");
        Nodes = nodes;
        await WaitUntilReadyAsync();
        await RunAsync("verify --repair", exitCodes: [0, 9]);
    }

    public Task BackUpAsync() => RunAsync($"backup {Backup}");

    /// <summary>Kills all silos, and restores the backup into new nodes.</summary>
    public async Task RestoreAsync(Action killed)
    {
        await Task.WhenAll(Nodes.Select(static node => node.HurtAsync(Harm.Killed)));
        killed();
        await StartNewNodesAsync(withApplication: false);
        await WaitUntilReadyAsync();
        await RunAsync($"restore {Backup}");
        await Task.WhenAll(Nodes.Select(static node => node.StopAsync()));
        await Task.WhenAll(Nodes.Select(node => StartAsync(node, Nodes, withApplication: true)));
        await WaitUntilReadyAsync();
    }

    public async ValueTask DisposeAsync() =>
        await Task.WhenAll(_owned.Select(static process => process.DisposeAsync().AsTask()));

    private async Task StartNewNodesAsync(bool withApplication)
    {
        List<NodeStore> nodes = [NewNode(), NewNode(), NewNode()];
        await Task.WhenAll(nodes.Select(node => StartAsync(node, nodes, withApplication)));
        await TestNodes.InitializeAsync([.. nodes.Select(static node => new Uri(node.Address))]);
        Nodes = nodes;
    }

    private NodeStore NewNode()
    {
        var place = _places++;
        var node = new Uri($"http://{network?.AddressOf(place) ?? IPAddress.Loopback}:{FreePorts.Next()}");
        return new NodeStore(node, Path.Combine(Folder.FullName, $"node-{place}"), network, place);
    }

    private Task StartAsync(NodeStore node, IReadOnlyList<NodeStore> nodes, bool withApplication)
    {
        var settings = SiloProcessCluster.CommonSettings(node.Place);
        Uri[] addresses = [.. nodes.Select(static one => new Uri(one.Address))];
        foreach (var (name, value) in application.Concat(network?.SettingsOf(node.Place) ?? [])
            .Concat(TestNodes.SettingsOf(addresses, nodes.ToList().IndexOf(node), node.DataDirectory)))
        {
            settings[name] = value;
        }

        _owned.Add(node.Silo = SiloProcess.Start(
            settings,
            Path.Combine(Folder.FullName, $"silo-{node.Place}.log"),
            withApplication ? EventSilo.Command : "run",
            network?.LauncherOf(node.Place),
            withApplication ? typeof(EventSilo).Assembly.Location : null));
        return node.WaitUntilListeningAsync();
    }

    private async Task<string> RunAsync(string command, int[]? exitCodes = null)
    {
        var process = SiloProcess.Start(
            new Dictionary<string, string>
            {
                ["CASPAXOS_SECRET"] = TestNodes.ClusterSecret,
                ["CASPAXOS_DIRECT"] = string.Join('|', Nodes.Select(static node => node.Address)),
            },
            Path.Combine(Folder.FullName, $"command-{_owned.Count}.log"),
            $"{command} --allow-shared-server --timeout 30",
            [],
            Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"));
        _owned.Add(process);
        var exitCode = await process.WaitForExitAsync();
        Expect.That(
            (exitCodes ?? [0]).Contains(exitCode), $"caspaxos {command} ended with {exitCode}: {process.ReadLog()}");
        return process.ReadLog();
    }
}

/// <summary>The silos, as one workload calls them.</summary>
internal sealed class Silos(EventCluster cluster, HttpClient http, string workload)
{
    private string _problem = "";

    /// <summary>Asks a random silo. Returns null if it fails or is silent, so that the outcome is unknown.</summary>
    public async Task<string?> AskAsync(string request)
    {
        var nodes = cluster.Nodes;
        try
        {
            using var content = new StringContent(request);
            using var answer = await http.PostAsync(
                new Uri(nodes[Random.Shared.Next(nodes.Count)].Silo.HttpUrl!, workload), content);
            var text = await answer.Content.ReadAsStringAsync();
            if (answer.IsSuccessStatusCode)
            {
                return text;
            }

            _problem = text;
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            _problem = failure.Message;
        }

        await Task.Delay(100);
        return null;
    }

    /// <summary>Repeats a request until a silo answers it.</summary>
    public async Task<string> InsistAsync(string request)
    {
        try
        {
            return (await Eventually.ReachedAsync(() => AskAsync(request), static answer => answer is not null))!;
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"No silo has answered '{request}' for minutes. The last problem: {_problem}");
        }
    }
}
