using System.Diagnostics;
using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Teams;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Takes the steps of the planner until the cluster is at rest. It keeps nothing of its own, so a command that was
/// interrupted can simply be repeated, and a silo can go on with it.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="request">The rate and the patience.</param>
/// <param name="note">Gets a sentence for each step, and for each lasting obstacle.</param>
/// <param name="report">Learns how far the copying has come.</param>
/// <param name="stop">Stops the work.</param>
internal sealed class GrowthRun(
    AdminCluster cluster,
    GrowthRequest request,
    Action<string> note,
    Action<ConfigurationRecord> report,
    CancellationToken stop)
{
    /// <summary>Ends each message about a run that has stopped.</summary>
    public const string Advice =
        "The cluster remains in use. Repeat the command to go on. With self-healing on, the silos finish a drain, " +
        "and fill shards that are formed already. 'caspaxos cluster abort' takes a rebalancing back.";

    private static readonly TimeSpan QuietWait = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly MembershipChanges _changes = new(cluster.Client, new MembershipOptions());
    private readonly int? _rate = request.ReadRate();
    private readonly TimeSpan _patience = request.ReadPatience();
    private readonly Stopwatch _waiting = Stopwatch.StartNew();
    private (long Epoch, RegisterKey? Through) _progress;
    private Guid? _change;
    private Guid? _limited;
    private bool _hasLeftRate;
    private string? _seen;
    private string? _said;

    private TeamCommands Commands { get; } =
        new(cluster.Client, cluster.FindNode, AdminCluster.Operator) { Rate = request.Rate };

    public bool MayShareMachine => cluster.AllowSharedServer;

    public async Task<(HealingView View, HealingRecord Healing)> LookAsync()
    {
        // In this order, the wishes are at least as new as the configuration that follows them (rule P13).
        var record = await _changes.ReadAsync(stop);
        var healing = await HealingRecord.ReadAsync(cluster.Client, stop);
        var view = await new HealingSurvey(cluster.StatusOfAsync, cluster.FindNode)
            .TakeAsync(record, healing.Spares, stop);
        return (healing.Recall(view), healing);
    }

    /// <summary>Changes the recorded wishes in one step.</summary>
    /// <exception cref="AdminException">It is not known whether they have changed.</exception>
    public async Task<HealingRecord> RecordAsync(Func<HealingRecord, HealingRecord> change)
    {
        try
        {
            return await HealingRecord.ChangeAsync(cluster.Client, change, stop);
        }
        catch (RegisterOutcomeUnknownException)
        {
            throw new AdminException(
                AdminFailure.OutcomeUnknown, $"The command may have taken effect or not. {Advice}");
        }
    }

    /// <summary>Adds this command's rate to new wishes, which silos follow as soon as they are recorded.</summary>
    /// <remarks>The rate of a change that is taken back ends with it, so this one then gets the next epoch.</remarks>
    public HealingRecord AddRate(HealingRecord healing, HealingView view)
    {
        var takesBack = Drains.FindTakeBack(view.Record, healing.ToWishes()) is not null;
        return WithRate(healing, _rate, view.Record.Configuration.Epoch + (takesBack ? 1 : 0));
    }

    /// <param name="plan">Returns the next step of a cluster without a change under way; null at the end.</param>
    /// <exception cref="AdminException">Nothing has moved for too long.</exception>
    public async Task<ConfigurationRecord> RunAsync(Func<HealingView, HealingRecord, HealingStep?> plan)
    {
        while (await TryStepAsync(plan) is (false, var obstacle))
        {
            await (obstacle is null ? Task.CompletedTask : WaitAsync(obstacle));
        }

        return await _changes.ReadAsync(stop);
    }

    /// <summary>
    /// Self-healing has taken a hand-over back to replace a member, so the command must not begin the next one before
    /// that. A member of a team without a quorum cannot be replaced, and is no reason to wait.
    /// </summary>
    private static HealingStep.Warn? FindHealing(HealingView view, HealingRecord healing)
    {
        var serving = SlotSet.Of(view.Members.Where(static one => one.Serves).Select(static one => one.Slot));
        var silent = view.Members.FirstOrDefault(
            member => !member.Serves && view.Record.Configuration.TeamOf(member.Slot).IsReadQuorum(serving));
        return silent is not null && healing.IsActive(TimeProvider.System.GetUtcNow())
            && view.Record.History is [.., { What: MemberCommands.TakenBack, By: HealingPlanner.Name }]
            ? new($"Self-healing has taken the rebalancing back, and replica {silent.Slot} does not serve. Start " +
                "that node, or a spare.")
            : null;
    }

    private async Task<(bool IsDone, string? Obstacle)> TryStepAsync(
        Func<HealingView, HealingRecord, HealingStep?> plan)
    {
        try
        {
            var (view, healing) = await LookAsync();
            if (Drains.FindTakeBack(view.Record, healing.ToWishes()) is { } unwanted)
            {
                _change = null; // This command wants the change to end, whoever takes it back.
                await Commands.TakeAsync(unwanted, view, stop);
                note($"The change under way was taken back. {unwanted.Why}");
                return (false, null);
            }

            if (!_hasLeftRate)
            {
                await LeaveRateAsync(_rate, view.Record.Configuration.Epoch);
            }

            Observe(view.Record);
            if (view.Record.Change is not null)
            {
                await LimitAsync(view.Record, healing);
                await _changes.FinishAsync(new Observer(this), stop);
                return (false, null);
            }

            switch (plan(view, healing))
            {
                case null:
                    await LeaveRateAsync(null, view.Record.Configuration.Epoch);
                    return (true, null);
                case HealingStep.Warn warn:
                    return (false, warn.Why);
                case HealingStep.HandOver when FindHealing(view, healing) is { } first:
                    return (false, first.Why);
                case HealingStep.Replace replace:
                    await ReplaceAsync(replace, view.Record.Configuration.TeamOf(replace.Slot));
                    return (false, null);
                case HealingStep.Form form:
                    await FormAsync(form, view);
                    return (false, null);
                case var step:
                    Observe(await Commands.TakeAsync(step, view, stop));
                    return (false, null);
            }
        }
        catch (Exception failure) when (failure is RegisterException or AcceptorUnavailableException
            or MemberRefusedException or InvalidOperationException)
        {
            return (false, failure.Message.ReplaceLineEndings(" "));
        }
    }

    private static HealingRecord WithRate(HealingRecord healing, int? rate, long epoch) =>
        healing with { Rate = rate is null ? null : new InheritedRate(rate.Value, epoch) };

    /// <summary>Replaces the rate of an earlier command, for the silos that go on if this one is ended.</summary>
    private async Task LeaveRateAsync(int? rate, long epoch)
    {
        await HealingRecord.ChangeAsync(cluster.Client, healing => WithRate(healing, rate, epoch), stop);
        _hasLeftRate = true;
    }

    /// <summary>
    /// Until the teams are formed, a silo finds nothing to move, and so would forget the rate. It keeps that of a later
    /// epoch than it has seen.
    /// </summary>
    private async Task FormAsync(HealingStep.Form form, HealingView view)
    {
        await LeaveRateAsync(_rate, view.Record.Configuration.Epoch + 1);
        _hasLeftRate = false; // If this step fails, that epoch may never come.
        Observe(await Commands.TakeAsync(form, view, stop));
    }

    /// <summary>
    /// A silo or an earlier command may have begun the hand-over, or the replacement of a drained node. It gets the
    /// rate once, so that a later command can change it. The replacement of a lost node must not be slowed down.
    /// </summary>
    private async Task LimitAsync(ConfigurationRecord record, HealingRecord healing)
    {
        var configuration = record.Configuration;
        var drains = configuration.All.Except(configuration.After).ToList()
            .Exists(slot => healing.Draining.Contains(configuration.Members[slot].Address));
        if ((configuration.IsHandingOver || drains) && record.Change!.Id != _limited)
        {
            Observe(await _changes.Commands.SetRateAsync(record, _rate, stop));
        }
    }

    private async Task ReplaceAsync(HealingStep.Replace step, Configuration team)
    {
        using var spare = cluster.FindNode(step.Address)
            ?? throw AdminException.Invalid($"The secret of the cluster is needed to reach {step.Address}.");
        var change = new MemberChange(step.Slot, step.Address)
        {
            PrepareQuorum = team.PrepareQuorum,
            AcceptQuorum = team.AcceptQuorum,
            By = AdminCluster.Operator,
            Reason = step.Why,
            RegistersPerSecond = _rate,
            IfEpoch = team.Epoch,
        };
        Observe(await _changes.Commands.BeginAsync(change, spare, onlyCheck: false, stop));
    }

    private void Observe(ConfigurationRecord record)
    {
        var (epoch, isFirst) = (record.Configuration.Epoch, _progress.Epoch == 0);
        if (_change is not null && record.Change is null && record.History.LastOrDefault(one => one.Epoch == epoch)
            is { What: MemberCommands.TakenBack, By: not HealingPlanner.Name } abort)
        {
            throw new AdminException(
                AdminFailure.Refused,
                $"The change was taken back by {abort.By}. Reason: {abort.Reason?.TrimEnd('.') ?? "none given"}. " +
                "Repeat the command to begin again.");
        }

        if (epoch != _progress.Epoch && !isFirst && record.Change is null)
        {
            var shares = TeamStatusInfo.Of(record.Configuration)?.Select(team => $"shard {team.Number} {team.Share}");
            note(
                $"Epoch {epoch}: {record.History[^1].What}. Shares: {string.Join(", ", shares ?? ["100 %"])}.");
        }

        if (_progress != (epoch, record.Change?.Through))
        {
            (_progress, _said) = ((epoch, record.Change?.Through), null);
            _waiting.Restart();
        }

        _change = record.Change?.Id;
        _limited = record.Change?.RegistersPerSecond == _rate ? _change : _limited;
        report(record);
    }

    private async Task WaitAsync(string obstacle)
    {
        if (_waiting.Elapsed >= _patience)
        {
            throw new AdminException(
                AdminFailure.Stalled, $"Nothing has moved for {_patience.TotalSeconds} s. {obstacle} {Advice}");
        }

        // A new team needs a moment until it serves, and a silo may have been faster. Neither is worth a line.
        (var isLasting, _seen) = (obstacle == _seen, obstacle);
        if (isLasting && obstacle != _said && _waiting.Elapsed >= QuietWait)
        {
            note($"Waiting: {_said = obstacle}");
        }

        await Task.Delay(Pause, stop);
    }

    private sealed class Observer(GrowthRun run) : IProgress<ConfigurationRecord>
    {
        public void Report(ConfigurationRecord value) => run.Observe(value);
    }
}
