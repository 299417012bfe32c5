using System.Collections.Immutable;
using CasPaxos.Partitions;
using CasPaxos.Registers.Healing;

namespace CasPaxos.Registers.Slots;

/// <summary>Decides how to initialise or open a cluster, from the facts about its stores. No I/O.</summary>
internal static class ClusterDecisions
{
    private const long FirstEpoch = 1;

    /// <summary>
    /// Makes the configuration of a new cluster. A slot without a chosen incarnation gets a random one.
    /// </summary>
    /// <exception cref="ArgumentException">A quorum, the number of slots or an address is invalid.</exception>
    public static Configuration Plan(
        IReadOnlyList<ISlotStore> stores, int? prepareQuorum, int? acceptQuorum, Guid? clusterId = null)
    {
        var majority = (stores.Count / 2) + 1;
        return new Configuration(
            clusterId ?? Surroundings.NewGuid(),
            FirstEpoch,
            stores.Select(store => new Member(store.Incarnation ?? Surroundings.NewGuid(), store.Address)),
            prepareQuorum ?? majority,
            acceptQuorum ?? majority);
    }

    /// <summary>Makes the configuration of a new cluster whose nodes form several teams, in their order.</summary>
    /// <exception cref="ArgumentException">A slot is no node, or the numbers do not fit.</exception>
    public static Configuration PlanTeams(IReadOnlyList<ISlotStore> stores, int teams, Guid? clusterId) =>
        stores.All(static store => HealingSurvey.IsNode(store.Address))
            ? MapChanges.Plan(
                clusterId ?? Surroundings.NewGuid(),
                [.. stores.Select(one => new Member(Surroundings.NewGuid(), one.Address))],
                teams)
            : throw new ArgumentException("Only nodes can form several shards. A cluster with a database has one.");

    /// <summary>Returns the configuration of an interrupted init; null if there was none.</summary>
    /// <param name="slots">All slots.</param>
    /// <param name="wanted">True to finish such an init.</param>
    /// <param name="remedies">Null for those in code.</param>
    /// <exception cref="ClusterException">
    /// A slot cannot be initialised, or already is. Or an earlier init was interrupted, and cannot or must not be
    /// finished.
    /// </exception>
    public static Configuration? Resume(ImmutableArray<SlotFacts> slots, bool wanted, Remedies? remedies = null)
    {
        // A problem that needs an operator comes first, so that nobody waits for another slot in vain.
        if (slots.Where(slot => (slot.Problem ?? slot.Identity?.Unreadable) is not null).OrderBy(IsAbsent)
            .FirstOrDefault() is { } unfit)
        {
            var problem = unfit.Problem ?? $"{unfit.Place}: {unfit.Identity!.Unreadable}";
            var mayPass = unfit is { ProblemMayPass: true, IsFromOtherNode: false }; // That node has started.
            throw new ClusterException($"An init needs every replica. {problem}", mayPass)
            {
                AwaitsSlot = IsAbsent(unfit),
            };
        }

        // Spares are empty, but an init would make a second cluster beside the one that they serve.
        if (slots.FirstOrDefault(slot => slot is { Identity: null, Offer.IsSpare: true }) is { } spare)
        {
            throw new ClusterException(
                $"{spare.Place} is a spare of cluster {spare.Offer!.ClusterId}. If that cluster is lost for good, " +
                "restart this node, and then repeat the init.");
        }

        var found = slots.Where(slot => slot.Identity is not null).ToList();
        if (found.Count == 0)
        {
            return null;
        }

        var places = string.Join(", ", found.Select(slot => slot.Place));
        if (found.Find(slot => slot.Identity!.Complete) is { } complete
            && (found.Count < slots.Length || found.TrueForAll(slot => slot.Identity!.Complete)))
        {
            // Complete means that all slots had their identities. A slot without one was wiped since, and must never be
            // filled again.
            throw new ClusterException(
                $"These replicas are already initialised: {places}, of cluster {complete.Identity!.ClusterId}. An " +
                "init needs new, empty replicas.");
        }

        if (!wanted)
        {
            throw new ClusterException(
                $"An earlier init was interrupted: {places}. Run the init again" +
                $"{(remedies ?? Remedies.InCode).Resume}.");
        }

        return found[0].Identity!.Configuration is { } configuration
            && configuration.Slots == slots.Length
            && slots.All(slot => slot.Incarnation is null || slot.Incarnation == configuration.Incarnations[slot.Slot])
            && found.TrueForAll(slot => slot.Identity!.AgreesWith(configuration)
                && StoredIdentity.FindProblem(
                    slot.Identity with { Complete = true },
                    configuration.ClusterId,
                    configuration.Incarnations[slot.Slot]) is null)
            ? configuration
            : throw new ClusterException(
                $"These replicas do not belong to one init, or are not in its order: {places}. To start again, clear " +
                "those that are not completely initialised: " +
                $"{string.Join(", ", found.Select(slot => slot.HowToClear).Distinct())}.");
    }

