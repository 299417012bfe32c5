using System.Net;
using CasPaxos.Testing;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The database servers with the replicas, one for each machine, in place of the nodes' files.</summary>
/// <param name="host">The address at which all silos reach this machine.</param>
/// <param name="disks">The modelled disk of each server, if they have such.</param>
internal sealed class EventDatabases(IPAddress host, IReadOnlyList<CloudDisk> disks) : IAsyncDisposable
{
    private readonly TestScope _scope = new();
    private readonly ReplicaServer?[] _servers = new ReplicaServer?[EventCluster.TeamSize];

    /// <summary>Events that concern the same server take turns.</summary>
    private readonly SemaphoreSlim[] _turns =
        [.. Enumerable.Range(0, EventCluster.TeamSize).Select(static _ => new SemaphoreSlim(1))];

    /// <summary>Ends the server of a machine for good, if it has one, and gives it an empty one.</summary>
    public async Task RenewAsync(Machine machine)
    {
        var place = machine.Place;
        await _turns[place].WaitAsync();
        try
        {
            await (_servers[place]?.Server.KillAsync() ?? Task.CompletedTask);
            var server = _scope.AddServer(await ReplicaServer.StartAsync(
                ReplicaServer.InstalledProducts[place],
                new() { Disk = disks.ElementAtOrDefault(place) },
                [
                    "--log-bin-trust-function-creators=1", // The triggers of the change log need it on MySQL.
                    .. disks.Count > 0 ? ["--innodb-use-native-aio=0"] : Array.Empty<string>(), // For the disk's model.
                ]));
            if (server.Server is MariaDbServer mariaDb && disks.Count > 0)
            {
                await mariaDb.MoveToAsync(disks[place]);
            }

            // The servers listen only on the loopback address, which silos in namespaces cannot reach.
            var proxy = _scope.AddServer(new TcpProxy(server.Port, host));
            (_servers[place], machine.Node) = (server, new Uri($"tcp://{host}:{proxy.Port}"));
        }
        finally
        {
            _turns[place].Release();
        }
    }

    /// <summary>Returns the connection string of a machine's database, for a proxy before it.</summary>
    public string ConnectionStringOf(Machine machine, Uri proxy) =>
        _servers[machine.Place]!.ConnectionStringAt(proxy.Host, proxy.Port);

    /// <summary>Kills or freezes the servers of some machines for a time.</summary>
    /// <returns>When all of them have stopped: a task that ends when they serve again.</returns>
    public async Task<Task> InterruptAsync(IEnumerable<Machine> machines, TimeSpan duration, bool isKill)
    {
        int[] places = [.. machines.Select(static machine => machine.Place).Order()];
        foreach (var place in places)
        {
            await _turns[place].WaitAsync();
        }

        var servers = Array.ConvertAll(places, place => _servers[place]!.Server);
        await Task.WhenAll(servers.Select(server => isKill ? server.KillAsync() : server.PauseAsync()));
        return EndAsync();

        async Task EndAsync()
        {
            try
            {
                await Task.Delay(duration);
                await Task.WhenAll(servers.Select(server => isKill ? server.RestartAsync() : server.ResumeAsync()));
            }
            finally
            {
                Array.ForEach(places, place => _turns[place].Release());
            }
        }
    }

    public ValueTask DisposeAsync() => _scope.DisposeAsync();
}
