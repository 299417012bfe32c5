using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using CasPaxos.Rejoining;

namespace CasPaxos.Registers.Rejoining;

/// <summary>What a <see cref="RollCall"/> asks before a rejoin.</summary>
/// <param name="Slot">The replica.</param>
/// <param name="Start">
/// The <see cref="RejoinCandidate.Start"/> that each silo must find. A silo that reaches nothing objects too, because
/// the replica's server may only be full, or restarting.
/// </param>
internal sealed record RejoinQuestion(int Slot, string Start);

/// <summary>
/// The checks before a fence (rule R1). A copy of a database looks like its promoted standby, so only the silos can
/// tell them apart. Each check throws <see cref="ClusterException"/> with its reason.
/// </summary>
/// <param name="current">The configuration before the fence.</param>
/// <param name="slots">Its members, as this process has opened them.</param>
/// <param name="slot">The replica that is to rejoin.</param>
internal sealed class RejoinProof(Configuration current, IReadOnlyList<OpenedSlot?> slots, int slot)
{
    /// <summary>Says why this silo objects to a rejoin; null if it does not.</summary>
    public static async Task<string?> FindObjectionAsync(
        RejoinQuestion question, OpenedSlot? member, CancellationToken stop)
    {
        if (member?.Store is not IRejoinableStore store)
        {
            return null;
        }

        try
        {
            // This comes first, because the application's pool may lend the probe a connection to the former server.
            using var tables = store.OpenForRejoin();
            if ((await tables.ExamineAsync(stop))?.Start == question.Start)
            {
                return null;
            }
        }
        catch (AcceptorUnavailableException)
        {
            // The silo objects.
        }

        return Holds(await store.ProbeAsync(stop), member.Incarnation)
            ? $"still uses replica {question.Slot} at {store.Address}, so another silo has found a copy of it."
            : $"does not find that database at {store.Address}.";
    }

    /// <summary>Checks that no silo uses the former server.</summary>
    public async Task AskSilosAsync(
        RegisterClient registers, RejoinCandidate found, Func<string, NewMember?> find, CancellationToken stop)
    {
        var member = current.Members[slot];
        var own = slots[slot]!.Store!.Address;
        using var recorded = member.Address != own && member.Address is { } address ? find(address) : null;
        if (recorded is not null && Holds(await recorded.ProbeAsync(stop), member.Incarnation))
        {
            throw new ClusterException(
                $"it is intact at {member.Address}, and {own} has a copy of it. Correct the settings of this silo.");
        }

        var question = RollCallQuestion.Of(current, new RejoinQuestion(slot, found.Start), registers.Time.GetUtcNow());
        await new RollCall(static _ => { }).AskAsync(registers, question, stop);
    }

    /// <summary>Checks that other members serve, and that the database does not know them to be old.</summary>
    public Task CheckOthersAsync(SlotSet others, IRejoinTables tables, CancellationToken stop) =>
        Task.WhenAll(others.ToList().Select(other => CheckAsync(other, tables, stop)));

    private static bool Holds(SlotFacts facts, Guid incarnation) =>
        facts is { Opening: not null, IsSpent: false, ServerProblem: null }
        && facts.Identity?.Incarnation == incarnation;

    private async Task CheckAsync(int other, IRejoinTables tables, CancellationToken stop)
    {
        if (slots[other] is not { CanList: true, Store: { } store } member)
        {
            throw new ClusterException($"this silo cannot list replica {other}. Run 'caspaxos cluster refill'.");
        }

        var known = await tables.RecallAsync(member.Incarnation, stop);
        var facts = (await store.ProbeAsync(stop)).In(other); // Afterwards, because marks rise in the meantime.
        if (facts.FindProblem(current.ClusterId, member.Incarnation) is { } problem)
        {
            throw new ClusterException($"it needs all other replicas. {problem}");
        }

        if (facts.Opening is { } opening && Openings.FindForgotten(opening.Marks, known) is not null)
        {
            throw new ClusterException(
                $"it knows of commits that replica {other} lacks, and may have their only copy. Salvage the data.");
        }

        await member.Acceptor.ConfigureAsync(current, stop);
        await member.Acceptor.ScanAsync(new(current.Epoch, Prefix: "", After: null, Limit: 1), stop);
    }
}
