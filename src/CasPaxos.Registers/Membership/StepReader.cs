using System.Collections.Concurrent;
using CasPaxos.Copies;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.Membership;

/// <summary>The nodes that take part in the copies of a step.</summary>
/// <param name="Source">The slot that gives the values.</param>
/// <param name="Staying">The slots of both halves that answer. They confirm the values.</param>
internal sealed record StepRoute(int Source, SlotSet Staying)
{
    /// <summary>The new node; null if the change has none.</summary>
    public (int Slot, IJournaledStore Store, InstallTicket Ticket)? Target { get; init; }

    /// <summary>The ends of their journals before the listing. Only the first registers have them.</summary>
    public List<(int Slot, long Position)> Positions { get; init; } = [];
}

/// <summary>What the nodes have listed for a step, and the records among it that need no rewrite.</summary>
internal sealed record StepRows(StepRoute Route, List<(int Slot, ScanPage Page)> Pages, List<AgreedRow> Agreed);

/// <summary>Lists the registers of a step, and finds the records on which the nodes agree (rule M17).</summary>
internal sealed class StepReader(RegisterClient registers, MembershipOptions options)
{
    /// <summary>A node that hangs delays one step in this time.</summary>
    private static readonly TimeSpan AvoidFor = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<int, long> _failedAt = [];

    public StepListing Listing { get; } = new(registers, options);

    private TimeProvider Time => registers.Time;

    public static bool IsSilence(Exception failure, CancellationToken stop) => !stop.IsCancellationRequested
        && failure is AcceptorUnavailableException or OperationCanceledException or ObjectDisposedException;

    /// <param name="step">Is listed afterwards.</param>
    /// <param name="copiesMax">The size of a step that copies.</param>
    /// <param name="rewritesMax">The size of a step that can only rewrite.</param>
    /// <param name="stop">Stops the work.</param>
    /// <returns>Null if the step can only rewrite.</returns>
    /// <exception cref="AcceptorUnavailableException">Too few slots have listed.</exception>
    public async Task<StepRows?> ReadAsync(ChangeStep step, int copiesMax, int rewritesMax, CancellationToken stop)
    {
        if (FindRoute(step) is not { } found || await TryBeginAsync(step, found, stop) is not { } route)
        {
            await Listing.ListAsync(step, rewritesMax, wanted: default, withValues: default, stop);
            return null;
        }

        var pages = await ListAsync(step, route, copiesMax, stop);
        return new StepRows(route, pages, FindAgreed(step, route.Source, pages));
    }

    public IJournaledStore? NodeOf(Configuration configuration, int slot) =>
        IJournalSource.Of(options.StoreOf(registers, configuration, slot));

    /// <summary>Returns null if the node does not answer. The next steps then do without it.</summary>
    public async Task<T?> TryAsync<T>(int slot, Func<Task<T>> call, CancellationToken stop)
        where T : class
    {
        try
        {
            return await call();
        }
        catch (Exception failure) when (IsSilence(failure, stop))
        {
            _failedAt[slot] = Time.GetTimestamp();
            return null;
        }
    }

    private static SlotSet SetOf(int slot) => default(SlotSet).With(slot);

    /// <summary>A node that does not tell its position in time is a source all the same.</summary>
    private async Task<long?> TryReadPositionAsync(Configuration configuration, int slot, CancellationToken stop)
    {
        using var patience = RunningTime.Limit(options.NodePatience, stop);
        try
        {
            return NodeOf(configuration, slot) is { } node
                ? (await node.ReadChangesAsync(configuration.Epoch, position: null, patience.Token)).Next
                : null;
        }
        catch (Exception failure) when (IsSilence(failure, stop))
        {
            return null;
        }
    }

    /// <returns>Null if a member is no node, or if too few answer for an agreement.</returns>
    private StepRoute? FindRoute(ChangeStep step)
    {
        var (configuration, answering, staying) = (step.Configuration.Changing, default(SlotSet), new List<int>());
        foreach (var slot in configuration.All)
        {
            if (NodeOf(configuration, slot) is null && configuration.Halves[^1].Slots.Contains(slot))
            {
                return null;
            }

            if (!_failedAt.TryGetValue(slot, out var at) || Time.GetElapsedTime(at) >= AvoidFor)
            {
                answering = answering.With(slot);
                staying.AddRange(configuration.Halves.All(half => half.Slots.Contains(slot)) ? [slot] : []);
            }
        }

        return configuration.IsReadQuorum(answering.Except(step.Joining)) && step.Joining.Except(answering).Count == 0
            ? new StepRoute(staying[0], SlotSet.Of(staying))
            : null;
    }

    /// <summary>Takes the ticket and the positions, which must be older than the listing (rules 44 and M20).</summary>
    /// <returns>Null if the new node does not answer.</returns>
    private async Task<StepRoute?> TryBeginAsync(ChangeStep step, StepRoute route, CancellationToken stop)
    {
        var configuration = step.Configuration.Changing;
        if (step.Joining.ToList() is not [var slot, ..])
        {
            return route;
        }

        foreach (var peer in step.After is null ? route.Staying : default)
        {
            if (await TryReadPositionAsync(configuration, peer, stop) is { } position)
            {
                route.Positions.Add((peer, position));
            }
        }

        using var patience = RunningTime.Limit(options.NodePatience, stop);
        return NodeOf(configuration, slot) is not { } target ? null : await TryAsync(
            slot,
            async () => route with { Target = (slot, target, await target.BeginInstallAsync(patience.Token)) },
            stop);
    }

    private async Task<List<(int Slot, ScanPage Page)>> ListAsync(
        ChangeStep step, StepRoute route, int limit, CancellationToken stop)
    {
        // Without a new copy from an intact source, each copy that stays must be shown to be intact (rule 21).
        var withValues = route.Target is null ? route.Staying : SetOf(route.Source);
        List<(int Slot, ScanPage Page)> pages = [];
        try
        {
            return pages = await Listing.ListAsync(step, limit, route.Staying, withValues, stop);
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
}
