using CasPaxos.Copies;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Background;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Teams;

namespace CasPaxos.Registers.Membership;

/// <summary>
/// Lists the registers of each step, and gives a new node the records on which the nodes agree, without a round (rule
/// M17). Whatever it cannot copy is left to the rewriter. One step at a time.
/// </summary>
internal sealed class StepCopier(RegisterClient registers, MembershipOptions options)
{
    /// <summary>A copy costs a fraction of a rewrite, so a step of copies has so many pages.</summary>
    private const int PagesInStep = 4;

    /// <summary>A node that hangs delays one step in this time.</summary>
    private static readonly TimeSpan AvoidFor = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan TicketPatience = TimeSpan.FromSeconds(5);

    private readonly StepListing _listing = new(registers, options);
    private readonly Dictionary<int, long> _failedAt = [];
    private readonly RoomCheck _room = new(registers, options);

    /// <summary>The copy may restore a lost replica, so it waits for no other job.</summary>
    private readonly UsersFirst _users = new(new BackgroundBudget(registers.Time));

    private TimeProvider Time => registers.Time;

    /// <param name="step">Is listed afterwards.</param>
    /// <param name="rate">The most registers in a second; null if nobody has chosen a rate.</param>
    /// <param name="stop">Stops the work.</param>
    /// <exception cref="AcceptorUnavailableException">Too few slots have listed, or a disk is almost full.</exception>
    public async Task ListAndCopyAsync(ChangeStep step, int? rate, CancellationToken stop)
    {
        if (step.IsListed)
        {
            return;
        }

        var filled = step.Configuration.Joint.Select(static view => view.Halves[^1].Slots.Except(view.Halves[0].Slots));
        await _room.RequireAsync(step.Configuration, SlotSet.UnionOf(filled), stop);

        // A step takes a second or two at most. Otherwise a slow change would look like one that rests.
        var (began, limit) = (Time.GetTimestamp(), Math.Min(options.PageSize, rate ?? int.MaxValue));
        var bulk = rate is null ? _users.Limit(Math.Min(PagesInStep * limit, RegisterPage.Max)) : limit;
        if (step.Configuration.IsHandingOver)
        {
            var handOver = new HandOverCopier(step, slot => NodeOf(step.Configuration, slot), Time);
            await RestAsync(
                step, step.Lists.ToList()[0], await handOver.RunAsync(_listing, bulk, stop), rate, began, stop);
            return;
        }

        if (await TryBeginAsync(step, stop) is not { } route)
        {
            await _listing.ListAsync(step, limit, wanted: default, withValues: default, stop);
            return;
        }

        var pages = await ListAsync(step, route, bulk, stop);
        var copied = await InstallAsync(step, route, FindAgreed(step, route.Source, pages), stop);
        copied.ForEach(step.Copied);
        await RestAsync(step, route.Source, copied.Count, rate, began, stop);
    }

    private async Task RestAsync(ChangeStep step, int giver, int copied, int? rate, long began, CancellationToken stop)
    {
        Telemetry.Copied(copied);
        var worked = Time.GetElapsedTime(began);
        if (rate is null && NodeOf(step.Configuration, giver) is { } source)
        {
            await _users.RestAsync(source, step.Configuration.Epoch, worked, stop);
        }
        else if (TimeSpan.FromSeconds((double)copied / rate ?? 0) - worked is { Ticks: > 0 } left)
        {
            await Task.Delay(left, stop);
        }
    }