    /// <summary>Finds the newest configuration that the stores know, of a certain cluster or of any.</summary>
    /// <param name="stores">The facts about the stores.</param>
    /// <param name="clusterId">The cluster that is meant; null for that of most stores.</param>
    /// <param name="listed">
    /// The addresses in the options. Of clusters with equally many stores, the one with more of them is meant.
    /// </param>
    /// <param name="remedies">Null for those in code.</param>
    /// <exception cref="ClusterException">
    /// No store knows one, or two of them contradict each other.
    /// </exception>
    public static Configuration FindNewest(
        IReadOnlyList<SlotFacts> stores,
        Guid? clusterId = null,
        IReadOnlyList<string>? listed = null,
        Remedies? remedies = null)
    {
        var known = stores.Select(store => store.Identity)
            .Where(identity => identity is { Complete: true, Unreadable: null })
            .Select(identity => identity!.Configuration)
            .OfType<Configuration>()
            .ToList();
        if (known.Count == 0)
        {
            ThrowIfUnfit(stores);

            // A slot that could not be asked may well belong to a cluster.
            var advice = stores.Any(store => store.Problem is null) && !stores.Any(store => store.IsRefusing)
                ? $" If the cluster is new, {(remedies ?? Remedies.InCode).Initialize}. Replicas in grain storage " +
                    "need InitializeCasPaxosAsync on a silo's host."
                : "";
            throw new ClusterException(
                $"No replica says which cluster it belongs to. {Reasons(stores)}{advice}", mayPass: true);
        }

        known.RemoveAll(configuration => configuration.ClusterId != (clusterId ?? configuration.ClusterId));
        if (known.Count == 0)
        {
            throw new ClusterException(
                $"No listed store knows cluster {clusterId}. {Reasons(stores)} List one of its current members, or " +
                "correct the id of the cluster.",
                mayPass: true);
        }

        // A store of another cluster may be listed by mistake. It must not decide which cluster is meant.
        var cluster = known.GroupBy(configuration => configuration.ClusterId).MaxBy(group => (
            group.Count(),
            group.Max(one => one.Members.Count(member => listed?.Contains(member.Address) == true))))!;
        var newest = cluster.MaxBy(configuration => configuration.Epoch)!;
        return cluster.All(configuration => configuration.Epoch != newest.Epoch || configuration.IsSameAs(newest))
            ? newest
            : throw new ClusterException(
                $"Stores of cluster {newest.ClusterId} have different configurations of epoch {newest.Epoch}. A " +
                $"store was restored or copied. {Reasons(stores)}");
    }

    /// <summary>Finds the store of a member.</summary>
    /// <returns>The index of the store; null if it is not among the stores.</returns>
    public static int? FindStore(
        Configuration configuration, Member member, IEnumerable<(string Address, SlotFacts Facts)> stores)
    {
        int? elsewhere = null, atAddress = null;
        foreach (var (index, (address, facts)) in stores.Index())
        {
            if (facts.Incarnation == member.Incarnation
                || (facts.Identity?.Incarnation == member.Incarnation
                    && facts.Identity.ClusterId == configuration.ClusterId))
            {
                if (address == member.Address)
                {
                    return index;
                }

                elsewhere ??= index; // It has moved. Or it is a copy, and the original comes later.
            }

            // A store that does not answer now, or that was put there by mistake.
            var isThere = facts.Incarnation is null && address == member.Address;
            atAddress ??= isThere && !IsAnother(configuration, facts.Identity) ? index : null;
        }

        return elsewhere ?? atAddress;
    }

    /// <summary>
    /// True for the store of another member, or of one that is to join. It may have taken over the address of a lost
    /// member, and must not be taken for it.
    /// </summary>
    private static bool IsAnother(Configuration configuration, StoredIdentity? identity) =>
        identity?.ClusterId == configuration.ClusterId
        && (identity.Configuration is null || configuration.FindSlot(identity.Incarnation) is not null);

    /// <summary>Checks that enough members can be used to begin.</summary>
    /// <param name="configuration">The newest configuration.</param>
    /// <param name="members">The facts about the stores of its members, by slot.</param>
    /// <exception cref="ClusterException">Too few members can be used, or one of them never can.</exception>
    public static void CheckQuorum(Configuration configuration, IReadOnlyDictionary<int, SlotFacts> members)
    {
        ThrowIfUnfit(members.Values.Where(static store => store.ServerProblem is null));
        var usable = default(SlotSet);
        foreach (var (slot, facts) in members)
        {
            usable = facts.FindProblem(configuration.ClusterId, configuration.Incarnations[slot]) is null
                ? usable.With(slot)
                : usable;
        }

        // The other teams are needed only for their own registers.
        var home = configuration.Teams[0];
        if (!home.IsPrepareQuorum(usable))
        {
            var half = home.Halves.MinBy(one => one.VotesOf(usable) - one.PrepareQuorum)!;
            var found = half.IsWeighted
                ? $"{half.VotesOf(usable)} of {half.Votes} votes"
                : $"{half.VotesOf(usable)} of {half.Slots.Count} replicas";
            var unfit = SlotSet.Of(members.Where(static one => IsUnfit(one.Value)).Select(static one => one.Key));
            throw new ClusterException(
                $"Only {found} of {(configuration.Map is null ? "" : "shard 0 of ")}cluster " +
                $"{configuration.ClusterId} can be used; {half.PrepareQuorum} are needed. {Reasons(members.Values)}",
                mayPass: home.IsPrepareQuorum(home.All.Except(unfit)))
            {
                TooFew = new(configuration, members),
                LacksVotes = home.IsWeighted && home.IsPrepareQuorum(
                    usable.Union(SlotSet.Of(members.Where(one => IsAbsent(one.Value)).Select(one => one.Key)))),
            };
        }
    }

