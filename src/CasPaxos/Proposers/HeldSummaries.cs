using CasPaxos.Acceptors;

namespace CasPaxos.Proposers;

/// <summary>
/// The summaries of one phase that wait for a copy of their value. Until then, their slots count as if they had not
/// answered (rule 13).
/// </summary>
/// <param name="phase">The phase.</param>
/// <param name="reports">Its intact copies.</param>
internal sealed class HeldSummaries(Phase phase, Reports reports)
{
    private readonly List<(int Slot, AcceptorReply.Summary Summary)> _held = new(2);
    private SlotSet _slots;

    /// <summary>The slots that have sent nothing but a summary without a copy.</summary>
    public SlotSet Waiting => _slots.Intersect(phase.Outstanding);

    /// <summary>True if the votes are no quorum, but would be one with the missing copies.</summary>
    public bool LackCopy => !phase.Configuration.IsPrepareQuorum(reports.Slots)
        && phase.Configuration.IsPrepareQuorum(reports.Slots.Union(Waiting));

    public void Add(int slot, AcceptorReply.Summary summary)
    {
        _held.Add((slot, summary));
        _slots = _slots.With(slot);
    }

    /// <summary>Returns the whole reply of a waiting slot whose value has arrived; null if there is none.</summary>
    public (int Slot, AcceptorReply Reply)? TakeCompleted()
    {
        for (var i = 0; i < _held.Count; i++)
        {
            var (slot, summary) = _held[i];
            if (phase.Awaits(slot) && reports.FindCopy(summary) is { } copy)
            {
                _held.RemoveAt(i);
                return (slot, summary.IsPromise
                    ? new AcceptorReply.Promised(copy.AcceptedBallot, copy.Value)
                    : new AcceptorReply.Report(copy.AcceptedBallot, copy.Value));
            }
        }

        return null;
    }
}
