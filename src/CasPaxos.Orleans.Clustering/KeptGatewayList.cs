using CasPaxos.Orleans.Zones;
using Microsoft.Extensions.Logging;
using Orleans.Messaging;

namespace CasPaxos.Orleans;

/// <summary>
/// A list of gateways that keeps those that were known last while nobody can tell, or none are told: silos do not die
/// of it, and clients need not either.
/// </summary>
/// <param name="maxStaleness">How often a client looks for gateways.</param>
/// <param name="zone">Null for a client without a zone.</param>
/// <param name="logger">Told when the known ones are kept.</param>
internal abstract partial class KeptGatewayList(TimeSpan maxStaleness, ZoneGateways? zone, ILogger logger)
    : IGatewayListProvider
{
    private List<(Uri Uri, int Zone)>? _last;

    public TimeSpan MaxStaleness => maxStaleness;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => InitializeGatewayListProviderAsync();

    public abstract Task InitializeGatewayListProviderAsync(CancellationToken cancellationToken = default);

    public Task<IList<Uri>> GetGateways() => GetGatewaysAsync();

    public async Task<IList<Uri>> GetGatewaysAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            var found = await FindAsync(cancellationToken);
            if (found.Count > 0 || _last is null)
            {
                _last = [.. found];
            }
        }
        catch (Exception failure)
            when (failure is RegisterGrainException or InvalidDataException && _last is not null)
        {
            LogKept(_last.Count, failure.Message);
        }

        return zone is null
            ? [.. _last.Select(static gateway => gateway.Uri)]
            : await zone.ChooseAsync(_last, cancellationToken);
    }

    /// <summary>Looks for gateways.</summary>
    /// <exception cref="RegisterGrainException">Nobody can tell now.</exception>
    /// <exception cref="InvalidDataException">What is told makes no sense.</exception>
    protected abstract Task<IReadOnlyList<(Uri Uri, int Zone)>> FindAsync(CancellationToken cancellationToken);

    [LoggerMessage(3005, LogLevel.Warning, "The {Count} gateways that were known last are kept: {Reason}")]
    private partial void LogKept(int count, string reason);
}
