using CasPaxos.Partitions;

namespace CasPaxos.Registers.Membership;

/// <summary>What a change of the members must consider about weights.</summary>
internal static class WeightChange
{
    /// <summary>Returns the joint configuration of a change of the weights.</summary>
    /// <exception cref="ArgumentException">The change is not possible.</exception>
    public static Configuration Plan(Configuration now, MemberChange change)
    {
        if (change is not { Weights: { } weights, Removed: null, Added: null })
        {
            throw new ArgumentException(change.Weights is null
                ? $"Team {change.Team} is named, but only a change of the weights takes a team."
                : "No slot can join or leave while the weights change. Make two changes.");
        }

        return FindTeam(now, change.Team).BeginWeighing(weights, change.PrepareQuorum, change.AcceptQuorum);
    }

    /// <exception cref="ArgumentException">There is no such team.</exception>
    public static Configuration FindTeam(Configuration now, int number) =>
        now.Teams.FirstOrDefault(team => team.Holder.Team == number) ?? throw new ArgumentException(
            $"The cluster has no team {number}. It has {string.Join(", ", now.Teams.Select(one => one.Holder.Team))}.");

    /// <summary>Checks any change that gives or leaves a team with weights.</summary>
    /// <exception cref="Slots.ClusterException">It needs the operator's consent, or an upgrade.</exception>
    public static async Task CheckAsync(
        Configuration now, Configuration planned, MemberChange change, MembershipOptions options, CancellationToken stop)
    {
        // A replacement keeps the weights, and self-healing has nobody to ask.
        var (before, after) = (planned.Changing.Halves[0], planned.Changing.Halves[^1]);
        var isReplacement = change is { Removed: not null, Added: not null } && after.AcceptQuorum >= before.AcceptQuorum;
        if (isReplacement || (!after.IsWeighted && change.Weights is null))
        {
            return;
        }

        var isFirst = after.IsWeighted && !now.IsWeighted;
        var slots = await WeightCheck.AskAsync(isFirst ? planned : planned.Changing, options.FindNode, stop);
        var losses = WeightCheck.LossesOf(after, slots);
        options.ShowLosses?.Invoke(losses);
        if (isFirst)
        {
            WeightCheck.CheckMembers(planned, slots);
            WeightCheck.CheckSilos(slots, options.DoSilosKnowWeightsAsync is { } ask ? await ask(stop) : null);
        }

        WeightCheck.CheckConsent(losses, change.AcceptRisk);
    }
}
