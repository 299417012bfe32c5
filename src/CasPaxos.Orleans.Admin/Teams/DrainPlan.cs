using CasPaxos.Healing;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Teams;

namespace CasPaxos.Orleans.Admin;

/// <summary>Empties nodes, so that they can be removed.</summary>
/// <param name="run">Takes the steps.</param>
/// <param name="request">The nodes and teams. With none, all draining ends.</param>
internal sealed class DrainPlan(GrowthRun run, DrainRequest request)
{
    private bool Cancels => request.Nodes.Count + request.Teams.Count == 0;

    /// <summary>Changes nothing.</summary>
    public async Task<(IReadOnlyList<string> Draining, IReadOnlyList<int> Leaving, string[] Lines)> PreviewAsync()
    {
        var (view, healing) = await run.LookAsync();
        var wishes = Intend(healing, view).ToWishes();
        var (draining, leaving) = (wishes.Draining, Drains.FindLeaving(view.Record.Configuration, wishes));
        var freed = Drains.MembersOf(view.Record.Configuration, leaving).Select(static member => member.Address);
        string[] ending =
            Drains.FindTakeBack(view.Record, wishes) is null ? [] : ["The change under way would be taken back."];
        return (
            [.. draining],
            [.. leaving],
            [
                .. ending,
                .. draining.Select(static node => $"{node} would be drained."),
                .. leaving.Select(static team => $"Shard {team} would give its share away, and be dissolved."),
                .. freed.Except(draining)
                    .Select(static node => $"{node} would become a spare, and may replace a drained member."),
                .. view.Members.Where(static member => !member.Serves)
                    .Select(static member => $"Replica {member.Slot} does not serve, so the drain may wait."),
            ]);
    }

    /// <param name="report">Gets the members and a last sentence, before the request is closed.</param>
    /// <returns>The nodes that may be removed.</returns>
    public async Task<IReadOnlyList<string>> RunAsync(Action<ConfigurationRecord, string> report)
    {
        var (view, _) = await run.LookAsync();
        var draining = (await run.RecordAsync(record => run.AddRate(Intend(record, view), view))).Draining;
        report(
            await run.RunAsync((now, record) => Plan(now, record.ToWishes(), draining, run.MayShareMachine)),
            Cancels ? "No node is drained."
            : draining.Count == 0 ? "The shard is dissolved already."
            : $"These nodes may be removed: {string.Join(", ", draining)}");
        await run.RecordAsync(request.Close);
        return draining;
    }

    /// <summary>Follows the recorded wishes, which another command may have changed since this one began.</summary>
    private static HealingStep? Plan(HealingView view, Wishes wishes, IReadOnlyList<string> own, bool mayShareMachine)
    {
        var configuration = view.Record.Configuration;
        if (own.Except(wishes.Draining).Any(node => configuration.Members.Any(member => member.Address == node)))
        {
            throw new AdminException(
                AdminFailure.Refused, "The drain was cancelled. Remove no node. Repeat the command to begin again.");
        }

        // Once the nodes have left, the trouble of some other team does not make the drain fail.
        var step = Growth.Plan(view, wishes with { MayGrow = false }, mayShareMachine);
        return step is HealingStep.Warn && own.Count > 0 && !Drains.IsUnderWay(configuration, wishes) ? null : step;
    }

    private HealingRecord Intend(HealingRecord record, HealingView view)
    {
        try
        {
            return Cancels ? DrainRequest.Cancel(record) : request.AddTo(record, view);
        }
        catch (InvalidOperationException refused)
        {
            throw AdminException.Refuse(refused.Message);
        }
    }
}
