using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Background;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Teams;

namespace CasPaxos.Registers.Membership;

/// <summary>
/// Gives a new node the records on which the nodes agree, without a round (rule M17). Whatever it cannot copy is left
/// to the rewriter. One step at a time, but the nodes list the next step while the new one writes.
/// </summary>
internal sealed class StepCopier(RegisterClient registers, MembershipOptions options, NodeSeeder seeder)
{
    /// <summary>A copy costs a fraction of a rewrite, so a step of copies has so many pages.</summary>
    private const int PagesInStep = 4;

    /// <summary>A chosen rate allows steps of more than one page only if it allows so many in a second.</summary>
    private const int StepsInSecond = 10;

    private readonly StepReader _reader = new(registers, options);
    private readonly RoomCheck _room = new(registers, options);

    /// <summary>The copy may restore a lost replica, so it waits for no other job.</summary>
    private readonly UsersFirst _users = new(new BackgroundBudget(registers.Time));

    private (ChangeStep Step, Task<StepRows?> Rows)? _ahead;

    private TimeProvider Time => registers.Time;

    /// <param name="step">The next step.</param>
    /// <param name="rate">The most registers in a second; null if nobody has chosen a rate.</param>
    /// <param name="stop">Stops the work.</param>
    /// <returns>The step to go on with, which is listed.</returns>
    /// <exception cref="AcceptorUnavailableException">Too few slots have listed, or a disk is almost full.</exception>
    public async Task<ChangeStep> ListAndCopyAsync(ChangeStep step, int? rate, CancellationToken stop)
    {
        (var ahead, _ahead) = (_ahead, null);
        if (step.IsListed)
        {
            return step;
        }

        var filled = step.Configuration.Joint.Select(static view => view.Halves[^1].Slots.Except(view.Halves[0].Slots));
        await _room.RequireAsync(step.Configuration, SlotSet.UnionOf(filled), stop);

        // A step takes a second or two at most. Otherwise a slow change would look like one that rests.
        var (began, limit) = (Time.GetTimestamp(), Math.Min(options.PageSize, rate ?? int.MaxValue));
        var full = Math.Min(PagesInStep * limit, RegisterPage.Max);
        var bulk = rate is { } chosen ? Math.Clamp(chosen / StepsInSecond, limit, full)
            : step.Configuration.IsHandingOver ? _users.Limit(full)
            : _users.LimitUrgent(full);
        if (step.Configuration.IsHandingOver)
        {
            var handOver = new HandOverCopier(step, slot => _reader.NodeOf(step.Configuration, slot), Time);
            await RestAsync(
                step, step.Lists.ToList()[0], await handOver.RunAsync(_reader.Listing, bulk, stop), rate, began, stop);
            return step;
        }

        (step, var reading) = ahead is { } early && early.Step.TryTakePlaceOf(step)
            ? early
            : (step, _reader.ReadAsync(step, bulk, limit, stop));
        if (await reading is { } rows)
        {
            // A listing reports accepted losses, which a guess must not do.
            if (bulk == full && options.AcceptLoss is null && step.LookAhead() is { } next)
            {
                _ahead = (next, _reader.ReadAsync(next, bulk, limit, stop));
                _ = Detached.Start(() => ObserveAsync(_ahead.Value.Rows));
            }

            var copied = await InstallAsync(step, rows, stop);
            copied.ForEach(step.Copied);
            seeder.OnCopied(step, rows, copied);
            await RestAsync(step, rows.Route.Source, copied.Count, rate, began, stop);
        }

        return step;
    }

    /// <summary>The change may end before anybody needs this listing.</summary>
    private static async Task ObserveAsync(Task listing) =>
        await listing.ConfigureAwait(Surroundings.AnyOutcome);

    private async Task RestAsync(ChangeStep step, int giver, int copied, int? rate, long began, CancellationToken stop)
    {
        RegisterTelemetry.Of(HostEnvironment.Of(registers)).Copied(copied);
        var worked = Time.GetElapsedTime(began);
        if (rate is null && _reader.NodeOf(step.Configuration, giver) is { } source)
        {
            await _users.RestAsync(source, step.Configuration.Epoch, worked, stop);
        }
        else if (TimeSpan.FromSeconds((double)copied / rate ?? 0) - worked is { Ticks: > 0 } left)
        {
            await Task.Delay(left, Surroundings.Clock, stop);
        }
    }

    /// <returns>The rows that the new node now holds, or of which it holds a later version.</returns>
    private async Task<List<AgreedRow>> InstallAsync(ChangeStep step, StepRows rows, CancellationToken stop)
    {
        if (rows.Route.Target is not var (slot, store, ticket) || rows.Agreed.Count == 0)
        {
            return rows.Agreed;
        }

        var held = await _reader.TryAsync(
            slot, () => BulkCopy.InstallAsync(store, step.Configuration.Epoch, ticket, rows.Agreed, stop), stop);
        _ahead = held is null ? null : _ahead; // Its route has the silent node too.
        return held ?? [];
    }
}
