using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.AdoNet;

/// <summary>The replies to a batch, and what must be on disk before they are sent. No I/O.</summary>
/// <param name="Replies">One for each call.</param>
/// <param name="Writes">In the order of the keys, so that two statements never wait for each other.</param>
/// <param name="Erased">The rows to delete.</param>
/// <param name="Floors">The floors after the deletions.</param>
/// <param name="DoesEachCallChange">True if no reply rests on a row that the commit does not compare.</param>
internal sealed record BatchPlan(
    AcceptorReply[] Replies, List<RowWrite> Writes, List<StoredRow> Erased, Floors Floors, bool DoesEachCallChange)
{
    public bool Changes => Writes.Count + Erased.Count > 0;

    /// <param name="read">The head, and the rows of the calls' keys.</param>
    /// <param name="calls">Of one lane.</param>
    /// <param name="now">The acceptor's clock.</param>
    public static BatchPlan Of(TableRows read, IReadOnlyList<AcceptorCall> calls, DateTimeOffset now)
    {
        var before = read.Rows.ToDictionary(static row => row.Key);
        var changed = new Dictionary<RegisterKey, AcceptorRow?>();
        var state = read.Head.State.Store.Of(row: null);
        var replies = new AcceptorReply[calls.Count];
        var changes = 0;
        for (var i = 0; i < replies.Length; i++)
        {
            var (key, request) = calls[i];
            var row = changed.TryGetValue(key, out var newer) ? newer : before.GetValueOrDefault(key).Row;
            var decision = Acceptor.FindImplausible(request, now) is { } problem
                ? new Decision(new AcceptorReply.Denied(problem))
                : Acceptor.Decide(state.For(key, row), request);
            replies[i] = decision.Reply;
            if (decision.Persist is { } next)
            {
                (state, changed[key]) = (next, next.Row);
                changes++;
            }
        }

        var floors = new Floors(state.Floor, state.VersionFloor);
        var plan = new BatchPlan(replies, [], [], floors, changes == calls.Count);
        foreach (var (key, row) in changed.OrderBy(static change => change.Key))
        {
            var old = before.GetValueOrDefault(key);
            if (row is null)
            {
                plan.Erased.Add(old);
            }
            else
            {
                plan.Writes.Add(new(new(key, old.Stamp + 1, row), KeepsValue: old.Row?.Accepted == row.Accepted));
            }
        }

        return plan;
    }
}
