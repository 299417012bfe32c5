using System.Collections.Immutable;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Registers.Membership;

/// <summary>The members of a cluster, and the change under way.</summary>
/// <param name="ClusterId">The id of the cluster.</param>
/// <param name="Epoch">Rises by one with each step of a change.</param>
/// <param name="PrepareQuorum">How many slots must promise. During a change: after it.</param>
/// <param name="AcceptQuorum">How many slots must accept. During a change: after it.</param>
/// <param name="Members">All members, in the order of their slots.</param>
/// <param name="Change">The change under way; null if there is none.</param>
public sealed record ClusterMembers(
    Guid ClusterId,
    long Epoch,
    int PrepareQuorum,
    int AcceptQuorum,
    IReadOnlyList<ClusterMember> Members,
    MemberChangeProgress? Change)
{
    /// <summary>Who has changed the members, when and why: up to 64 events, the oldest first.</summary>
    public IReadOnlyList<ConfigurationEvent> History { get; init; } = [];

    /// <summary>
    /// The teams and their shares. Empty unless the cluster has grown; the quorums are those of team 0.
    /// </summary>
    public IReadOnlyList<ClusterTeam> Teams { get; init; } = [];

    internal static IReadOnlyList<ClusterMember> MembersOf(Configuration configuration)
    {
        var (before, after) = (configuration.Before, configuration.After);
        var members = ImmutableArray.CreateBuilder<ClusterMember>();
        foreach (var slot in configuration.All)
        {
            var state = !after.Contains(slot) ? MemberState.Leaves
                : before.Contains(slot) ? MemberState.Member
                : MemberState.Joins;
            members.Add(new ClusterMember(slot, configuration.Members[slot].Address, state)
            {
                Team = configuration.TeamOf(slot).Holder.Team,
                Weight = configuration.TeamOf(slot).WeightOf(slot),
            });
        }

        return members.ToImmutable();
    }

    internal static ClusterMembers Of(ConfigurationRecord record)
    {
        var configuration = record.Configuration;
        return new ClusterMembers(
            configuration.ClusterId,
            configuration.Epoch,
            configuration.PrepareQuorum,
            configuration.AcceptQuorum,
            MembersOf(configuration),
            record.Change is { } change ? ProgressOf(change, record.History.LastOrDefault()?.At) : null)
        {
            History = record.History,
            Teams = ClusterTeam.Of(configuration),
        };
    }

    /// <summary>Returns what the HTTP API and the command line write as JSON.</summary>
    internal object ToDocument() => new
    {
        clusterId = ClusterId,
        epoch = Epoch,
        prepareQuorum = PrepareQuorum,
        acceptQuorum = AcceptQuorum,
        members = Members.Select(static member => new
        {
            slot = member.Slot,
            address = member.Address,
            state = member.State.ToString().ToLowerInvariant(),
            team = member.Team,
            weight = member.Weight,
        }),
        teams = Teams.Select(static team => new
        {
            team = team.Number,
            partitions = team.Partitions,
            giving = team.Giving,
            taking = team.Taking,
            leftovers = team.HasLeftovers,
            leaving = team.IsLeaving,
        }),
        change = Change is null ? null : new
        {
            id = Change.Id,
            by = Change.By,
            registers = Change.Registers,
            total = Change.Total,
            rate = (long?)Change.RegistersPerSecond,
            secondsLeft = (long?)Change.TimeLeft?.TotalSeconds,
        },
        history = History.Select(
            static one => new { epoch = one.Epoch, at = one.At, by = one.By, what = one.What, reason = one.Reason }),
    };

    private static MemberChangeProgress ProgressOf(ChangeProgress change, DateTimeOffset? begun) =>
        new(change.Id, change.By, change.Rewritten)
        {
            Total = change.Total,

            // The first step copies only the configuration register.
            RegistersPerSecond = change.Rewritten > 1 && Surroundings.Clock.GetUtcNow() - begun is { Ticks: > 0 } took
                ? change.Rewritten / took.TotalSeconds
                : null,
        };
}
