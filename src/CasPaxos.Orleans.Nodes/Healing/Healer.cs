using System.Diagnostics;
using CasPaxos.Healing;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Service;
using CasPaxos.Partitions;
using CasPaxos.Registers;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using CasPaxos.Registers.Teams;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans;

/// <summary>Watches the members from one silo, and carries out the steps of the planner (rule M12).</summary>
internal sealed partial class Healer : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>The pause while all members serve. Each look makes every store write once.</summary>
    private static readonly TimeSpan QuietInterval = TimeSpan.FromSeconds(10);

    /// <summary>A spare that has not answered for so long leaves the list, until it returns.</summary>
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromHours(1);

    /// <summary>A drained node that has not answered for so long is taken for removed.</summary>
    private static readonly TimeSpan RemovedAfter = TimeSpan.FromMinutes(5);

    private readonly SiloRegisters _registers;
    private readonly SiloCluster _members;
    private readonly RegisterHost _stores;
    private readonly ClusterPlanner _planner;
    private readonly ILogger _logger;
    private readonly WaitReasons _reasons = new(TimeProvider.System);
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private Dictionary<string, TimeSpan> _offeredAt = [];
    private Dictionary<string, TimeSpan> _drainedAt = [];
    private Task _cleaning = Task.CompletedTask;
    private TimeSpan? _hinderedSince;
    private TimeSpan _due;

    public Healer(
        SiloRegisters registers,
        SiloCluster members,
        RegisterHost stores,
        IOptions<CasPaxosClusterOptions> options,
        IOptions<CasPaxosOptions> service,
        ILogger<Healer> logger)
    {
        (_registers, _members, _stores, _logger) = (registers, members, stores, logger);
        _planner = new ClusterPlanner(options.Value.ReplaceAfter, service.Value.AllowSharedServer);
    }

    private MembershipChanges Changes => new(_registers.Client, new MembershipOptions());

    public void Participate(ISiloLifecycle lifecycle) =>
        JobRunner.Of(_stores.Services).Add(lifecycle, new("self-healing", Interval, LookAsync)
        {
            Place = _stores.Caretaker,
            IsDue = () => _clock.Elapsed >= _due && _stores.View.Nodes.Count > 0,
            LogFailure = failure => LogCannot(failure, failure.Message),
        });

    private async Task LookAsync(CancellationToken stop)
    {
        try
        {
            _due = _clock.Elapsed + QuietInterval;
            var healing = await HealingRecord.ReadAsync(_registers.Client, stop);
            if (!healing.IsActive(TimeProvider.System.GetUtcNow()))
            {
                _planner.Forget(); // After maintenance, a node gets the full time to return.
                return;
            }

            var survey = new HealingSurvey(StatusAsync, _stores.FindNewMember);
            var view =
                await survey.TakeAsync(await Changes.ReadAsync(stop), healing.Spares.Union(healing.Draining), stop);
            _due = view.Members.All(static member => member.Serves) ? _due : TimeSpan.Zero;

            // Wishes that are older than the configuration would take a new drain back (rule P13).
            healing = await HealingRecord.ReadAsync(_registers.Client, stop);
            if (!healing.IsActive(TimeProvider.System.GetUtcNow()))
            {
                return;
            }

            if (healing.WithZones(view) != healing)
            {
                await HealingRecord.ChangeAsync(_registers.Client, record => record.WithZones(view), stop);
            }

            var rate = healing.FollowRate(view).Rate;
            if (rate != healing.Rate)
            {
                await HealingRecord.ChangeAsync(_registers.Client, record => record.FollowRate(view), stop);
            }

            var step = _planner.Plan(healing.Recall(view), healing.ToWishes(), _clock.Elapsed);
            await TakeAsync(step, view, rate?.RegistersPerSecond, stop);
            await PruneAsync(healing, view, stop);
        }
        catch (RegisterException)
        {
            _planner.Forget();
            throw;
        }
    }

    /// <summary>A member that only this silo cannot reach is not dead, so its own silo is asked too.</summary>
    private async Task<SlotStatus> StatusAsync(Configuration configuration, int slot, CancellationToken stop)
    {
        var status = await _stores.Use(configuration)[slot]!.StatusAsync(stop);
        return status.Serves
            || (await _registers.FindAcceptor(configuration, slot, stripe: 0).DescribeAsync(stop)).Problem is not null
            ? status
            : new SlotStatus(Problem: null);
    }

    private async Task TakeAsync(HealingStep? step, HealingView view, int? rate, CancellationToken stop)
    {
        // A new team needs a moment until it serves, which is no reason for an alarm.
        _hinderedSince = step is HealingStep.Warn ? _hinderedSince ?? _clock.Elapsed : null;
        var isLasting = view.Record.Configuration.Map is null || _clock.Elapsed - _hinderedSince >= 3 * QuietInterval;
        switch (step)
        {
            case HealingStep.Replace replace:
                await ReplaceAsync(replace, view.Record.Configuration.TeamOf(replace.Slot), stop);
                break;
            case HealingStep.TakeBack:
                await Changes.Commands.GiveUpAsync(view.Record.Change!.Id, step.Why, stop);
                LogTakenBack(step.Why);
                break;
            case HealingStep.Warn when isLasting:
                Warn(step.Why);
                break;
            case HealingStep.Warn:
                break;
            case HealingStep.Clean:
                // It reads whole stores. The members are watched meanwhile.
                _cleaning = _cleaning.IsCompleted ? GrowAsync(step, view, rate, stop) : _cleaning;
                break;
            case not null:
                await GrowAsync(step, view, rate, stop);
                break;
        }
    }

    private async Task GrowAsync(HealingStep step, HealingView view, int? rate, CancellationToken stop)
    {
        try
        {
            var commands = new TeamCommands(_registers.Client, _stores.FindNewMember, HealingPlanner.Name)
            {
                FindStore = (slot, incarnation) => _stores.Find(slot, incarnation)?.Acceptor,
                Rate = rate,
            };
            var what = (await commands.TakeAsync(step, view, stop)).History[^1].What;
            LogGrows(what, step.Why);
            _due = TimeSpan.Zero;
            await _members.ResumeAsync(stop);
        }
        catch (Exception failure) when (
            failure is MemberRefusedException or InvalidOperationException or RegisterException)
        {
            Warn(failure.Message);
        }
    }

    private async Task ReplaceAsync(HealingStep.Replace step, Configuration configuration, CancellationToken stop)
    {
        var change = new MemberChange(step.Slot, step.Address)
        {
            PrepareQuorum = configuration.PrepareQuorum,
            AcceptQuorum = configuration.AcceptQuorum,
            AllowDegraded = true, // Of five members, a second one may be waiting for its turn.
            By = HealingPlanner.Name,
            Reason = step.Why,
            IfEpoch = configuration.Epoch,
        };
        try
        {
            await _members.BeginAsync(change, stop);
            LogReplaces(step.Slot, step.Address, step.Why);
        }
        catch (MemberRefusedException refused)
        {
            _planner.Postpone(step.Address);
            Warn($"{step.Why} But {step.Address} cannot take its place. {refused.Message}");
        }
    }

    private async Task PruneAsync(HealingRecord healing, HealingView view, CancellationToken stop)
    {
        var (now, members) = (_clock.Elapsed, view.Record.Configuration.Members);

        // A drained node that has gone may return as a spare, as when a set of replicas grows again.
        _drainedAt = healing.Draining.Distinct().ToDictionary(
            static node => node,
            node => members.Any(member => member.Address == node) || view.Empty.Any(one => one.Address == node)
                ? now
                : _drainedAt.GetValueOrDefault(node, now));
        var removed =
            _drainedAt.Where(node => now - node.Value > RemovedAfter).Select(static node => node.Key).ToList();
        _offeredAt = healing.Spares.Distinct().ToDictionary(
            static spare => spare,
            spare => view.Empty.Any(node => node.Address == spare) ? now : _offeredAt.GetValueOrDefault(spare, now));
        var gone = _offeredAt.Where(spare => now - spare.Value > ForgetAfter
            || members.Any(member => member.Address == spare.Key)).Select(static spare => spare.Key).ToList();
        if (gone.Count + removed.Count > 0)
        {
            await HealingRecord.ChangeAsync(
                _registers.Client,
                record => record with
                {
                    Spares = [.. record.Spares.Except(gone)],
                    Draining = [.. record.Draining.Except(removed)],
                },
                stop);
        }
    }

    private void Warn(string reason)
    {
        if (_reasons.IsDue(reason))
        {
            LogCannot(failure: null, reason);
        }
    }

    [LoggerMessage(2053, LogLevel.Warning, "Self-healing replaces replica {Slot} by the node {Node}. {Reason}")]
    private partial void LogReplaces(int slot, string node, string reason);

    [LoggerMessage(2054, LogLevel.Warning, "Self-healing has taken its change of the members back. {Reason}")]
    private partial void LogTakenBack(string reason);

    [LoggerMessage(2055, LogLevel.Warning, "The cluster cannot heal or balance itself. {Reason}")]
    private partial void LogCannot(Exception? failure, string reason);

    [LoggerMessage(2059, LogLevel.Information, "The shards have changed: {What}. {Reason}")]
    private partial void LogGrows(string what, string reason);
}
