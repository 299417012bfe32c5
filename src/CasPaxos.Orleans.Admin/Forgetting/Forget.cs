using CasPaxos.Changes;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Orleans.Forgetting;

/// <summary>What forgetting a grain has done, or would do.</summary>
/// <param name="Changes">The grain's registers.</param>
/// <param name="Remains">A sentence for each reason why data of the grain may be left.</param>
internal sealed record ForgetReport(List<ForgetChange> Changes, List<string> Remains)
{
    /// <inheritdoc cref="TransactionReader.Warnings"/>
    public List<string> Warnings { get; init; } = [];
}

/// <summary>The steps of forgetting a grain (rule 52). After a failure, all of them can be repeated.</summary>
/// <param name="plans">One for each cluster of registers that the grain's providers use.</param>
/// <param name="refuse">Makes the exception for a reason why the grain cannot be forgotten now.</param>
internal sealed class Forget(IReadOnlyList<ForgetPlan> plans, Func<string, Exception> refuse)
{
    /// <summary>A grain that is called all the time stores new data after each round.</summary>
    private const int RoundsMax = 3;

    private const int ChangesAtOnce = 16;

    private static readonly TimeSpan ConfirmationPause = TimeSpan.FromMilliseconds(250);

    /// <summary>How often it waits for the participants of the grain's transactions before it refuses.</summary>
    public int ConfirmationPausesMax { get; init; } = 20;

    /// <summary>Disturbs no grain.</summary>
    public async Task<ForgetReport> PreviewAsync(CancellationToken stop)
    {
        var (changes, remains) = await ListAsync(stop);
        return Report(changes.ConvertAll(static one => one.Change), remains);
    }

    /// <summary>
    /// A grain may write as it deactivates, and a call may activate it while it is half deleted. So it is forgotten
    /// only when nothing is found after a deactivation.
    /// </summary>
    /// <param name="deactivate">Returns when the silos have deactivated the grain, or have not answered.</param>
    /// <param name="stop">Stops the work.</param>
    public async Task<ForgetReport> ApplyAsync(Func<Task<DeactivatedSilos>> deactivate, CancellationToken stop)
    {
        await AwaitConfirmationsAsync(stop); // A refusal comes before the grain is disturbed.
        var (done, problems) = (new List<ForgetChange>(), new List<string>());
        for (var round = 0; ; round++)
        {
            var silos = await deactivate();
            var (found, remains) = await ListAsync(stop);
            RequireConfirmed(found.Select(static one => one.Change));
            var due = found.FindAll(static one => one.Change.IsDue);
            if (due.Count == 0 || round == RoundsMax)
            {
                problems.AddRange(due.Count == 0 ? [] :
                    ["The grain has stored data again after each deletion. Stop its callers, and forget it again."]);
                problems.AddRange(silos.IsComplete() ? [] :
                    [$"The grain may still be active, because {silos.NameSilent()} confirmed its deactivation. It " +
                        "then has its data in memory, and can store parts of it again. If they still run, " +
                        "forget it again."]);
                var rest = found.Select(static one => one.Change).Where(static change => !change.IsDue);
                return Report([.. done.UnionBy(rest, static change => change.Key)], [.. remains.Union(problems)]);
            }

            foreach (var some in due.Chunk(ChangesAtOnce))
            {
                var left = await Task.WhenAll(some.Select(one => ApplyAsync(one.Plan, one.Change, stop)));
                problems.AddRange(left.OfType<string>());
            }

            done.AddRange(due.Select(static one => one.Change));
        }
    }

