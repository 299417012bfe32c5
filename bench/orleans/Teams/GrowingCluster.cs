using System.Diagnostics;
using System.Globalization;
using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Bench;

/// <summary>What a node has used since its start.</summary>
/// <param name="CpuSeconds">Its CPU time, with that of the operating system for it.</param>
/// <param name="ReceivedBytes">What its network namespace has received.</param>
internal readonly record struct NodeUse(double CpuSeconds, long ReceivedBytes);

/// <summary>Node processes, each in a network namespace. The command line lets them grow.</summary>
internal sealed class GrowingCluster(SiloNetwork network, bool placesNear) : IAsyncDisposable
{
    /// <summary>The idle threads of twelve processes would take both cores, and would count as work.</summary>
    private static readonly Dictionary<string, string> NoSpinning =
        new() { ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0" };

    private readonly TemporaryFolder _folder = new("caspaxos-bench-");
    private readonly List<LoggedProcess> _silos = [];

    public Uri[] Home =>
        [.. Enumerable.Range(0, 3).Select(node => new Uri($"http://{network.AddressOf(node)}:{TeamSilo.NodePort}"))];

    public IPEndPoint[] Gateways =>
        [.. _silos.Select((_, node) => new IPEndPoint(network.AddressOf(node), TeamSilo.GatewayPort))];

    /// <summary>Starts further silos, and waits until they run. The first three form the cluster.</summary>
    public async Task StartAsync(int count)
    {
        var isNew = _silos.Count == 0;
        for (var node = _silos.Count; node < count; node++)
        {
            _silos.Add(new LoggedProcess(
                _folder.PathOf($"silo-{node}.log"),
                [
                    .. network.LauncherOf(node), "dotnet", "exec", typeof(TeamSilo).Assembly.Location, TeamSilo.Command,
                    _folder.PathOf($"node-{node}"), $"{placesNear}", $"{network.AddressOf(node)}",
                    .. Home.Select(static home => home.GetLeftPart(UriPartial.Authority)),
                ],
                NoSpinning));
            _silos[node].Start();
        }

        await (isNew ? TestNodes.InitializeAsync(Home) : Task.CompletedTask);
        await Task.WhenAll(_silos.Select(static silo => Eventually.HoldsAsync(() => silo.Id is null
            ? throw new InvalidOperationException($"A silo has ended before it was ready: {silo.ReadLog()}")
            : Task.FromResult(silo.ReadLog().Contains(ApplicationSilo.Started, StringComparison.Ordinal)))));
    }

    /// <summary>Makes members of all silos, and waits until each has only its share.</summary>
    public async Task GrowAsync()
    {
        await using var command = new LoggedProcess(
            _folder.PathOf($"grow-{_silos.Count}.log"),
            [
                "dotnet", "exec", Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"), "cluster", "grow", "--to",
                $"{_silos.Count}", "--allow-shared-server", "--direct", $"{Home[0]}",
            ],
            new Dictionary<string, string> { ["CASPAXOS_SECRET"] = TestNodes.ClusterSecret });
        command.Start();
        if (await command.WaitForExitAsync(TimeSpan.FromMinutes(30)) != 0)
        {
            throw new InvalidOperationException($"The cluster has not grown: {command.ReadLog()}");
        }
    }

    /// <summary>Limits each store to so many rows a second, while a load runs.</summary>
    public async Task<T> LimitAsync<T>(int rows, Func<Task<T>> load)
    {
        var (draft, file) = (_folder.PathOf("draft"), _folder.PathOf(TeamSilo.LimitFile));
        await File.WriteAllTextAsync(draft, $"{rows}");
        File.Move(draft, file);
        var result = await load();
        await Task.Delay(TimeSpan.FromSeconds(2)); // The slowest members catch up, and then nobody reads the file.
        File.Delete(file);
        return result;
    }

    public NodeUse[] ReadUse() => [.. _silos.Select(static silo =>
    {
        using var process = Process.GetProcessById(silo.Id!.Value);
        var device = File.ReadLines($"/proc/{process.Id}/net/dev")
            .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Single(static fields => fields[0] == "eth0:");
        return new NodeUse(
            process.TotalProcessorTime.TotalSeconds, long.Parse(device[1], CultureInfo.InvariantCulture));
    })];

    /// <summary>The warnings and errors of all silos.</summary>
    public string ReadLogs() => string.Concat(_silos.Select(static silo => silo.ReadLog()));

    public async ValueTask DisposeAsync()
    {
        foreach (var silo in _silos)
        {
            await silo.DisposeAsync();
        }

        _folder.Dispose();
    }
}
