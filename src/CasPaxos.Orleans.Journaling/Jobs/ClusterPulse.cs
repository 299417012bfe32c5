using CasPaxos.Changes;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Jobs;

/// <summary>
/// Tells the clusters that share a storage of jobs which of them run. Each has an empty register that its silos keep
/// rewriting. The others delete it when it stands still, so a cluster runs for as long as its register exists.
/// </summary>
/// <remarks>The membership cannot serve for this, because a cluster may keep it with any provider.</remarks>
/// <param name="registers">The registers of the storage.</param>
/// <param name="prefix">The beginning of the keys of all these registers.</param>
/// <param name="clusterId">The cluster of this silo.</param>
/// <param name="timeout">The longest time for an operation on a register.</param>
internal sealed class ClusterPulse(IRegisterClient registers, string prefix, string clusterId, TimeLimit timeout)
{
    /// <summary>The time between two calls of <see cref="LookAsync"/>.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(4);

    /// <summary>If the silo that writes the register dies, another one does so within two periods.</summary>
    public const int LooksMax = 5;

    private readonly Silences<RegisterKey> _others = new(LooksMax);
    private ETag _seen;
    private volatile bool _hasBeaten;

    /// <summary>Makes sure that the others know this cluster, before it gets a shard.</summary>
    public Task AnnounceAsync(CancellationToken cancellationToken) =>
        _hasBeaten ? Task.CompletedTask : BeatAsync(cancellationToken);

    public async Task<bool> RunsAsync(string other, CancellationToken cancellationToken) =>
        (await registers.ReadAsync(KeyOf(other), timeout, cancellationToken)).Exists;

    /// <summary>Keeps this cluster's register moving, and watches the others. Not safe for concurrent use.</summary>
    /// <returns>The ids of the clusters that have ended since the last call.</returns>
    public async Task<List<string>> LookAsync(CancellationToken cancellationToken)
    {
        try
        {
            var pulses = await registers.ListReadableAsync(new ListQuery(prefix), static _ => { }, cancellationToken)
                .ToDictionaryAsync(static one => one.Key, static one => one.ETag, cancellationToken: cancellationToken);

            // One write of any silo is enough. It also proves that the other clusters could have written.
            _seen = pulses.Remove(KeyOf(clusterId), out var own) && own != _seen
                ? own
                : await BeatAsync(cancellationToken);
            var ended = _others.Look(pulses);
            foreach (var key in ended.Where(pulses.ContainsKey))
            {
                await registers.DecideAsync(key, new Change.Delete(pulses[key]), timeout, cancellationToken);
            }

            return ended.ConvertAll(key => Uri.UnescapeDataString(key.Text[prefix.Length..]));
        }
        catch
        {
            _others.Restart();
            throw;
        }
    }

    /// <summary>Lets the others take this cluster's jobs without waiting for its silence.</summary>
    public Task EndAsync(CancellationToken cancellationToken) =>
        registers.RemoveAsync(KeyOf(clusterId), timeout, cancellationToken);

    private async Task<ETag> BeatAsync(CancellationToken cancellationToken)
    {
        var written = await registers.DecideAsync(
            KeyOf(clusterId), new Change.Put(ReadOnlyMemory<byte>.Empty), timeout, cancellationToken);
        _hasBeaten = true;
        return (written as Outcome.Applied)?.Current.ETag ?? default;
    }

    private RegisterKey KeyOf(string cluster) => new(prefix + Uri.EscapeDataString(cluster));
}
