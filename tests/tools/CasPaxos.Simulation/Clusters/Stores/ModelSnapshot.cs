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
    private StoreDisk? _held;

    public bool StopsChanges => _hold.StopsChanges;

    private ModelServer Server => engine.Server;

    public static IStoreSnapshot Open(StoreEngine engine, long epoch)
    {
        var snapshot = new ModelSnapshot(engine, epoch);
        return snapshot._hold.FindRefusal(engine.Server.Disk.State) is { } refusal
            ? throw engine.Server.Refusal(refusal)
            : snapshot;
    }

    public Task HoldAsync(TimeSpan limit)
    {
        if (_hold.Begin(Server.Disk.State) is { } refusal)
        {
            throw Server.Refusal(refusal);
        }

        _held = Server.Disk;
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

    public void Dispose()
    {
        _hold.End();
        Server.RowChanged -= Save;
        engine.GoOn();
    }

    private void Save(RegisterKey key)
    {
        var before = _held!.Rows.GetValueOrDefault(key);
        if (Hold.MustSave(before, Server.Disk.Rows.GetValueOrDefault(key)))
        {
            _saved.TryAdd(key, before);
        }
    }
}
