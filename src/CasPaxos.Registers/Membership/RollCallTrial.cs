using CasPaxos.Registers.Rejoining;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Membership;

/// <summary>Tries the members after a change with the logins of this process, for a <see cref="RollCall"/>.</summary>
internal static class RollCallTrial
{
    /// <summary>Longer than the timeouts of the stores, whose own messages say more.</summary>
    private static readonly TimeSpan AnswerMax = TimeSpan.FromSeconds(10);

    /// <summary>Says what this process could not use after the change; null if nothing is wrong.</summary>
    /// <param name="silo">The name of this process.</param>
    /// <param name="question">The change.</param>
    /// <param name="slots">The present members, by their slots.</param>
    /// <param name="findNew">Returns the store at an address; null if this process has no credentials for it.</param>
    /// <param name="stop">Stops waiting.</param>
    public static async Task<Objection?> FindObjectionAsync(
        string silo,
        RollCallQuestion question,
        IReadOnlyList<OpenedSlot?> slots,
        Func<string, NewMember?> findNew,
        CancellationToken stop)
    {
        if (question.Rejoin is { } rejoin)
        {
            return await RejoinProof.FindObjectionAsync(rejoin, slots.ElementAtOrDefault(rejoin.Slot), stop) is { } why
                ? new(silo, why)
                : null;
        }

        if (question.Address is { } address && await TryNewAsync(address, findNew, stop) is { } refusal)
        {
            var keepsQuorum = question.JoiningVotes is { } votes
                && await FindLackAsync(question, question.VotesNeeded + votes, slots, stop) is null;
            return new(silo, $"cannot use {address}. {refusal}", keepsQuorum);
        }

        return await FindLackAsync(question, question.VotesNeeded, slots, stop) is { } lack
            ? new(silo, $"would have no quorum after the change. {lack}")
            : null;
    }

    /// <summary>Says why the members that stay do not give this process so many votes; null if they do.</summary>
    private static async Task<string?> FindLackAsync(
        RollCallQuestion question, int missing, IReadOnlyList<OpenedSlot?> slots, CancellationToken stop)
    {
        var problems = new List<string>();
        var asked = missing > 0 ? question.Votes.Keys.Select(AskAsync).ToList() : [];
        await foreach (var answer in Surroundings.WhenEach(asked).WithCancellation(stop))
        {
            var (slot, problem) = await answer;
            if (problem is not null)
            {
                problems.Add(problem);
            }
            else if ((missing -= question.Votes[slot]) <= 0)
            {
                break;
            }
        }

        return missing <= 0 ? null : string.Join(' ', problems);

        async Task<(int Slot, string? Problem)> AskAsync(int slot) =>
            (slot, await LimitAsync(ReadProblemAsync(slots[slot]!), $"Replica {slot}", stop));

        async Task<string?> ReadProblemAsync(OpenedSlot store) => (await store.StatusAsync(stop)).Problem;
    }

    private static async Task<string?> TryNewAsync(
        string address, Func<string, NewMember?> findNew, CancellationToken stop)
    {
        try
        {
            using var joining = findNew(address);
            return joining is null
                ? "Its settings contain no store of this kind, so it has no credentials."
                : await LimitAsync(joining.FindProblemAsync(stop), "The new member", stop);
        }
        catch (ArgumentException wrong)
        {
            return wrong.Message; // Its settings do not fit this address. Silence would count as consent.
        }
    }

    private static async Task<string?> LimitAsync(Task<string?> problem, string store, CancellationToken stop)
    {
        try
        {
            return await problem.WaitAsync(AnswerMax, Surroundings.Clock, stop);
        }
        catch (TimeoutException)
        {
            return $"{store} does not answer.";
        }
    }
}
