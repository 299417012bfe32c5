using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>A Windows machine with the commands <c>caspaxos</c> and <c>silo</c>, and its nodes.</summary>
public sealed class WindowsNodes : IAsyncLifetime
{
    private readonly Dictionary<int, LoggedProcess> _silos = [];
    private readonly int[] _ports;

    public WindowsNodes()
    {
        Machine = Scope.AddServer(new WindowsMachine());
        _ports = [.. Enumerable.Range(0, 3).Select(_ => Scope.NextPorts(10))];
    }

    public TestScope Scope { get; } = new();

    public WindowsMachine Machine { get; }

    public LoggedProcess this[int node] => _silos[node];

    public async ValueTask InitializeAsync()
    {
        if (WindowsMachine.SkipReason is null)
        {
            await Machine.InstallAsync("caspaxos", Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"));
            await Machine.InstallAsync("silo", Path.Combine(AppContext.BaseDirectory, "caspaxos-silo.dll"));
        }
    }

    public string UrlOf(int node) => $"http://127.0.0.1:{_ports[node] + 3}";

    public string GatewayOf(int node) => $"127.0.0.1:{_ports[node] + 2}";

    /// <summary>Starts silos, and points <c>caspaxos</c> at their nodes.</summary>
    public void StartAll(int count)
    {
        var nodes = _ports[..count].Select(port => $"http://127.0.0.1:{port}").ToList();
        for (var node = 0; node < _ports.Length; node++)
        {
            Machine.Variables.Remove($"CasPaxos__Cluster__Nodes__{node}");
        }

        nodes.Index().ToList().ForEach(one => Machine.Variables[$"CasPaxos__Cluster__Nodes__{one.Index}"] = one.Item);
        Machine.Variables["CasPaxos__Cluster__ClusterSecrets__0"] = TestNodes.ClusterSecret;
        Machine.Variables["CasPaxos__Cluster__AllowSharedServer"] = "true";
        Machine.Variables["Silo__DrainTime"] = "00:00:00";
        Machine.Variables["CASPAXOS_SECRET"] = TestNodes.ClusterSecret;
        Machine.Variables["CASPAXOS_ALLOW_SHARED_SERVER"] = "1";
        Machine.Variables["CASPAXOS_DIRECT"] = string.Join(',', nodes);
        Enumerable.Range(0, count).ToList().ForEach(Start);
    }

    public void Start(int node) => _silos[node] = Machine.Start(
        $"exec silo run --CasPaxos:Cluster:Node=http://127.0.0.1:{_ports[node]} --Silo:HttpUrl={UrlOf(node)} " +
        $"--Silo:SiloPort={_ports[node] + 1} --Silo:GatewayPort={_ports[node] + 2} " +
        $"--CasPaxos:Cluster:DataDirectory=\"{Machine.WindowsPathOf("data")}\"'\\{node}\\'");

    /// <summary>Waits until all running silos answer a probe with success.</summary>
    public async Task WaitForAsync(string probe)
    {
        foreach (var (node, silo) in _silos.Where(static one => one.Value.Id is not null).ToList())
        {
            await Eventually.ReachedAsync(
                async () => await Machine.RunAsync(
                    $"curl -sf -m 10 --noproxy '*' -o /dev/null {UrlOf(node)}/health/{probe} || " +
                    $"{{ sleep .5; cat '{silo.Log}'; echo waiting; }}"),
                log => log is "" || (silo.Id is null ? throw new InvalidOperationException(log) : false));
        }
    }

    public Task KillAllAsync() => Task.WhenAll(_silos.Values.Select(static silo => silo.KillAsync()));

    public async ValueTask DisposeAsync()
    {
        await KillAllAsync();
        Scope.Dispose();
    }
}
