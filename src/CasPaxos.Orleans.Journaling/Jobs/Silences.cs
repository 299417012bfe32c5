namespace CasPaxos.Orleans.Jobs;

/// <summary>
/// Finds out whose heartbeats have ended. It counts looks and not time, so neither a clock nor a pause of the observer
/// can make somebody look dead. Not safe for concurrent use.
/// </summary>
/// <param name="looksMax">A heartbeat has ended when so many looks in a row have found it unchanged.</param>
internal sealed class Silences<TKey>(int looksMax)
    where TKey : notnull
{
    private readonly Dictionary<TKey, (ETag Heartbeat, int Looks)> _seen = [];

    /// <summary>Takes all heartbeats that exist, and returns those that have ended or disappeared.</summary>
    public List<TKey> Look(IReadOnlyDictionary<TKey, ETag> heartbeats)
    {
        foreach (var (key, heartbeat) in heartbeats)
        {
            var isSame = _seen.TryGetValue(key, out var last) && last.Heartbeat == heartbeat;
            _seen[key] = (heartbeat, isSame ? last.Looks + 1 : 0);
        }

        var ended = _seen.Where(seen => !heartbeats.ContainsKey(seen.Key) || seen.Value.Looks >= looksMax)
            .Select(static seen => seen.Key).ToList();
        ended.ForEach(key => _seen.Remove(key));
        return ended;
    }

    /// <summary>Begins all counts anew. While the registers fail, nobody can write a heartbeat.</summary>
    public void Restart()
    {
        foreach (var key in _seen.Keys.ToList())
        {
            _seen[key] = (default, 0);
        }
    }
}