    /// <summary>
    /// The register keeps its fence, so a former holder of its lock stays out. The change is conditional, so a request
    /// that arrives late removes no later state.
    /// </summary>
    /// <returns>Why parts of the value are left; null if none are.</returns>
    private static async Task<string?> ApplyAsync(ForgetPlan plan, ForgetChange due, CancellationToken stop)
    {
        var registers = plan.Registers;
        for (Outcome? outcome = null; outcome is not Outcome.Applied;)
        {
            outcome = await registers.GetAsync(due.Key, stop);
            var found = outcome as Outcome.Applied ?? throw registers.ToException(due.Key, outcome);
            var isUnchanged = due.Stored is { } seen && seen.Span.SequenceEqual(found.Current.Payload.Span);
            if (!isUnchanged && await plan.RenewTransactions().HasCommitRecordsAsync(
                due.Key, await StoredGrains.ReadWholeAsync(registers, due.Key, found.Current, stop), stop))
            {
                return null; // A transaction has committed since the look. The next look decides.
            }

            if (found.Current.Exists || due.Marker is not null)
            {
                Change change = due.Marker is { } marker
                    ? new Change.CompareAndSwap(found.Current.ETag, marker)
                    : new Change.Delete(found.Current.ETag);
                var writer = found.Fence is null ? registers : registers.WithToken(found.Fence);
                outcome = await writer.ExecuteAsync(due.Key, change, stop);
                _ = outcome is Outcome.Applied or Outcome.Refused ? 0 : throw registers.ToException(due.Key, outcome);
            }
        }

        var parts = await PartStore.Of(registers).Collector.CollectAsync(due.Key, [], isReplaced: true, stop);
        return parts is { Rest: null, Skipped: 0 }
            ? null
            : $"Parts of its {due.What} are left for the collector. See 'caspaxos parts'.";
    }

    private static string ExplainCommitRecords(ForgetChange change) =>
        $"The grain's {change.What}, in the register '{change.Key}', has committed transactions that other grains " +
        "have not confirmed. Deleting it could abort their part, so that is refused. Call the grain once, which " +
        "makes it ask them again, and then forget it.";

    private ForgetReport Report(List<ForgetChange> changes, List<string> remains) =>
        new(changes, remains) { Warnings = [.. plans.SelectMany(static plan => plan.Warnings)] };

    /// <summary>Only an active grain collects confirmations, so this comes before the deactivation.</summary>
    private async Task AwaitConfirmationsAsync(CancellationToken stop)
    {
        var changes = (await PreviewAsync(stop)).Changes;
        for (var i = 0; i < ConfirmationPausesMax && changes.Exists(static change => change.HasCommitRecords); i++)
        {
            await Task.Delay(ConfirmationPause, plans[0].Registers.Time, stop);
            changes = (await PreviewAsync(stop)).Changes;
        }

        RequireConfirmed(changes);
    }

    private void RequireConfirmed(IEnumerable<ForgetChange> changes)
    {
        if (changes.FirstOrDefault(static change => change.HasCommitRecords) is { } needed)
        {
            throw refuse(ExplainCommitRecords(needed));
        }
    }

    private async Task<ForgetRule> ReadRuleAsync(ForgetPlan plan, CancellationToken stop) =>
        await plan.ReadRuleAsync(stop) is var rule && rule.FindRefusal() is { } refusal ? throw refuse(refusal) : rule;

    private async Task<(List<(ForgetPlan Plan, ForgetChange Change)>, List<string> Remains)> ListAsync(
        CancellationToken stop)
    {
        var (changes, remains) = (new List<(ForgetPlan Plan, ForgetChange Change)>(), new List<string>());
        foreach (var plan in plans)
        {
            var rule = await ReadRuleAsync(plan, stop);
            var found = await plan.ListAsync(rule, stop);
            changes.AddRange(found.Select(change => (plan, change)));
            remains.AddRange(rule.Moving.Select(static move =>
                $"The source of the move of {move.Subject} keeps what it has of the grain. Delete it there."));
            remains.AddRange(found.Where(static change => change.Action == ForgetAction.Keep).Select(static change =>
                $"The register '{change.Key}' may be the grain's, but cannot be read. Repair it, and forget again."));
            remains.AddRange(found.Where(static change => change.HasCommitRecords).Select(ExplainCommitRecords));
        }

        return (changes, remains);
    }
}
