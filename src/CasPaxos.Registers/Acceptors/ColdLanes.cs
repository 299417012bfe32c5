using CasPaxos.Acceptors;

namespace CasPaxos.Registers.Acceptors;

/// <summary>
/// Keeps the accepts of active registers out of the batches of prepares, which wait for a cold store's disk. A request
/// follows the unanswered ones of its key, since it would otherwise make them fail. Safe for concurrent use.
/// </summary>
internal sealed class ColdLanes(LaneQueue writes, LaneQueue prepares)
{
    /// <summary>In one batch. A store that has fallen behind the others must still answer each in time.</summary>
    public const int PreparesMax = 64;

    private readonly Dictionary<RegisterKey, (LaneQueue Lane, int Count)> _open = []; // Also the lock.

    public void Enqueue(LaneQueue.Entry entry)
    {
        var (key, lane) = (entry.Call.Key, entry.Call.Request is AcceptorRequest.Prepare ? prepares : writes);
        lock (_open)
        {
            (lane, var count) = _open.GetValueOrDefault(key, (lane, 0));
            _open[key] = (lane, count + 1);
        }

        lane.Enqueue(entry with { Target = new Target(this, key, entry.Target) });
    }

    private void Close(RegisterKey key)
    {
        lock (_open)
        {
            if (_open.Remove(key, out var open) && open.Count > 1)
            {
                _open[key] = (open.Lane, open.Count - 1);
            }
        }
    }

    private sealed class Target(ColdLanes lanes, RegisterKey key, IReplyTarget target) : IReplyTarget
    {
        public void Receive(int slot, long attempt, AcceptorReply reply)
        {
            lanes.Close(key);
            target.Receive(slot, attempt, reply);
        }
    }
}
