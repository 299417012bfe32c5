using CasPaxos.Orleans.Failover;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static CasPaxos.Orleans.OrleansInternals;

namespace CasPaxos.Orleans.Zones;

/// <summary>Narrows a client's gateways to those of its zone, as long as one of them answers.</summary>
/// <param name="zone">The client's zone.</param>
/// <param name="services">Resolved late, because Orleans' manager of gateways needs their list.</param>
/// <param name="logger">Told when the client leaves its zone, and when it returns.</param>
internal sealed partial class ZoneGateways(string zone, IServiceProvider services, ILogger logger)
{
    /// <summary>The time for calls through other zones to end. Their answers are lost with the connection.</summary>
    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(5);

    private readonly int _number = ZoneName.NumberOf(zone);
    private List<Uri> _own = [];
    private List<Uri> _chosen = [];
    private bool _isAway;

    /// <summary>Returns null for a client without a zone.</summary>
    public static ZoneGateways? For(string? setting, IServiceProvider services, ILogger logger) =>
        ZoneName.Of(setting) is { } zone ? new(zone, services, logger) : null;

    public async Task<IList<Uri>> ChooseAsync(IReadOnlyList<(Uri Uri, int Zone)> all, CancellationToken stop)
    {
        // A node of an earlier release names no zones. A silo keeps its zone, and its URI has its generation.
        List<Uri> own = [.. from one in all where one.Zone == _number || _own.Contains(one.Uri) select one.Uri];
        List<Uri> others = [.. all.Select(static one => one.Uri).Except(own)];
        var (usedOwn, usedOthers) = (_chosen.FindAll(own.Contains), _chosen.FindAll(others.Contains));
        var isConnected = usedOwn.Count > 0 && usedOthers.Count == 0 && services.GetService<Connections>()?.Count > 0;
        var answering = isConnected ? own : await FindAnsweringAsync(own, stop);
        _own = own;

        // Orleans must know a gateway of the zone before it gives the others up, so a return takes two lists.
        if (answering.Count == 0 || (usedOthers.Count > 0 && !usedOwn.Exists(answering.Contains)))
        {
            if (!_isAway && others.Count > 0)
            {
                _isAway = true;
                LogAway(zone, own.Count, others.Count);
            }

            return [.. _chosen = others.Count > 0 ? [.. answering, .. others] : own];
        }

        if (usedOthers.Count > 0)
        {
            usedOthers.ForEach(StopSendingTo);
            await Task.Delay(DrainTime, stop);
        }

        if (_isAway)
        {
            _isAway = false;
            LogBack(zone);
        }

        return [.. _chosen = answering];
    }

    private static async Task<List<Uri>> FindAnsweringAsync(List<Uri> gateways, CancellationToken stop)
    {
        var accepts = await Task.WhenAll(gateways.Select(uri => Ports.AcceptsAsync(uri.ToIPEndPoint()!, stop)));
        return [.. gateways.Where((_, place) => accepts[place])];
    }

    /// <summary>Orleans then sends no new calls there, but closes the connection only when it gets the list.</summary>
    private void StopSendingTo(Uri gateway)
    {
        var type = typeof(IClusterClient).Assembly.GetType(ClientGateways.TypeName);
        if (type is not null && services.GetService(type) is { } manager)
        {
            type.GetMethod(ClientGateways.AvoidMethod, [typeof(SiloAddress)])
                ?.Invoke(manager, [gateway.ToGatewayAddress()]);
        }
    }

    [LoggerMessage(5011, LogLevel.Warning,
        "No gateway of the zone '{Zone}' answers, of {Own} that are known. This client uses {Others} other gateways " +
        "until one does. If this lasts, compare the setting Zone with that of the silos.")]
    private partial void LogAway(string zone, int own, int others);

    [LoggerMessage(5012, LogLevel.Information, "This client uses only the gateways of its zone '{Zone}' again.")]
    private partial void LogBack(string zone);

    /// <summary>Counts the client's connections. While it has one in its zone, no gateway needs a probe.</summary>
    internal sealed class Connections : IClusterConnectionStatusObserver
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        // Notices may overtake each other, so only their differences add up.
        public void NotifyGatewayCountChanged(
            int currentNumberOfGateways, int previousNumberOfGateways, bool connectionRecovered) =>
            Interlocked.Add(ref _count, currentNumberOfGateways - previousNumberOfGateways);

        public void NotifyClusterConnectionLost()
        {
        }
    }
}
