using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Slots;
using CasPaxos.Weighing;

namespace CasPaxos.Registers.Membership;

/// <summary>Checks the operator's consent before a cluster gets weights (rule W3).</summary>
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
            // A database fails by itself, as far as the cluster knows.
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
}
