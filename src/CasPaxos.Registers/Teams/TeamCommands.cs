using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Teams;

/// <summary>
/// Carries out the steps of the planner that concern teams, for a silo or for the command line. A step counts only in
/// the epoch for which it was planned. Otherwise it throws <see cref="InvalidOperationException"/>.
/// </summary>
/// <param name="registers">The cluster.</param>
/// <param name="findNode">Returns the store at the address of a node; null if it cannot be reached from here.</param>
/// <param name="by">Who does it, for the history.</param>
internal sealed class TeamCommands(RegisterClient registers, Func<string, NewMember?> findNode, string by)
{
    private readonly MembershipChanges _changes = new(registers, new MembershipOptions());

    /// <summary>The most registers that a hand-over copies in a second; null for what the application leaves.</summary>
    public int? Rate { get; init; }

    /// <summary>Returns the store of a member, where the client reaches it only through grains.</summary>
    public Func<int, Guid, IAcceptor?>? FindStore { get; init; }

    /// <exception cref="MemberRefusedException">A node cannot join, or cannot be cleaned now.</exception>
    /// <exception cref="RegisterException">The configuration register cannot be changed.</exception>
    public async Task<ConfigurationRecord> TakeAsync(HealingStep step, HealingView view, CancellationToken stop)
    {
        var now = view.Record.Configuration;
        return step switch
        {
            HealingStep.Form form => await FormAsync(form, now, stop),
            HealingStep.HandOver handOver => await BeginAsync(handOver, now, stop),
            HealingStep.TakeBack => await _changes.Commands.GiveUpAsync(view.Record.Change!.Id, step.Why, stop, by),
            HealingStep.Clean => await CleanAsync(now, stop),
            HealingStep.Mark { Leaving: var teams } => await WriteAsync(
                now,
                new(now.MarkLeaving(teams)),
                teams.Count == 0 ? "no shard is drained" : $"shard {string.Join(", ", teams)} is drained",
                stop),
            HealingStep.Dissolve { Teams: var teams } => await WriteAsync(
                now, new(now.Dissolve(teams)), $"shard {string.Join(", ", teams)} dissolved", stop),
            _ => throw new ArgumentException($"{step} does not concern shards.", nameof(step)),
        };
    }

    private async Task<ConfigurationRecord> FormAsync(HealingStep.Form form, Configuration now, CancellationToken stop)
    {
        try
        {
            if (now.Map is null)
            {
                RequireNodes(now);
            }

            var teams = await Task.WhenAll(
                form.Teams.Select(team => Task.WhenAll(team.Select(node => PrepareAsync(node, now.ClusterId, stop)))));
            var next = now.AddTeams(teams);
            var added =
                next.Teams.Select(static team => team.Holder.Team).Except(now.Teams.Select(one => one.Holder.Team));
            return await WriteAsync(now, new(next), $"shard {string.Join(", ", added)} formed", stop);
        }
        catch (Exception failure) when (failure is ClusterException or AcceptorUnavailableException)
        {
            throw new MemberRefusedException(failure.Message, mayPass: true, failure);
        }
    }

    /// <summary>Only nodes can hand their partitions over.</summary>
    private void RequireNodes(Configuration now)
    {
        foreach (var queue in registers.Configurations.QueuesOf(now.All))
        {
            var store = FindStore?.Invoke(queue.Slot, now.Incarnations[queue.Slot]) ?? queue.Acceptor;
            if (IJournalSource.Of(store) is null)
            {
                throw new ClusterException($"Replica {queue.Slot} is not a node.");
            }
        }
    }

    private async Task<Member> PrepareAsync(string address, Guid clusterId, CancellationToken stop)
    {
        using var node = findNode(address) ?? throw new ClusterException($"{address} cannot be reached from here.");
        var member = await node.CheckAsync(clusterId, stop);
        await node.PrepareAsync(clusterId, member, stop);
        return member;
    }

    private Task<ConfigurationRecord> BeginAsync(HealingStep.HandOver step, Configuration now, CancellationToken stop)
    {
        var next = new ConfigurationRecord(
            now.BeginHandOver(step.Takers),
            new ChangeProgress(Surroundings.NewGuid(), by) { RegistersPerSecond = Rate });
        return WriteAsync(now, next, MemberCommands.Begun(next), stop);
    }

    private async Task<ConfigurationRecord> CleanAsync(Configuration now, CancellationToken stop)
    {
        var cleaning = new Cleaning(now);
        await registers.Configurations.ExchangeAsync(stop); // A store lists only in its own epoch.
        var problem = await new LeftoverCleaner(registers, cleaning).RunAsync(cleaning.Slots, stop);
        return cleaning.Clean is [_, ..] clean
            ? await _changes.Commands.RecordAsync(
                record => new(cleaning.Finish(record.Configuration)),
                by,
                $"shard {string.Join(", ", clean)} dropped its leftovers",
                stop)
            : throw new MemberRefusedException($"Leftovers could not be dropped. {problem}", mayPass: true);
    }

    private Task<ConfigurationRecord> WriteAsync(
        Configuration planned, ConfigurationRecord next, string what, CancellationToken stop) =>
        _changes.Commands.RecordAsync(
            record => record.Configuration.Epoch == planned.Epoch
                ? next
                : throw new InvalidOperationException("Another process has changed the cluster meanwhile."),
            by,
            what,
            stop);
}
