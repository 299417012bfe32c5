using CasPaxos.Grpc;
using CasPaxos.Orleans.Zones;
using CasPaxos.Registers.Acceptors;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>The gateways of a cluster. A client gets them from the nodes.</summary>
internal sealed partial class NodeGatewayList(
    IOptionsMonitor<CasPaxosClientClusterOptions> options,
    IOptions<ClusterOptions> ids,
    IOptions<GatewayOptions> gateways,
    ILogger<NodeGatewayList> logger,
    ILoggerFactory loggers,
    IServiceProvider services)
    : KeptGatewayList(
        gateways.Value.GatewayListRefreshPeriod, ZoneGateways.For(options.CurrentValue.Zone, services, logger), logger),
    IDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(250);

    private readonly TimeSpan _patience = options.CurrentValue.StartTimeout;

    // Created at its first use, because Orleans creates this object before it validates the options.
    private readonly Lazy<GatewayClient> _nodes = new(() =>
    {
        var cluster = options.CurrentValue;
        cluster.Tls?.WatchFiles(loggers);
        return new GatewayClient(
            [.. cluster.Addresses.Select(node => new Uri(node))],
            cluster.ToPeerOptions(() => [.. options.CurrentValue.ClientSecrets]));
    });

    private OrleansIds Ids => new(ids.Value.ServiceId, ids.Value.ClusterId);

    /// <summary>Waits until a node knows a gateway. The client cannot start without one.</summary>
    /// <exception cref="RegisterGrainUnavailableException">
    /// No node knew one within <see cref="CasPaxosClientClusterOptions.StartTimeout"/>.
    /// </exception>
    public override async Task InitializeGatewayListProviderAsync(CancellationToken cancellationToken = default)
    {
        var began = RunningTime.OfProcess.GetTimestamp();
        while (true)
        {
            string reason;
            try
            {
                var found = await AskAsync(cancellationToken);
                if (found.Uris.Count > 0)
                {
                    return;
                }

                reason = found.ExplainOther(Ids) ?? "The nodes know no silo that accepts clients.";
            }
            catch (RegisterGrainUnavailableException failure)
            {
                reason = failure.Message;
            }

            if (RunningTime.OfProcess.GetElapsedTime(began) + RetryAfter >= _patience)
            {
                throw new RegisterGrainUnavailableException($"No gateway was found in {_patience}. {reason}");
            }

            LogWaits(reason);
            await Task.Delay(RetryAfter, cancellationToken);
        }
    }

    public void Dispose()
    {
        if (_nodes.IsValueCreated)
        {
            _nodes.Value.Dispose();
        }
    }

    protected override async Task<IReadOnlyList<(Uri Uri, int Zone)>> FindAsync(CancellationToken cancellationToken)
    {
        var found = await AskAsync(cancellationToken);
        return [.. found.Uris.Select((uri, place) => (uri, found.Zones.ElementAtOrDefault(place)))];
    }

    private async Task<FoundGateways> AskAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await _nodes.Value.FindAsync(Ids, cancellationToken);
        }
        catch (AcceptorUnavailableException failure)
        {
            throw new RegisterGrainUnavailableException(failure.Message);
        }
    }

    [LoggerMessage(5010, LogLevel.Debug, "This client waits for a gateway. {Reason}")]
    private partial void LogWaits(string reason);
}
