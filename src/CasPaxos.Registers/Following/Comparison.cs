using System.Collections.Immutable;
using CasPaxos.Copies;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Following;

/// <summary>
/// A walk over all rows of the stores that have no position, and over the ledger (rule Q3). Each pass takes one page.
/// </summary>
/// <param name="Stores">The compared stores, which have answered for every page so far.</param>
/// <param name="Began">The pass that has begun it.</param>
/// <param name="Epoch">The epoch of that pass.</param>
internal sealed record Comparison(ImmutableHashSet<Guid> Stores, PassStart Began, long Epoch)
{
    public bool IsDone { get; private init; }

    private RegisterKey? After { get; init; }

    /// <summary>Names the keys of the next page.</summary>
    /// <returns>The comparison after this page; null if none of its stores has answered.</returns>
    public async Task<Comparison?> NameNextAsync(FollowerPass pass, NamedKeys named, CancellationToken stop)
    {
        var (configuration, limit) = (pass.Configuration, pass.Cluster.PageSize);
        var prefixes = pass.Target.Prefixes.Select(static text => new RegisterKey(text)).Order().ToList();
        var current = Math.Max(0, prefixes.FindLastIndex(prefix => prefix <= After));

        // The heads from the rest of their teams settle most keys without a further request.
        var slots = SlotSet.UnionOf(pass.SlotsOf(Stores).ToList().Select(slot => configuration.TeamOf(slot).All))
            .Intersect(pass.Answering).ToList();
        var request = new ScanRequest(configuration.Epoch, prefixes[current].Text, After, limit);
        var answers = await Task.WhenAll(slots.Select(slot => pass.FindStore(slot).ScanAsync(request, stop)));
        var pages = slots.Zip(answers, static (slot, page) => (Slot: slot, Page: page!))
            .Where(static one => one.Page is not null).ToList();
        var stores = Stores.Intersect(pages.Select(one => configuration.Incarnations[one.Slot]));
        if (stores.IsEmpty)
        {
            return null;
        }

        // Only the ledger reveals a register whose tombstone is erased, or that the target no longer covers.
        var ledger = await pass.Target.ListLedgerAsync(After, limit, onlyFailed: false, stop);
        var through = pages.Where(static one => !one.Page.Complete).Select(static one => one.Page.Rows[^1].Key)
            .Concat(ledger.Skip(limit - 1)).Concat(prefixes.Skip(current + 1)).Min(static key => (RegisterKey?)key);
        var compared = pass.SlotsOf(stores);
        foreach (var key in ledger.Where(key => IsInPage(key) && IsCompared(key)))
        {
            named.Add(key);
        }

        foreach (var (slot, page) in pages)
        {
            foreach (var scanned in page.Rows.Where(row => IsInPage(row.Key) && !row.AcceptedBallot.IsZero))
            {
                var row = new CopiedRow(scanned.Key, scanned.AcceptedBallot, scanned.Value);
                named.Add(slot, row)?.Rows.Add(new(slot, row, IsWhole: false));
            }
        }

        return this with { Stores = stores, After = through, IsDone = through is null };

        bool IsInPage(RegisterKey key) => through is null || key <= through;

        bool IsCompared(RegisterKey key) => configuration.For(key).All.Intersect(compared).Count > 0;
    }
}
