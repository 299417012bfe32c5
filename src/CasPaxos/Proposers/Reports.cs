using CasPaxos.Acceptors;
using CasPaxos.Records;

namespace CasPaxos.Proposers;

/// <summary>The accepted values that slots report. Each slot counts once.</summary>
/// <param name="checksum">The checksums of the register's values.</param>
internal sealed class Reports(ValueChecksum checksum)
{
    /// <summary>Each reported ballot with its value, and the slots that hold it. Nearly always there is one.</summary>
    private readonly List<(AcceptorReply.Report Report, SlotSet Slots)> _groups = new(1);

    private int _highest;

    /// <summary>The slots that reported an intact value, or that nothing is accepted.</summary>
    public SlotSet Slots { get; private set; }

    /// <summary>The slots that reported a damaged value.</summary>
    public SlotSet Damaged { get; private set; }

    /// <summary>
    /// The report with the highest accepted ballot. This is the current value, whatever the order of the replies (rule
    /// 8). Only valid if a slot has reported.
    /// </summary>
    public AcceptorReply.Report Highest => _groups[_highest].Report;

    /// <summary>The slots that hold the value of <see cref="Highest"/>.</summary>
    public SlotSet AgreeingOnHighest => _groups[_highest].Slots;

    /// <summary>
    /// True if two slots hold different values for the highest ballot. A proposer whose memory was restored to an
    /// earlier state has then used a ballot twice. The reports do not show which value was chosen, if any (rule 21).
    /// </summary>
    /// <remarks>
    /// If a quorum reports only one of the two values, the other one was not chosen. An acceptor accepts only one value
    /// for a ballot, and every accept quorum has a member in the reporting quorum. So the register works again as soon
    /// as such a quorum answers.
    /// </remarks>
    public bool IsContradictory { get; private set; }

    /// <summary>
    /// The greatest version floor that was reported. If nothing is accepted, the register is absent at this version
    /// (rule 19). Every quorum has a slot that erased the last chosen record, and the floor of that slot is not below
    /// its version.
    /// </summary>
    private long VersionFloor { get; set; }

    /// <summary>Counts the report of a slot.</summary>
    /// <returns>
    /// False if the value is damaged. The slot then has no vote, because its value may have been the only trace of a
    /// chosen one. Neither its promise nor "nothing is accepted" may count towards a quorum (rule 21).
    /// </returns>
    public bool TryAdd(int slot, Ballot accepted, ReadOnlyMemory<byte> value, long versionFloor)
    {
        if (!checksum.IsIntact(value.Span, accepted))
        {
            Damaged = Damaged.With(slot);
            return false;
        }

        Slots = Slots.With(slot);
        VersionFloor = Math.Max(VersionFloor, versionFloor);
        for (var i = 0; i < _groups.Count; i++)
        {
            var (report, slots) = _groups[i];
            if (report.AcceptedBallot == accepted && report.Value.Span.SequenceEqual(value.Span))
            {
                _groups[i] = (report, slots.With(slot));
                return true;
            }
        }

        _groups.Add((new AcceptorReply.Report(accepted, value, versionFloor), default(SlotSet).With(slot)));
        if (accepted > Highest.AcceptedBallot)
        {
            (_highest, IsContradictory) = (_groups.Count - 1, false);
        }
        else if (_groups.Count > 1 && accepted == Highest.AcceptedBallot)
        {
            IsContradictory = true;
        }

        return true;
    }

    /// <summary>
    /// Finds the report on which a read quorum agrees (rule 13). There is at most one, because two such quorums have a
    /// slot in common.
    /// </summary>
    /// <param name="configuration">The configuration of the phase.</param>
    /// <param name="more">Slots that are counted as if they agreed too.</param>
    /// <returns>Null if no read quorum agrees.</returns>
    public AcceptorReply.Report? FindAgreed(Configuration configuration, SlotSet more = default)
    {
        foreach (var (report, slots) in _groups)
        {
            if (configuration.IsReadQuorum(slots.Union(more)))
            {
                return report;
            }
        }

        return null;
    }

    /// <summary>Finds the intact value that a summary stands for; null if no slot has reported it.</summary>
    public AcceptorReply.Report? FindCopy(AcceptorReply.Summary summary)
    {
        foreach (var (copy, _) in _groups)
        {
            if (copy.AcceptedBallot == summary.AcceptedBallot
                && copy.Value.Length == summary.Length && copy.Value.Span.StartsWith(summary.Head.Span))
            {
                return copy;
            }
        }

        return null;
    }

    /// <summary>
    /// Decodes the record of a report. If nothing was accepted, returns an absent register at the greatest version
    /// floor.
    /// </summary>
    /// <exception cref="RecordFormatException">
    /// This version does not understand the value, or two slots hold different values for its ballot.
    /// </exception>
    public RegisterRecord Decode(AcceptorReply.Report report) =>
        report.AcceptedBallot.IsZero ? RegisterRecord.Absent(VersionFloor)
        : !IsContradictory ? RecordCodec.Decode(report.Value)
        : throw new RecordFormatException(
            $"Acceptors hold different records for ballot {Highest.AcceptedBallot}. The memory of a machine was " +
            "restored to an earlier state, so a ballot was used twice. The register cannot be read or changed until " +
            "a quorum reports only one of the records.");
}
