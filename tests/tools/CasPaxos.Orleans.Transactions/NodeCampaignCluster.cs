using System.Net;
using CasPaxos.Grpc;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Transactions;

/// <summary>
/// Silos that are nodes, each in a network namespace. The last writes of a silo that is cut off reach only its own
/// file, and return with it. Where there are no namespaces, nothing is cut, and only the kill interrupts writes.
/// </summary>
internal sealed class NodeCampaignCluster(TemporaryFolder folder, Action<string>? report) : ICampaignCluster
{
    private readonly List<SiloUnderTest> _silos = [];
    private SiloNetwork? _network;
    private GrpcCluster? _stores;

    public IReadOnlyList<SiloUnderTest> Silos => _silos;

    public IReadOnlyList<string> Slots { get; private set; } = [];

    public async Task StartAsync()
    {
        if (await SiloNetwork.SkipReasonAsync() is { } reason)
        {
            report?.Invoke($"Silos are killed, but not cut off before. {reason}");
        }
        else
        {
            _network = await SiloNetwork.CreateAsync(RecoveryCampaign.Silos);
        }

        var addresses = Enumerable.Range(0, RecoveryCampaign.Silos)
            .Select(silo => _network?.AddressOf(silo) ?? IPAddress.Loopback).ToList();
        var nodes = addresses.ConvertAll(address => new Uri($"http://{address}:{FreePorts.Next()}"));
        Slots = nodes.ConvertAll(static node => node.OriginalString);
        _silos.AddRange(addresses.Select((address, silo) => SiloUnderTest.Start(
            folder.PathOf($"silo-{silo}.log"),
            address,
            _network?.LauncherOf(silo) ?? [],
            TestNodes.SettingsOf(nodes, silo, folder.PathOf($"node-{silo}")))));
        await TestNodes.InitializeAsync(nodes);
    }

    public Task CutAsync(int silo, Random random) => _network?.CutAsync(silo) ?? Task.CompletedTask;

    public Task JoinAsync(int silo) => _network?.JoinAsync(silo) ?? Task.CompletedTask;

    /// <summary>A killed silo takes its store along, and the transactions can go on long before it is back.</summary>
    public Task RecoverAsync() => Eventually.HoldsAsync(async () =>
    {
        try
        {
            _stores ??= await TestNodes.OpenAsync([.. Slots.Select(static slot => new Uri(slot))]);
            var scan = new ScanRequest(_stores.Configuration.Epoch, Prefix: "", After: null, Limit: 1);
            await Task.WhenAll(_stores.Acceptors.Select(store => store.ScanAsync(scan, CancellationToken.None)));
            return true;
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or GrpcClusterException)
        {
            return false;
        }
    });

    public async ValueTask DisposeAsync()
    {
        _stores?.Dispose();
        foreach (var part in _silos.Append<IAsyncDisposable?>(_network))
        {
            await (part?.DisposeAsync() ?? ValueTask.CompletedTask);
        }
    }
}
