using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Guarding;

/// <summary>A prepare record that another state decides.</summary>
/// <param name="Number">Its sequence number.</param>
/// <param name="Id">The transaction.</param>
/// <param name="Time">Its timestamp; null if that cannot be read.</param>
/// <param name="Coordinator">See <see cref="TransactionOutline.PartyOf"/>; null if it cannot be read.</param>
internal sealed record PreparedState(long Number, string Id, DateTime? Time, string? Coordinator);

/// <summary>A commit record, which the coordinator keeps until all participants have confirmed it.</summary>
/// <param name="Id">The transaction.</param>
/// <param name="Participants">See <see cref="TransactionOutline.PartyOf"/>; null for one that cannot be read.</param>
internal sealed record CommitDecision(string Id, IReadOnlyList<string?> Participants);

/// <summary>The stored record of a transactional state, without the application's values.</summary>
/// <param name="Committed">The sequence number of the committed state; 0 before the first commit.</param>
/// <param name="Time">No stored transaction has a later timestamp. Null if it cannot be read.</param>
/// <param name="Prepared">The prepare records above that number.</param>
/// <param name="Decisions">The commit records.</param>
internal sealed record TransactionOutline(
    long Committed, DateTime? Time, IReadOnlyList<PreparedState> Prepared, IReadOnlyList<CommitDecision> Decisions)
{
    /// <summary>Names a state of a service as its key does: <c>grain type/grain key/state</c>, each escaped.</summary>
    public static string PartyOf(GrainId grain, string state) =>
        $"{GrainStateKey.Escape(grain.Type.AsSpan())}/{GrainStateKey.Escape(grain.Key.AsSpan())}/" +
        GrainStateKey.Escape(state);

    /// <summary>Returns the register of such a state in one storage.</summary>
    public static RegisterKey KeyOf(string prefix, string service, string party) =>
        GrainStateKey.TryParse($"prefix/service/{party}", out var name)
            ? GrainStateKey.Of(prefix, service, name.Grain, name.State).Register
            : throw new InvalidDataException($"'{party}' does not name a state.");

    /// <summary>Gives all spellings of a transaction's id one form.</summary>
    public static string IdOf(string text) => Guid.TryParse(text, out var id) ? $"{id}" : text;
}
