using System.Collections.Concurrent;
using CasPaxos.Orleans.Direct;

namespace CasPaxos.Orleans.Jobs;

/// <summary>
/// Tells whether a silo of release 0.3 runs in another cluster. Such a silo has no <see cref="ClusterPulse"/>, so its
/// heartbeats in the membership decide.
/// </summary>
internal sealed class OlderOwners(IServiceMembership membership)
{
    /// <summary>The silos that were asked about, and whether they run.</summary>
    private readonly ConcurrentDictionary<SiloAddress, bool> _runs = new();

    private readonly Lazy<Silences<SiloAddress>> _silences = new(() => new(
        Math.Max(
            ClusterPulse.LooksMax, (int)Math.Ceiling(3 * membership.StoredHeartbeatPeriod / ClusterPulse.Period))));

    public async Task<bool> RunsAsync(SiloAddress silo, CancellationToken cancellationToken) =>
        _runs.TryGetValue(silo, out var runs)
            ? runs
            : _runs.GetOrAdd(silo, (await membership.ReadHeartbeatsAsync([silo], cancellationToken)).Count > 0);

    /// <summary>Watches the silos that run. Call it once in each period of the pulse.</summary>
    /// <returns>True if one has ended since the last call.</returns>
    public async Task<bool> LookAsync(CancellationToken cancellationToken)
    {
        var watched = _runs.Where(static silo => silo.Value).Select(static silo => silo.Key).ToList();
        if (watched.Count == 0)
        {
            return false;
        }

        var heartbeats = await membership.ReadHeartbeatsAsync(watched, cancellationToken);
        var ended = _silences.Value.Look(heartbeats).Union(watched.Except(heartbeats.Keys)).ToList();
        ended.ForEach(silo => _runs[silo] = false);
        return ended.Count > 0;
    }

    /// <inheritdoc cref="Silences{TKey}.Restart"/>
    public void Restart() => _silences.Value.Restart();
}
