using System.Collections.Concurrent;
using System.Net;
using CasPaxos.Orleans.Failover;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static CasPaxos.Orleans.OrleansInternals;

namespace CasPaxos.Orleans.Zones;

/// <summary>Narrows a client's gateways to those of its zone, as long as one of them answers.</summary>
/// <remarks>
/// The client must never close its connection to a running silo. That silo would wait a minute or two for the client to
/// return, and hold back all that its grains send to it: answers, calls of observers and events of streams.
/// </remarks>
/// <param name="zone">The client's zone.</param>
/// <param name="services">Resolved late, because Orleans' manager of gateways needs their list.</param>
/// <param name="logger">Told when the client leaves its zone, and when it returns.</param>
internal sealed partial class ZoneGateways(string zone, IServiceProvider services, ILogger logger)
{
    private readonly int _number = ZoneName.NumberOf(zone);
    private readonly Lock _gate = new();
    private List<Uri> _chosen = [];
    private bool _isAway;

    /// <summary>Returns null for a client without a zone.</summary>
    public static ZoneGateways? For(string? setting, IServiceProvider services, ILogger logger) =>
        ZoneName.Of(setting) is { } zone ? new(zone, services, logger) : null;

    public async Task<IList<Uri>> ChooseAsync(IReadOnlyList<(Uri Uri, int Zone)> all, CancellationToken stop)
    {
        List<Uri> own = [.. from one in all where one.Zone == _number select one.Uri];
        List<Uri> others = [.. all.Select(static one => one.Uri).Except(own)];
        var isConnected = services.GetService<Connections>() is { } connections && own.Exists(connections.IsOpenTo);
        var answering = isConnected ? own : await FindAnsweringAsync(own, stop);

        // Orleans asks again, without waiting for the first list, when it has run out of gateways.
        lock (_gate)
        {
            return [.. _chosen = Choose(own, answering, others)];
        }
    }

    private List<Uri> Choose(List<Uri> own, List<Uri> answering, List<Uri> others)
    {
        // Orleans must know a gateway of the zone before it gives the others up, so a return takes two lists.
        var usedOthers = _chosen.FindAll(others.Contains);
        if (answering.Count == 0
            || (usedOthers.Count > 0 && !(_chosen.Exists(answering.Contains) && TryStopSendingTo(usedOthers))))
        {
            if (!_isAway && others.Count > 0)
            {
                _isAway = true;
                LogAway(zone, own.Count, others.Count);
            }

            return others.Count > 0 ? [.. answering, .. others] : own;
        }

        if (_isAway)
        {
            _isAway = false;
            LogBack(zone);
        }

        return answering;
    }

    private static async Task<List<Uri>> FindAnsweringAsync(List<Uri> gateways, CancellationToken stop)
    {
        var accepts = await Task.WhenAll(gateways.Select(uri => Ports.AcceptsAsync(uri.ToIPEndPoint()!, stop)));
        return [.. gateways.Where((_, place) => accepts[place])];
    }

    /// <summary>
    /// Orleans then keeps the connections, although its lists lack these gateways, and uses them again when a list has
    /// them. False if this version of Orleans cannot do that.
    /// </summary>
    private bool TryStopSendingTo(List<Uri> gateways)
    {
        var type = typeof(IClusterClient).Assembly.GetType(ClientGateways.TypeName);
        if (type?.GetMethod(ClientGateways.AvoidMethod, [typeof(SiloAddress)]) is not { } avoid
            || services.GetService(type) is not { } manager)
        {
            return false;
        }

        gateways.ForEach(gateway => avoid.Invoke(manager, [gateway.ToGatewayAddress()]));
        return true;
    }

    [LoggerMessage(5011, LogLevel.Warning,
        "No gateway of the zone '{Zone}' answers, of {Own} that are known. This client uses {Others} other gateways " +
        "until one does. If this lasts, compare the setting Zone with that of the silos.")]
    private partial void LogAway(string zone, int own, int others);

    [LoggerMessage(5012, LogLevel.Information, "This client uses only the gateways of its zone '{Zone}' again.")]
    private partial void LogBack(string zone);

    /// <summary>The client's open connections. While it has one in its zone, no gateway needs a probe.</summary>
    internal sealed class Connections
    {
        private readonly ConcurrentDictionary<ConnectionContext, EndPoint?> _open = new();

        public static void Watch(IConnectionBuilder builder)
        {
            var open = builder.ApplicationServices.GetRequiredService<Connections>()._open;
            builder.Use(next => async connection =>
            {
                open[connection] = connection.RemoteEndPoint;
                try
                {
                    await next(connection);
                }
                finally
                {
                    open.TryRemove(connection, out _);
                }
            });
        }

        public bool IsOpenTo(Uri gateway) => _open.Values.Contains(gateway.ToIPEndPoint());
    }
}
