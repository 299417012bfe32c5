using CasPaxos.Reconfiguration;

namespace CasPaxos.Rejoining;

/// <summary>Decides whether a database may rejoin, and with which step (rules R1 to R4, and R8).</summary>
internal static class RejoinRules
{
    /// <summary>Says why a database must not rejoin as a slot; null if it may.</summary>
    /// <param name="record">What the configuration register has held after the database was examined.</param>
    /// <param name="slot">The slot whose address leads to the database.</param>
    /// <param name="found">The database.</param>
    public static string? FindObstacle(ConfigurationRecord record, int slot, RejoinCandidate found)
    {
        var current = record.Configuration;
        if (found.ClusterId != current.ClusterId)
        {
            return $"its database belongs to cluster {found.ClusterId}. Put the database of this replica back.";
        }

        if (!IsStable(current, slot))
        {
            return "the members are being changed. Finish or abort that change.";
        }

        var member = current.Incarnations[slot];
        if (found.Incarnation != member && found.Claim?.Formers.Contains(member) != true)
        {
            return $"its database is incarnation {found.Incarnation}, not {member}. It is from before the replica's " +
                "last rejoin or refill, or is another replica. Correct the address, or run 'caspaxos cluster refill'.";
        }

        if (found.Epoch > current.Epoch)
        {
            return $"its database knows epoch {found.Epoch}, and the other replicas only epoch {current.Epoch}. They " +
                "were restored to an earlier state. Salvage the data.";
        }

        return IsPossible(current, slot)
            ? found.ServerProblem
            : "a quorum is possible without any of the other replicas, or they are no quorum. So they may lack " +
                "writes. See docs/runbooks/database-maintenance.md.";
    }

    /// <summary>True if a configuration lets a slot rejoin while all others serve.</summary>
    public static bool IsPossible(Configuration current, int slot) => IsStable(current, slot)
        && current.IsReadQuorum(SourcesOf(current, slot)) && current.Halves[0].IsScanQuorum(SourcesOf(current, slot));

    /// <summary>True if a start that may have been a promotion needs a rejoin or an operator (rule R8).</summary>
    /// <remarks>A store that is no member has not voted. An only replica has nothing to be compared with.</remarks>
    /// <param name="current">The newest configuration; null if none is known.</param>
    /// <param name="incarnation">The database.</param>
    public static bool NeedsProof(Configuration? current, Guid incarnation) =>
        current?.FindSlot(incarnation) is not null && current.All.Count > 1;

    /// <summary>Returns the claim under which a database rejoins: its own if that still holds, or a new one.</summary>
    /// <param name="found">The database.</param>
    /// <param name="fresh">Random and new.</param>
    public static RejoinClaim ClaimOf(RejoinCandidate found, Guid fresh) =>
        found.ValidClaim ?? new(fresh, found.Start, [.. found.Claim?.Formers ?? [], found.Incarnation]);

    /// <summary>Returns the slots that must all list their rows.</summary>
    /// <remarks>
    /// Slots that only meet every quorum are too few. A slot that is left out may hold a higher ballot, which the
    /// former server had promised. It would replace a lower one that the copy has given a quorum.
    /// </remarks>
    public static SlotSet SourcesOf(Configuration current, int slot) => current.All.Except(default(SlotSet).With(slot));

    private static bool IsStable(Configuration current, int slot) =>
        !current.IsJoint && current.Map is null && current.All.Contains(slot);
}