    /// <summary>Finds the slots that can list their rows. Those in grain storage cannot.</summary>
    public static SlotSet FindListing(Configuration members) => SlotSet.Of(members.All.ToList().Where(
        slot => members.Members[slot].Address?.StartsWith(ISlotStore.GrainStorage, StringComparison.Ordinal) != true));

    /// <summary>Finds slots of one team that share a server.</summary>
    /// <inheritdoc cref="FindSharedServers(IEnumerable{SlotFacts}, bool, Remedies)"/>
    public static IReadOnlyList<string> FindSharedServers(
        Configuration configuration, IEnumerable<SlotFacts> slots, bool allowed, Remedies? remedies = null) =>
        [.. slots.GroupBy(slot => configuration.TeamOf(slot.Slot))
            .SelectMany(team => FindSharedServers(team, allowed, remedies))];

    /// <summary>Finds slots that share a server.</summary>
    /// <returns>One warning for each pair, if sharing is allowed.</returns>
    /// <exception cref="ClusterException">
    /// Sharing is not allowed, or two slots use the same store, which is never allowed.
    /// </exception>
    public static IReadOnlyList<string> FindSharedServers(
        IEnumerable<SlotFacts> slots, bool allowed, Remedies? remedies = null)
    {
        var warnings = new List<string>();
        var seen = new List<SlotFacts>();
        foreach (var slot in slots.Where(slot => slot.Server is not null))
        {
            if (seen.Find(slot.IsSameStoreAs) is { } same)
            {
                throw new ClusterException(
                    $"Replicas {same.Slot} and {slot.Slot} are the same database, which would be counted twice. Give " +
                    "each replica a database of its own, and each node a DataDirectory of its own.");
            }

            foreach (var twin in seen.Where(other => other.Server == slot.Server))
            {
                var fact =
                    $"Replicas {twin.Slot} and {slot.Slot} are on one server ({slot.Server}): one failure stops both.";
                warnings.Add(allowed ? fact : throw new ClusterException(
                    $"{fact} Give each replica a server of its own. For development, " +
                    $"{(remedies ?? Remedies.InCode).AllowSharedServer}."));
            }

            seen.Add(slot);
        }

        return warnings;
    }

    /// <summary>
    /// Refuses a store that can never be used as it is. Otherwise a quorum of the others would hide the mistake.
    /// </summary>
    private static void ThrowIfUnfit(IEnumerable<SlotFacts> stores)
    {
        if (stores.FirstOrDefault(IsUnfit) is { } unfit)
        {
            throw new ClusterException(unfit.Problem!);
        }
    }

    private static bool IsUnfit(SlotFacts store) =>
        store is { Problem: not null, ProblemMayPass: false, IsFromOtherNode: false };

    /// <summary>True for a store that does not answer. One that has named its server has answered.</summary>
    private static bool IsAbsent(SlotFacts slot) =>
        slot is { Problem: not null, ProblemMayPass: true, IsFromOtherNode: false, IsRefusing: false, Server: null };

    private static string Reasons(IEnumerable<SlotFacts> slots) =>
        string.Join(' ', slots.Select(slot => slot switch
        {
            { Problem: { } problem } => problem,
            { Identity: null, Incarnation: { } chosen } => $"{slot.Place} holds no acceptor of incarnation {chosen}.",
            { Identity: null } => $"{slot.Place} holds no acceptor.",
            { Identity.Unreadable: { } reason } => $"{slot.Place}: {reason}",
            { Identity.Complete: false } => $"{slot.Place} is not completely initialised.",
            { Identity: { Displaced: not null } moved } => slot.FindProblem(moved.ClusterId, moved.Incarnation),
            { Identity: { Configuration: null } identity } =>
                $"{slot.Place} is to join cluster {identity.ClusterId}, but is no member yet.",
            { Identity: { Configuration: { } configuration } identity } =>
                $"{slot.Place} is incarnation {identity.Incarnation} of cluster {identity.ClusterId}, epoch " +
                $"{configuration.Epoch}.",
        }));
}
