using CasPaxos.Changes;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>The steps of an undo, in their order (rule 50). After a failure, all of them can be repeated.</summary>
/// <param name="registers">The cluster.</param>
/// <param name="plan">Has selected the lines of the backup.</param>
/// <param name="past">These lines, as a file.</param>
/// <param name="survey">Of that file.</param>
/// <param name="deactivate">Returns when the silos have deactivated grains or a type, or have not answered.</param>
internal sealed class Undo(
    IRegisterClient registers,
    UndoPlan plan,
    Stream past,
    ExportSurvey survey,
    Func<List<SelectedGrain>, Task> deactivate)
{
    private const int RefusalsMax = 20;

    /// <summary>Looks after Orleans' transactions in the registers that are replaced.</summary>
    public UndoTransactions Transactions { get; init; } = new(registers);

    /// <summary>The keys that could not be restored or deleted.</summary>
    public List<string> Conflicts { get; init; } = [];

    /// <summary>Fills the plan.</summary>
    /// <param name="applies">False for a preview, which disturbs no grain.</param>
    /// <param name="stop">Stops the work.</param>
    public async Task PlanAsync(bool applies, CancellationToken stop)
    {
        await CompareAsync(applies, stop); // Only an active grain collects confirmations.
        if (applies && plan.Owners is [_, ..] owners)
        {
            // A grain may write its damaged state only as it deactivates. That must be before the undo, and not after.
            await deactivate(owners);
            await plan.SurveyAsync(stop);
            await CompareAsync(applies, stop);
        }
    }

    /// <param name="import">Gives the registers the values of the file.</param>
    /// <param name="pace">Limits the rate of the deletions.</param>
    /// <param name="stop">Stops the work.</param>
    public async Task ApplyAsync(Func<Task> import, Pace pace, CancellationToken stop)
    {
        await import();
        foreach (var page in plan.Changes.Where(static one => one.Action == UndoAction.Delete).Chunk(pace.PageSize))
        {
            var kept = await Task.WhenAll(
                page.Select(one => pace.RetryAsync(() => DeleteAsync(new(one.Key), stop), stop)));
            Conflicts.AddRange(kept.OfType<string>());
            await pace.AddAsync(page.Length, bytes: 0, stop);
        }

        // A call may have activated a grain meanwhile. Also if nothing differs: an earlier run may have ended here.
        await (plan.Owners is [_, ..] owners ? deactivate(owners) : Task.CompletedTask);
    }

    private async Task CompareAsync(bool applies, CancellationToken stop)
    {
        await plan.CompareAsync(past, survey, applies, stop);
        await (applies ? Transactions.AwaitConfirmationsAsync(plan, stop) : Task.CompletedTask);
    }

    /// <summary>
    /// The register keeps its fence, so a former holder of its lock stays out. The deletion is conditional, so a
    /// request that arrives after the undo removes no later state.
    /// </summary>
    /// <returns>The key if the register stays, because another grain needs its commit record; otherwise null.</returns>
    private async Task<string?> DeleteAsync(RegisterKey key, CancellationToken stop)
    {
        for (var refusals = 0; refusals < RefusalsMax;)
        {
            var outcome = await registers.GetAsync(key, stop);
            var found = outcome as Outcome.Applied ?? throw registers.ToException(key, outcome);
            if (!await Transactions.Present.MayReplaceAsync(key, found.Current, stop))
            {
                refusals++;
                continue;
            }

            var writer = found.Fence is null ? registers : registers.WithToken(found.Fence);
            var delete = new Change.Delete(found.Current.ETag);
            if (!found.Current.Exists || (outcome = await writer.ExecuteAsync(key, delete, stop)) is Outcome.Applied)
            {
                return null;
            }

            _ = outcome as Outcome.Refused ?? throw registers.ToException(key, outcome);
        }

        return key.Text;
    }
}