    /// <summary>Takes the new node's ticket, which must be older than the listing (rule 44).</summary>
    /// <returns>Null if a member is no node, or if too few answer for an agreement.</returns>
    private async Task<Route?> TryBeginAsync(ChangeStep step, CancellationToken stop)
    {
        var (configuration, answering, staying) = (step.Configuration.Changing, default(SlotSet), new List<int>());
        var stores = new Dictionary<int, IJournaledStore>();
        foreach (var slot in configuration.All)
        {
            if (NodeOf(configuration, slot) is { } node)
            {
                stores[slot] = node;
            }
            else if (configuration.Halves[^1].Slots.Contains(slot))
            {
                return null;
            }

            if (!_failedAt.TryGetValue(slot, out var at) || Time.GetElapsedTime(at) >= AvoidFor)
            {
                answering = answering.With(slot);
                staying.AddRange(configuration.Halves.All(half => half.Slots.Contains(slot)) ? [slot] : []);
            }
        }

        if (!configuration.IsReadQuorum(answering.Except(step.Joining)) || step.Joining.Except(answering).Count > 0)
        {
            return null;
        }

        var route = new Route(staying[0], staying.Aggregate(default(SlotSet), static (set, slot) => set.With(slot)));
        foreach (var slot in step.Joining)
        {
            using var patience = CancellationTokenSource.CreateLinkedTokenSource(stop);
            patience.CancelAfter(TicketPatience);
            return await TryAsync(
                slot,
                async () => route with
                {
                    Target = (slot, stores[slot], await stores[slot].BeginInstallAsync(patience.Token)),
                },
                stop);
        }

        return route;
    }

    private async Task<List<(int Slot, ScanPage Page)>> ListAsync(
        ChangeStep step, Route route, int limit, CancellationToken stop)
    {
        // Without a new copy from an intact source, each copy that stays must be shown to be intact (rule 21).
        var withValues = route.Target is null ? route.Staying : SetOf(route.Source);
        List<(int Slot, ScanPage Page)> pages = [];
        try
        {
            return pages = await _listing.ListAsync(step, limit, route.Staying, withValues, stop);
        }
        finally
        {
            // So after a failure, the next try lists small pages of heads, which pass a slow link.
            foreach (var slot in pages.Aggregate(route.Staying, static (set, one) => set.Except(SetOf(one.Slot))))
            {
                _failedAt[slot] = Time.GetTimestamp();
            }
        }
    }

    private static SlotSet SetOf(int slot) => default(SlotSet).With(slot);

    private IJournaledStore? NodeOf(Configuration configuration, int slot) =>
        IJournalSource.Of(options.StoreOf(registers, configuration, slot));

    private List<AgreedRow> FindAgreed(ChangeStep step, int source, List<(int Slot, ScanPage Page)> pages)
    {
        var listed = new ListedRows(step.Configuration, source, BulkCopy.FindCounterMax(pages, Time));
        foreach (var (slot, page) in pages)
        {
            foreach (var row in page.Rows)
            {
                listed.Add(slot, new CopiedRow(row.Key, row.AcceptedBallot, row.Value), row.Promised, page.Floors);
            }
        }

        return [.. step.Left.Select(listed.Find).OfType<AgreedRow>()];
    }

    /// <returns>The rows that the new node now holds, or of which it holds a later version.</returns>
    private async Task<List<AgreedRow>> InstallAsync(
        ChangeStep step, Route route, List<AgreedRow> agreed, CancellationToken stop)
    {
        if (route.Target is not var (slot, store, ticket) || agreed.Count == 0)
        {
            return agreed;
        }

        return await TryAsync(
            slot, () => BulkCopy.InstallAsync(store, step.Configuration.Epoch, ticket, agreed, stop), stop) ?? [];
    }

    private async Task<T?> TryAsync<T>(int slot, Func<Task<T>> call, CancellationToken stop)
        where T : class
    {
        try
        {
            return await call();
        }
        catch (Exception failure) when (!stop.IsCancellationRequested
            && failure is AcceptorUnavailableException or OperationCanceledException or ObjectDisposedException)
        {
            _failedAt[slot] = Time.GetTimestamp();
            return null;
        }
    }

    /// <param name="Source">The slot that gives the values.</param>
    /// <param name="Staying">The slots of both halves that answer. They confirm the values.</param>
    private sealed record Route(int Source, SlotSet Staying)
    {
        /// <summary>The new node; null if the change has none.</summary>
        public (int Slot, IJournaledStore Store, InstallTicket Ticket)? Target { get; init; }
    }
}
