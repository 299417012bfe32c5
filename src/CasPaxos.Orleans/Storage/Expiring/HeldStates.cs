using System.Collections.Concurrent;
using CasPaxos.Orleans.Expiry;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>An expiring state that an activation has in memory.</summary>
/// <param name="State">Its name.</param>
/// <param name="Rule">Its rule.</param>
/// <param name="Stamp">Not later than its stamp.</param>
internal readonly record struct Hold(string State, AgeRule Rule, long Stamp);

/// <summary>The expiring states that were used on this silo, while their grains are active (rule E2).</summary>
internal sealed class HeldStates(IExpirySilo silo)
{
    /// <summary>A list of all activations is costly, so the holds of ended ones stay for up to so many calls.</summary>
    private const int CallsWithoutList = 10;

    /// <summary>Each use makes a new array. So a removal fails if a new activation has come in between.</summary>
    private readonly ConcurrentDictionary<GrainId, Hold[]> _holds = [];

    private int _calls;

    /// <param name="grain">The grain.</param>
    /// <param name="hold">Its state.</param>
    /// <param name="keepsStamp">True to keep the stamp of a state that is already held.</param>
    public void Add(GrainId grain, Hold hold, bool keepsStamp) => _holds.AddOrUpdate(
        grain,
        static (_, added) => [added.hold],
        static (_, holds, added) => Array.FindIndex(holds, one => one.State == added.hold.State) switch
        {
            < 0 => [.. holds, added.hold],
            var at => [.. holds[..at], added.keepsStamp ? holds[at] : added.hold, .. holds[(at + 1)..]],
        },
        (hold, keepsStamp));

    public string[] NamesOf(GrainId grain) => [.. _holds.GetValueOrDefault(grain, []).Select(static one => one.State)];

    /// <summary>Returns the states of active grains whose stamps may need a renewal, and forgets the others.</summary>
    public List<(GrainId Grain, Hold Hold)> FindStale(long now)
    {
        var isCleaning = ++_calls % CallsWithoutList == 0;
        var candidates = _holds.Where(one => isCleaning || Array.Exists(one.Value, IsStale)).ToList();
        var active = candidates.Count > 0 ? silo.ListActive() : null;
        var stale = new List<(GrainId Grain, Hold Hold)>();
        foreach (var one in candidates)
        {
            if (active!.Contains(one.Key))
            {
                stale.AddRange(one.Value.Where(IsStale).Select(hold => (one.Key, hold)));
            }
            else
            {
                _holds.TryRemove(one);
            }
        }

        // The order of the dictionary differs between processes, so a seed of the simulation would not repeat.
        return [.. stale.OrderBy(static one => one.Grain)];

        // A hold is ahead of a clock that was lost. A sweep then gives the state an earlier stamp (rule E6).
        bool IsStale(Hold hold) => hold.Stamp == 0 || hold.Stamp > now
            || now - hold.Stamp >= ExpiryRules.RenewalAge(hold.Rule.Milliseconds);
    }
}
