using CasPaxos.Acceptors;
using CasPaxos.Cuts;
using CasPaxos.Registers.Cuts;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// A snapshot by the shipped <see cref="Hold"/>, as a node keeps it: saved old rows over the live ones (rule 33). Each
/// method ends at once.
/// </summary>
internal sealed class ModelSnapshot(StoreEngine engine, long epoch) : IStoreSnapshot
{
    private readonly Hold _hold = new(epoch);
    private readonly SortedDictionary<RegisterKey, AcceptorRow?> _saved = [];

    public bool StopsChanges => _hold.StopsChanges;

    public ModelServer Server => engine.Server;

    /// <summary>The disk during the hold; null before it.</summary>
    public StoreDisk? Held { get; private set; }

    /// <summary>The stamp at which the hold began.</summary>
    public long HeldAt { get; private set; }

    /// <summary>The stamp at which it ended.</summary>
    public long WentOnAt { get; set; } = long.MaxValue;

    public static IStoreSnapshot Open(StoreEngine engine, long epoch)
    {
        var snapshot = new ModelSnapshot(engine, epoch);
        return snapshot._hold.FindRefusal(engine.Server.Disk.State) is { } refusal
            ? throw engine.Server.Refusal(refusal)
            : snapshot;
    }

    public bool StoodStillAt(long stamp) => HeldAt <= stamp && stamp < WentOnAt;

    public Task HoldAsync(TimeSpan limit)
    {
        if (_hold.Begin(Server.Disk.State) is { } refusal)
        {
            throw Server.Refusal(refusal);
        }

        (Held, HeldAt) = (Server.Disk, engine.World.Stamp());
        _saved.Clear();
        Server.RowChanged += Save;
        engine.StandStill(this);
        engine.World.After(limit.TotalSeconds, () =>
        {
            _hold.Expire();
            if (StopsChanges)
            {
                engine.World.Violate($"{Server.Name} stands still for longer than {limit.TotalSeconds} s");
            }

            engine.GoOn();
        });
        return Task.CompletedTask;
    }

    public Task<bool> ReleaseAsync()
    {
        var isKept = _hold.Release();
        engine.GoOn();
        return Task.FromResult(isKept);
    }

    public Task<CutPage> ReadAsync(RegisterKey? after, int limit)
    {
        limit = Math.Min(limit, engine.DrawPageRows());
        return _hold.IsKept
            ? Task.FromResult(CutPage.Overlay(PageOf(Server.Disk.Rows!), PageOf(_saved)))
            : throw Server.Refusal("its snapshot has ended.");

        CutPage PageOf(IEnumerable<KeyValuePair<RegisterKey, AcceptorRow?>> all)
        {
            var rows = all.Where(row => !(row.Key <= after)).Take(limit + 1)
                .Select(static row => new CutRow(row.Key, row.Value?.Accepted ?? default, row.Value?.Value ?? default))
                .ToList();
            return new([.. rows.Take(limit)], Complete: rows.Count <= limit);
        }
    }

    public IReadOnlyList<CutRow> Read(IReadOnlyList<RegisterKey> keys) => _hold.IsKept
        ?
        [
            .. from key in keys.Take(engine.DrawPageRows())
               let row = _saved.GetValueOrDefault(key, Server.Disk.Rows.GetValueOrDefault(key))
               select new CutRow(key, row?.Accepted ?? default, row?.Value ?? default),
        ]
        : throw Server.Refusal("its snapshot has ended.");

    public void Dispose()
    {
        _hold.End();
        Server.RowChanged -= Save;
        engine.GoOn();
    }

    private void Save(RegisterKey key)
    {
        var (before, after) = (Held!.Rows.GetValueOrDefault(key), Server.Disk.Rows.GetValueOrDefault(key));
        if (Hold.MustSave(before, after))
        {
            _saved.TryAdd(key, before);
        }

        // A cut would show the loss only if the other snapshots had older rows.
        if (_hold.IsKept && before is { Accepted.IsZero: false } && after is null && !_saved.ContainsKey(key))
        {
            engine.World.Violate($"a snapshot of {Server.Name} loses its row of {key}", key.Text);
        }
    }
}
