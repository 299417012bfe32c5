using CasPaxos.Records;

namespace CasPaxos.Proposers;

/// <summary>One phase of an attempt: the slots that were asked, the request, and the replies.</summary>
internal abstract class Phase(long id, Configuration configuration, List<PendingOperation> operations)
{
    /// <summary>Distinguishes the replies to this attempt from all others (rule 8).</summary>
    public long Id { get; } = id;

    /// <summary>The configuration that the attempt uses from its beginning to its end (rule 10).</summary>
    public Configuration Configuration { get; } = configuration;

    /// <summary>
    /// The operations of the phase at the time when it was sent. Its replies prove nothing about later operations.
    /// </summary>
    public List<PendingOperation> Operations { get; } = operations;

    /// <summary>Slots from which no further reply is expected.</summary>
    public SlotSet Answered { get; private set; }

    /// <summary>True if a slot refused because of another proposer's ballot.</summary>
    public bool Conflict { get; set; }

    /// <summary>True if the phase ends before its long timer, so its end is no timeout.</summary>
    public bool IsHurried { get; set; }

    /// <summary>Null until a slot has sent a summary.</summary>
    public HeldSummaries? Summaries { get; set; }

    /// <summary>Slots whose reply may still arrive, or whose summary waits for a copy.</summary>
    public SlotSet Outstanding => Configuration.All.Except(Answered);

    /// <summary>False for a slot that has already answered, or that does not exist.</summary>
    public bool Awaits(int slot) => Outstanding.Contains(slot);

    public void MarkAnswered(int slot) => Answered = Answered.With(slot);
}

/// <summary>A read without writing (rule 13).</summary>
internal sealed class ReadPhase(
    long id, Configuration configuration, List<PendingOperation> operations, ValueChecksum checksum)
    : Phase(id, configuration, operations)
{
    public Reports Reports { get; } = new(checksum);
}

/// <summary>The prepare phase (paper §2.2, steps 2 and 3).</summary>
internal sealed class PreparePhase(
    long id, Configuration configuration, List<PendingOperation> operations, Ballot ballot, ValueChecksum checksum)
    : Phase(id, configuration, operations)
{
    public Ballot Ballot { get; } = ballot;

    public Reports Promises { get; } = new(checksum);

    /// <summary>True if all slots have promised and report the same accepted ballot, or none (rule 20).</summary>
    public bool AllAgree => Promises.AgreeingOnHighest == Configuration.All;

    /// <summary>
    /// True if all slots may still agree: some have not answered, and none has refused, failed or reported another
    /// ballot.
    /// </summary>
    public bool AllMayAgree => Outstanding.Count > 0 && Promises.AgreeingOnHighest == Answered;
}

/// <summary>The accept phase (paper §2.2, steps 4 and 5).</summary>
internal sealed class AcceptPhase(
    long id, Configuration configuration, Ballot ballot, Proposal proposal, RegisterRecord record, Ballot next)
    : Phase(id, configuration, [.. proposal.Outcomes.Select(proposed => proposed.Pending)])
{
    public Ballot Ballot { get; } = ballot;

    public Proposal Proposal { get; } = proposal;

    /// <summary>Exactly the record that is sent.</summary>
    public RegisterRecord Record { get; } = record;

    /// <summary>The next ballot, which the acceptors are asked to promise with this accept.</summary>
    public Ballot Next { get; } = next;

    public SlotSet Accepted { get; set; }

    /// <summary>Slots that have promised <see cref="Next"/>, and nothing higher.</summary>
    public SlotSet Confirmed { get; set; }

    /// <summary>Slots where the accept certainly had no effect, and never will.</summary>
    public SlotSet Harmless { get; set; }
}
