using CasPaxos.Partitions;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Membership;

/// <summary>What a change of the members must consider about weights.</summary>
internal sealed class WeightChange(RegisterClient registers, MembershipOptions options)
{
    /// <summary>Returns the joint configuration of a change of the weights.</summary>
    /// <exception cref="ArgumentException">The change is not possible.</exception>
    public static Configuration Plan(Configuration now, MemberChange change)
    {
        if (change is not { Weights: { } weights, Removed: null, Added: null })
        {
            throw new ArgumentException(change.Weights is null
                ? $"Shard {change.Team} is named, but only a change of the weights takes a shard."
                : "No replica can join or leave while the weights change. Make two changes.");
        }

        return FindTeam(now, change.Team).BeginWeighing(weights, change.PrepareQuorum, change.AcceptQuorum);
    }

    /// <exception cref="ArgumentException">There is no such team.</exception>
    public static Configuration FindTeam(Configuration now, int number) =>
        now.Teams.FirstOrDefault(team => team.Holder.Team == number) ?? throw new ArgumentException(
            $"The cluster has no shard {number}. It has " +
            $"{string.Join(", ", now.Teams.Select(one => one.Holder.Team))}.");

    /// <summary>Checks any change that gives or leaves a team with weights.</summary>
    /// <param name="now">The configuration before the change.</param>
    /// <param name="planned">Its joint configuration.</param>
    /// <param name="change">The change.</param>
    /// <param name="stop">Stops waiting.</param>
    /// <exception cref="ClusterException">It needs the operator's consent.</exception>
    public async Task CheckAsync(Configuration now, Configuration planned, MemberChange change, CancellationToken stop)
    {
        var team = planned.Changing;
        var (before, after) = (team.Halves[0], team.Halves[^1]);
        if (!after.IsWeighted && change.Weights is null)
        {
            return;
        }

        var slots = await WeightCheck.AskAsync(team, options.FindNode, stop);
        var losses = WeightCheck.LossesOf(after, slots);
        options.ShowLosses?.Invoke(losses);

        // The consent that was given holds for a replacement, unless that brings votes into a zone with a quorum.
        if (change is { Removed: { } removed, Added: not null } && after.AcceptQuorum >= before.AcceptQuorum)
        {
            var from = losses.ZoneOf(removed) ?? (await HealingRecord.ReadAsync(registers, stop)).ZoneOf(now, removed);
            var to = losses.ZoneOf(after.Slots.Except(before.Slots).ToList()[0]);
            if (from is null || from == to || !losses.OfZones.Any(loss => loss.Zone == to && loss.MayTakeWrites))
            {
                return;
            }
        }

        WeightCheck.CheckConsent(losses, change.AcceptRisk);
    }
}
