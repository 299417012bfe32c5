using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Zones;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>The gateways of a cluster whose membership is in registers, as its table has them.</summary>
internal sealed class CasPaxosGatewayList(
    IOptions<CasPaxosClusteringOptions> options,
    IOptions<ClusterOptions> cluster,
    IOptions<GatewayOptions> gateways,
    IServiceProvider services,
    ILogger<CasPaxosGatewayList> logger)
    : KeptGatewayList(
        gateways.Value.GatewayListRefreshPeriod, ZoneGateways.For(options.Value.Zone, services, logger), logger),
    IDisposable
{
    private readonly MembershipReader _reader = new(options.Value, new MembershipKeys(cluster.Value).Table, services);

    public override Task InitializeGatewayListProviderAsync(CancellationToken cancellationToken = default) =>
        _reader.ReadAsync(options.Value.StartTimeout, cancellationToken);

    public void Dispose() => _reader.Dispose();

    protected override async Task<IReadOnlyList<(Uri Uri, int Zone)>> FindAsync(CancellationToken cancellationToken) =>
        MembershipRecord.Decode(_reader.Key, await _reader.ReadAsync(options.Value.Timeout, cancellationToken))
            .Gateways;
}
