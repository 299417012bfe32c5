using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Membership;

/// <summary>
/// Lets a promoted standby serve on the word of an operator, when no quorum is left for a refill. This is the
/// confirmation of a copy of rule 5. It works without a quorum. Marks can show that the standby lacks commits, but not
/// that it has all of them. Any start of a server that hides its history counts as a promotion (rule R8).
/// </summary>
/// <param name="stores">Stores of the cluster. They are closed at the end.</param>
/// <param name="find">Finds the others.</param>
internal sealed class PromotionConfirmation(IReadOnlyList<ISlotStore> stores, FindSlotStore find)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>The cluster that is meant; null for that of most stores.</summary>
    public Guid? ClusterId { get; init; }

    /// <summary>True if not all other members must answer. The store still needs the answers of any restart.</summary>
    public bool AllowDegraded { get; init; }

    /// <summary>Checks a slot against the marks that the others know, and confirms it unless it only checks.</summary>
    /// <returns>True if the members that may serve are a quorum with this one.</returns>
    /// <exception cref="ClusterException">The slot must not be confirmed. Nothing was changed.</exception>
    /// <exception cref="AcceptorUnavailableException">The confirmation may not have been written.</exception>
    public async Task<bool> RunAsync(int slot, bool onlyCheck, CancellationToken cancellationToken)
    {
        using var found = new FoundStores(stores, find);
        Configuration configuration;
        Dictionary<int, SlotFacts> members;
        do
        {
            await found.ProbeAsync(cancellationToken);
            configuration = ClusterDecisions.FindNewest(found.Facts, ClusterId, found.Listed);
            members = found.FindMembers(configuration);
        }
        while (found.HasNew);

        var usable = SlotSet.Of(members.Keys.Where(one => FindProblem(one) is null && !members[one].IsSpent));
        var facts = members.GetValueOrDefault(slot)
            ?? throw new ClusterException($"The cluster has no replica {slot}.");
        var (member, team) = (configuration.Members[slot], configuration.TeamOf(slot));
        if (facts is not { Problem: null, Identity: not null, Opening: { } opening }
            || !(facts.Identity.IsPromoted || (opening.IsUnproved && facts.Identity.Displaced is null))
            || facts.Identity.Incarnation != member.Incarnation
            || found.Find(configuration, member, slot) is not IRefillableStore store)
        {
            throw new ClusterException($"Replica {slot} is not a promoted standby. {FindProblem(slot)}".TrimEnd());
        }

        if (team.IsReadQuorum(usable))
        {
            throw new ClusterException(
                "The other replicas are a quorum, so a refill risks no loss: " +
                $"'caspaxos cluster refill --replica {slot}'.");
        }

        using var opened = new OpenedMembers(found, new SlotServers(sharingAllowed: true));
        opened.Open(configuration);
        var (answered, known) = await AskAsync(opened.Servers, member.Incarnation, cancellationToken);
        Judge(team, slot, opening, answered, known);
        if (!onlyCheck)
        {
            await store.ConfirmPromotionAsync(member.Incarnation, cancellationToken);
        }

        return team.IsReadQuorum(usable.With(slot));

        string? FindProblem(int one) =>
            members[one].FindProblem(configuration.ClusterId, configuration.Incarnations[one]);
    }

    /// <returns>The witnesses that have answered, and all marks that were reported, also by unfit witnesses.</returns>
    private static async Task<(List<Guid> Answered, List<OpeningMark> Known)> AskAsync(
        SlotServers servers, Guid promoted, CancellationToken cancellationToken)
    {
        var (answered, known) = (new List<Guid>(), new List<OpeningMark>());
        foreach (var (other, witness) in servers.FindWitnesses(promoted))
        {
            try
            {
                known.AddRange(await witness.HearAsync(promoted, mark: null, cancellationToken)
                    .WaitAsync(Patience, Surroundings.Clock, cancellationToken));
                answered.Add(other);
            }
            catch (Exception failure) when (failure is AcceptorUnavailableException or TimeoutException)
            {
                // The slot counts as not asked. If it is only unfit, its marks can still expose the standby (rule 5).
                known.AddRange((failure.InnerException as UnfitWitnessException)?.Known ?? []);
            }
        }

        return (answered, known);
    }

    /// <remarks>The store does not serve, so its marks have not risen since they were read.</remarks>
    private void Judge(Configuration team, int slot, StoreOpening opening, List<Guid> answered, List<OpeningMark> known)
    {
        if (Openings.FindForgotten(opening.Marks, known) is not null)
        {
            throw new ClusterException(
                $"Replica {slot} lacks commits that the other replicas know of, so it can never serve. Confirm " +
                "another promoted replica, or start its former primary. Otherwise recover into a new cluster.");
        }

        var unheard = Origins.FindUnheard(team, team.Incarnations[slot], answered);
        if (unheard.Count > 0 && !AllowDegraded)
        {
            throw new ClusterException(
                $"Replicas that may know of commits which replica {slot} lacks do not answer: " +
                $"{string.Join(", ", unheard.ToList())}. Bring them back. If they are lost, use --allow-degraded.",
                mayPass: true);
        }
    }
}
