using System.Collections.Immutable;
using CasPaxos.Following;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.Following;

/// <summary>What a pass has achieved.</summary>
/// <param name="Complete">The target has all that was acknowledged before this pass began; null if unproven.</param>
/// <param name="HasMore">True if a journal, a comparison or a retry has further pages.</param>
/// <param name="Changes">The number of keys that it has written.</param>
internal sealed record PassResult(PassStart? Complete, bool HasMore, int Changes)
{
    /// <summary>True if the stores have no journals, so that the next result costs a whole comparison again.</summary>
    public bool IsByComparison { get; init; }
}

/// <summary>
/// Keeps a target current, one pass at a time (rules Q1 to Q9). A pass that throws has changed nothing that this object
/// remembers, so the next one repeats its work.
/// </summary>
internal sealed class Follower(IFollowedCluster cluster, IFollowerTarget target, TargetLease lease)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(1);

    /// <summary>Also of the stores that are being compared. Theirs must not be stored yet.</summary>
    private JournalPositions _positions = JournalPositions.None;
    private Comparison? _comparison;
    private RegisterKey? _retriedThrough;
    private long? _retriedAt;

    private bool IsRetryDue =>
        _retriedThrough is not null || _retriedAt is not { } at || cluster.Time.GetElapsedTime(at) >= RetryInterval;

    /// <returns>Null if another follower writes the target.</returns>
    /// <exception cref="TargetRefusedException">This follower must not write the target.</exception>
    public async Task<PassResult?> PassAsync(PassStart start, CancellationToken stop)
    {
        if (!await lease.IsHeldAsync(stop))
        {
            if (!await lease.TryClaimAsync(stop))
            {
                return null;
            }

            (_positions, _comparison) = (lease.Head!.Positions, null);
        }

        try
        {
            return await RunAsync(new FollowerPass(cluster, target, lease), start, stop);
        }
        catch (FollowerOvertakenException)
        {
            return null;
        }
    }

    /// <summary>Keeps the lease between two passes. False if it is lost.</summary>
    public Task<bool> RenewAsync(CancellationToken stop) => lease.TrySetStateAsync(TargetState.Followed, stop);

    private async Task<PassResult> RunAsync(FollowerPass pass, PassStart start, CancellationToken stop)
    {
        var (configuration, named) = (pass.Configuration, new NamedKeys(pass.Configuration, target));
        var before = _positions.ValidIn(configuration);
        var ends = await pass.ReadJournalsAsync(before, named, stop);
        var (positions, comparison) = Plan(pass, start, before, ends);
        var compared = comparison is null ? null : await comparison.NameNextAsync(pass, named, stop);
        var isRetrying = IsRetryDue && FollowerRules.IsComplete(configuration, pass.Answering);
        var retriedThrough = isRetrying ? await NameFailedAsync(named, stop) : null;
        if (compared is not null)
        {
            // A store that has missed a page must begin again.
            positions = positions.Without(comparison!.Stores.Except(compared.Stores));
            comparison = compared.IsDone ? null : compared;
        }

        var proven = positions.Without(comparison?.Stores ?? []);
        await pass.ApplyAsync(named, stop);

        // Even without changes, the stamp must show that no other follower has changed the ledger meanwhile.
        if (pass.HasUsedLedger || compared is not null || lease.IsRenewalDue)
        {
            await pass.CommitAsync(proven, stop);
        }

        (_positions, _comparison) = (positions, comparison);
        if (isRetrying)
        {
            (_retriedThrough, _retriedAt) = (retriedThrough, cluster.Time.GetTimestamp());
        }

        var behind = SlotSet.Of(ends.Where(static end => end.Page.Left > 0).Select(static end => end.Slot));
        var passed = pass.SlotsOf(proven.ByStore.Keys).Intersect(pass.Answering).Except(behind);
        var hasMore = behind.Count > 0 || compared is { IsDone: false } || retriedThrough is not null;
        if (FollowerRules.IsComplete(configuration, passed))
        {
            return new(start, hasMore, pass.Changes);
        }

        // Without journals, a comparison shows only what was there before its first page.
        return compared is { IsDone: true } && compared.Epoch == configuration.Epoch
            && FollowerRules.IsComplete(configuration, passed.Union(pass.SlotsOf(compared.Stores)))
            ? new(compared.Began, hasMore, pass.Changes) { IsByComparison = true }
            : new(Complete: null, hasMore, pass.Changes);
    }

    /// <summary>Advances the positions, and decides which stores are compared (rule Q3).</summary>
    private (JournalPositions, Comparison?) Plan(
        FollowerPass pass, PassStart start, JournalPositions positions, List<(int Slot, JournalPage Page)> ends)
    {
        var configuration = pass.Configuration;
        var comparison = positions.Layout == _positions.Layout ? _comparison : null;
        var nodes = ends.FindAll(static end => end.Page.HasJournal);
        var unknown = nodes.FindAll(static end => end.Page.Changes is null);

        // The position in a change log that is off now proves nothing any more.
        positions = positions.Without(StoresOf(ends.Except(nodes)));
        foreach (var (slot, page) in nodes)
        {
            positions = positions.With(configuration.Incarnations[slot], page.Next);
        }

        var databases = FollowerRules.IsComplete(configuration, SlotSet.Of(nodes.Select(static end => end.Slot)))
            ? []
            : StoresOf(ends.Except(nodes));
        var waiting = StoresOf(unknown).Union(databases);
        var staying = comparison?.Stores.Except(StoresOf(unknown)) ?? [];
        if (!staying.IsEmpty && (waiting.IsEmpty || staying.Overlaps(StoresOf(ends))))
        {
            return (positions.Without(waiting), comparison! with { Stores = staying });
        }

        // Each position was taken before the first page, so its journal names what changes behind the comparison.
        return (positions.Without(staying), waiting.IsEmpty ? null : new(waiting, start, configuration.Epoch));

        ImmutableHashSet<Guid> StoresOf(IEnumerable<(int Slot, JournalPage)> some) =>
            [.. some.Select(end => configuration.Incarnations[end.Slot])];
    }

    /// <summary>Names the next page of failed keys (rule Q8). Returns its last key if more may follow.</summary>
    private async Task<RegisterKey?> NameFailedAsync(NamedKeys named, CancellationToken stop)
    {
        var failed = await target.ListLedgerAsync(_retriedThrough, cluster.PageSize, onlyFailed: true, stop);
        foreach (var key in failed)
        {
            named.Add(key);
        }

        return failed.Count == cluster.PageSize ? failed[^1] : null;
    }
}
