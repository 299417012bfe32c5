using CasPaxos.Testing;
using Etcdserverpb;
using Grpc.Core;
using Grpc.Net.Client;

namespace CasPaxos.Bench;

/// <summary>Three etcd nodes with their default settings. Needs the program <c>etcd</c>.</summary>
internal sealed class EtcdCluster : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-etcd-");
    private readonly TcpProxy[] _proxies;

    private EtcdCluster(TimeSpan[] delays)
    {
        string[] urls = [.. Enumerable.Range(0, 3).Select(_ => Url(FreePorts.Next()))];
        int[] ports = [.. urls.Select(_ => FreePorts.Next())];

        // A node sends its messages as the responses on connections that the other nodes open to it.
        _proxies = [.. delays.Select((delay, node) => new TcpProxy(ports[node]) { Delay = delay })];
        string[] peerUrls = [.. ports.Select((port, node) => Url(_proxies.ElementAtOrDefault(node)?.Port ?? port))];
        var cluster = string.Join(',', peerUrls.Select((url, node) => $"{node}={url}"));
        Channels = [.. urls.Select(GrpcChannel.ForAddress)];
        Nodes =
        [
            .. urls.Select((url, node) => new LoggedProcess(
                Path.Combine(_folder.FullName, $"{node}.log"),
                [
                    "etcd", "--name", $"{node}", "--data-dir", Path.Combine(_folder.FullName, $"{node}"),
                    "--listen-client-urls", url, "--advertise-client-urls", url,
                    "--listen-peer-urls", Url(ports[node]), "--initial-advertise-peer-urls", peerUrls[node],
                    "--initial-cluster", cluster,
                ])),
        ];
        Array.ForEach(Nodes, node => node.Start());
    }

    public string Name { get; private set; } = "etcd";

    public LoggedProcess[] Nodes { get; }

    /// <summary>A connection to each node.</summary>
    public GrpcChannel[] Channels { get; }

    /// <summary>Starts the nodes. If the program is not installed, says so and returns null.</summary>
    /// <param name="delays">The delay of the messages that each node sends to the others; none for no delay.</param>
    public static async Task<EtcdCluster?> TryStartAsync(params TimeSpan[] delays)
    {
        if (!Environment.GetEnvironmentVariable("PATH")!.Split(Path.PathSeparator)
            .Any(folder => File.Exists(Path.Combine(folder, "etcd"))))
        {
            Console.Error.WriteLine("etcd is not installed, and is not measured. Debian's package is etcd-server.");
            return null;
        }

        var cluster = new EtcdCluster(delays);
        await cluster.MoveLeaderAsync(0);
        return cluster;
    }

    /// <summary>Makes a node the leader. After the start, node 0 is the leader.</summary>
    public async Task MoveLeaderAsync(int node)
    {
        var clients = Array.ConvertAll(Channels, channel => new Maintenance.MaintenanceClient(channel));
        for (var attempt = 0; attempt < 300; attempt++)
        {
            try
            {
                var status = await clients[node].StatusAsync(new StatusRequest());
                Name = $"etcd {status.Version}";
                if (status.Leader == status.Header.MemberId)
                {
                    return;
                }

                await clients[attempt % clients.Length].MoveLeaderAsync(new() { TargetID = status.Header.MemberId });
            }
            catch (RpcException)
            {
                await Task.Delay(100); // The node does not serve yet, or it is not the leader.
            }
        }

        throw new InvalidOperationException($"etcd has no leader: {Nodes[node].ReadLog()}");
    }

    public async ValueTask DisposeAsync()
    {
        Array.ForEach(Channels, channel => channel.Dispose());
        foreach (var part in Nodes.Concat<IAsyncDisposable>(_proxies))
        {
            await part.DisposeAsync();
        }

        _folder.Delete(recursive: true);
    }

    private static string Url(int port) => $"http://127.0.0.1:{port}";
}
