using CasPaxos.Orleans.Guarding;

namespace CasPaxos.Orleans.Admin;

/// <summary>What a file, or a look at the cluster, shows of the coordinator of a prepare record.</summary>
/// <param name="Records">
/// Its records; null for one that cannot be read as a transactional state. Storages with different prefixes may have
/// several states of that name.
/// </param>
/// <param name="ShowsAbsence">True if a record would have been found, had the coordinator stored one.</param>
/// <param name="IsOneMoment">True if the prepare record was stored at the moment of these records.</param>
internal sealed record CoordinatorEvidence(
    IReadOnlyList<TransactionOutline?> Records, bool ShowsAbsence, bool IsOneMoment);

/// <summary>
/// Decides about transactions whose records are taken out of their time (rule U1). A coordinator deletes its commit
/// record when all participants have confirmed it, and then answers "aborted". Pure.
/// </summary>
internal static class TransactionRule
{
    /// <returns>True if it was committed, false if it was aborted or undecided, and null if nothing shows it.</returns>
    public static bool? WasCommitted(PreparedState prepared, CoordinatorEvidence coordinator)
    {
        var records = coordinator.Records.OfType<TransactionOutline>().ToList();
        if (records.Exists(record => record.Decisions.Any(decision => decision.Id == prepared.Id)))
        {
            return true;
        }

        // A commit raises the stored timestamp. A later one may mean that the commit record has come and gone.
        var isShown = coordinator.Records is []
            ? coordinator.ShowsAbsence
            : records.Count == coordinator.Records.Count
                && (coordinator.IsOneMoment || records.TrueForAll(record => record.Time < prepared.Time));
        return isShown ? false : null;
    }

    /// <summary>A prepared state contains those before it, so only the last committed one matters.</summary>
    /// <returns>The sequence number of the committed state, or else the record that cannot be decided.</returns>
    public static (long Number, PreparedState? Doubt) FindCommitted(
        TransactionOutline participant, Func<PreparedState, bool?> wasCommitted)
    {
        foreach (var prepared in participant.Prepared.OrderByDescending(static one => one.Number))
        {
            switch (wasCommitted(prepared))
            {
                case true:
                    return (prepared.Number, null);
                case null:
                    return (default, prepared);
            }
        }

        return (participant.Committed, null);
    }

    /// <summary>True if a participant could abort its part, should the commit record vanish.</summary>
    /// <param name="decision">The commit record.</param>
    /// <param name="participant">Its record, read after the commit record; null if none is found.</param>
    /// <param name="isReplaced">True if the same operation replaces or deletes that record.</param>
    public static bool IsNeeded(CommitDecision decision, TransactionOutline? participant, bool isReplaced) =>
        !isReplaced && (participant is null || participant.Prepared.Any(prepared => prepared.Id == decision.Id));
}
