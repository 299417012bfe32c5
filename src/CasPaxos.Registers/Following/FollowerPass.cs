using CasPaxos.Following;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.Following;

/// <summary>The number of a pass, and the timestamp at which it began.</summary>
internal sealed record PassStart(long Number, long At);

/// <summary>Reads journals and applies named keys, in one epoch, after the stamp was read.</summary>
internal sealed class FollowerPass(IFollowedCluster cluster, IFollowerTarget target, TargetLease lease)
{
    /// <summary>Limits the memory of a pass. The next one reads on.</summary>
    private const int JournalPagesMax = 16;

    private readonly List<KeyChange> _pending = [];
    private long _pendingBytes;

    public IFollowedCluster Cluster => cluster;

    public IFollowerTarget Target => target;

    public Configuration Configuration { get; } = cluster.Configuration;

    public SlotSet Answering { get; private set; }

    /// <summary>True if the pass has drawn a conclusion from the ledger.</summary>
    public bool HasUsedLedger { get; private set; }

    public int Changes { get; private set; }

    public IFollowedStore FindStore(int slot) => cluster.FindStore(Configuration, slot);

    public SlotSet SlotsOf(IEnumerable<Guid> stores) => SlotSet.Of(stores.Select(Configuration.FindSlot).OfType<int>());

    /// <summary>Names the changes after the positions. Returns the last page of each store that has answered.</summary>
    public async Task<List<(int Slot, JournalPage Page)>> ReadJournalsAsync(
        JournalPositions positions, NamedKeys named, CancellationToken stop)
    {
        var slots = Configuration.All.ToList();
        var pages = await Task.WhenAll(slots.Select(slot => FindStore(slot).ReadChangesAsync(
            positions.ByStore.TryGetValue(Configuration.Incarnations[slot], out var known) ? known : null, stop)));
        Answering = FollowerRules.KeepReadable(Configuration, SlotSet.Of(slots.Where((_, i) => pages[i] is not null)));
        var ends = new List<(int, JournalPage)>();
        foreach (var (slot, first) in slots.Zip(pages).Where(one => Answering.Contains(one.First)))
        {
            var page = first!;
            for (var count = 1; ; count++)
            {
                foreach (var change in page.Changes ?? [])
                {
                    named.Add(slot, change);
                }

                if (page.Left == 0 || count == JournalPagesMax
                    || await FindStore(slot).ReadChangesAsync(page.Next, stop) is not { } next)
                {
                    break;
                }

                page = next;
            }

            ends.Add((slot, page));
        }

        return ends;
    }

    /// <summary>Settles the keys. Their last changes wait for <see cref="CommitAsync"/>.</summary>
    public async Task ApplyAsync(NamedKeys named, CancellationToken stop)
    {
        foreach (var view in named.All.OrderBy(static one => one.Key).GroupBy(one => Configuration.For(one.Key)))
        {
            var reader = new ChosenReader(cluster, view.Key, Answering, lease.Head!.Build);
            foreach (var keys in view.Chunk(cluster.PageSize))
            {
                var ledger = await target.ReadLedgerAsync(Array.ConvertAll(keys, static one => one.Key), stop);
                Array.ForEach(keys, key => key.Entry = ledger.GetValueOrDefault(key.Key));
                HasUsedLedger = true;
                var covered = keys.ToLookup(key => target.Covers(key.Key));
                foreach (var key in covered[false])
                {
                    await AddAsync(new(key.Key, Snapshot.Absent, key.Entry), stop);
                }

                await foreach (var change in reader.ReadAsync([.. covered[true]], stop))
                {
                    await AddAsync(change, stop);
                }
            }
        }
    }

    public async Task CommitAsync(JournalPositions positions, CancellationToken stop)
    {
        await lease.CommitAsync(positions, [.. _pending], stop);
        _pending.Clear();
        _pendingBytes = 0;
    }

    private async Task AddAsync(KeyChange change, CancellationToken stop)
    {
        if (_pending.Count >= cluster.PageSize || _pendingBytes >= ScanRequest.ValueBytesMax)
        {
            await CommitAsync(lease.Head!.Positions, stop);
        }

        _pending.Add(change);
        _pendingBytes += change.Current?.Payload.Length ?? 0;
        Changes++;
    }
}
