using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Slots;
using CasPaxos.Weighing;

namespace CasPaxos.Registers.Membership;

/// <summary>Checks the operator's consent and the releases before a cluster gets weights (rules W3 and W4).</summary>
internal static class WeightCheck
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>Asks the nodes among the members. The result has no entry for a node that does not answer.</summary>
    /// <param name="configuration">The members.</param>
    /// <param name="find">Returns the store at the address of a node; null if it cannot be reached from here.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task<List<SlotFacts>> AskAsync(
        Configuration configuration, Func<string, NewMember?>? find, CancellationToken cancellationToken)
    {
        using var deadline = RunningTime.Limit(Patience, cancellationToken);
        var facts = await Task.WhenAll(configuration.All.ToList().Select(async slot =>
        {
            // A database has no release, and fails by itself, as far as the cluster knows.
            if (configuration.Members[slot].Address is var address && !HealingSurvey.IsNode(address))
            {
                return new SlotFacts(slot, $"Replica {slot}") { Server = address ?? $"slot {slot}" };
            }

            using var node = find?.Invoke(address!);
            return node is not null
                && await HealingSurvey.OrNullAsync(node.ProbeAsync(deadline.Token), deadline.Token)
                    is { Server: not null } found
                ? found.In(slot)
                : null;
        }));
        cancellationToken.ThrowIfCancellationRequested();
        return [.. facts.OfType<SlotFacts>()];
    }

    /// <summary>Without the setting Zone, each machine is a zone.</summary>
    public static Losses LossesOf(Half half, IEnumerable<SlotFacts> slots) => new(
        half,
        slots.Where(static slot => (slot.Zone ?? slot.Server) is not null)
            .ToDictionary(static slot => slot.Slot, static slot => slot.Zone ?? slot.Server!));

    /// <exception cref="ClusterException">The weights have a risk that the operator has not accepted.</exception>
    public static void CheckConsent(Losses losses, bool acceptsRisk)
    {
        if (!acceptsRisk && losses.FindRisk() is { } risk)
        {
            throw new ClusterException(
                $"The weights {WeightText.Of(losses.Half)} need your consent. {risk} If you want that, add " +
                "--accept-risk.");
        }
    }

    /// <exception cref="ClusterException">The store could not read a configuration with weights.</exception>
    public static void CheckRelease(SlotFacts store)
    {
        if (!store.KnowsWeights)
        {
            throw new ClusterException($"{store.Place} is of a release that knows no weights. Upgrade it first.");
        }
    }

    /// <exception cref="ClusterException">A member could not read the configuration, or has not answered.</exception>
    public static void CheckMembers(Configuration planned, IReadOnlyList<SlotFacts> slots)
    {
        slots.ToList().ForEach(CheckRelease);
        if (planned.All.Except(SlotSet.Of(slots.Select(static slot => slot.Slot))).ToList() is [var silent, ..])
        {
            throw new ClusterException(
                $"Replica {silent} does not answer, so its release is not known. Start it, or replace it.",
                mayPass: true);
        }
    }

    /// <param name="slots">The members. Those that are silos know the other silos.</param>
    /// <param name="areCurrent">What else is known about the silos; null for nothing.</param>
    /// <exception cref="ClusterException">A silo may be of a release that knows no weights.</exception>
    public static void CheckSilos(IEnumerable<SlotFacts> slots, bool? areCurrent)
    {
        var answers = slots.Select(static slot => slot.SilosKnowWeights).Append(areCurrent).OfType<bool>().ToList();
        if (answers.Count == 0)
        {
            throw new ClusterException(
                "No member is a silo, so the releases of the silos are not known. Name a gateway with --check-silos. " +
                "If no silo uses this cluster, and all its other users are upgraded, add --no-silos.");
        }

        if (answers.Contains(false))
        {
            throw new ClusterException(
                "A silo is still starting. If this lasts, a silo of a release without weights runs. Upgrade all " +
                "silos then.",
                mayPass: true);
        }
    }
}
