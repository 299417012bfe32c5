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
    private readonly RegisterHost _host = new(options.Value.ToHostOptions("gateways"), services, logger);
    private readonly RegisterKey _table = new MembershipKeys(cluster.Value).Table;

    public override Task InitializeGatewayListProviderAsync(CancellationToken cancellationToken = default) =>
        _host.OpenAsync(cancellationToken);

    public void Dispose() => _host.Dispose();

    protected override async Task<IReadOnlyList<(Uri Uri, int Zone)>> FindAsync(CancellationToken cancellationToken) =>
        MembershipRecord.Decode(
            _table, await _host.Registers.ReadAsync(_table, options.Value.TimeLimit, cancellationToken)).Gateways;
}
