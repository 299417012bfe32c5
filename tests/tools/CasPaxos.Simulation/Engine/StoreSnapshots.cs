using CasPaxos.Acceptors;
using CasPaxos.Cuts;

namespace CasPaxos.Simulation;

/// <summary>The snapshots of one database, as a node keeps them: saved old rows over the live ones (rule 33).</summary>
internal sealed class StoreSnapshots(World world, Database database)
{
    private readonly List<Snapshot> _open = [];
    private readonly List<(Snapshot Snapshot, long Limit, Action Held)> _waiting = [];

    /// <summary>Makes a snapshot. The object stands for its random id.</summary>
    public Snapshot Open(long epoch)
    {
        _open.Add(new Snapshot(new Hold(epoch)));
        return _open[^1];
    }

    public bool Has(Snapshot snapshot) => database.IsUp && _open.Contains(snapshot);

    /// <summary>The hold begins after the commit that is under way.</summary>
    public void Request(Snapshot snapshot, long limit, Action held)
    {
        _waiting.Add((snapshot, limit, held));
        database.RunNext();
    }

    public bool Release(Snapshot snapshot)
    {
        var isKept = snapshot.Hold.Release();
        database.RunNext();
        return isKept;
    }

    public void Drop(Snapshot snapshot)
    {
        _open.Remove(snapshot);
        database.RunNext();
    }

    /// <summary>Called between two commits. Returns true if the next one must wait.</summary>
    public bool StandsStill(StoreState store)
    {
        foreach (var (snapshot, limit, held) in _waiting)
        {
            if (snapshot.Hold.Begin(store) is null)
            {
                snapshot.Saved.Clear();
                held();
                world.Events.After(limit, () =>
                {
                    snapshot.Hold.Expire();
                    database.RunNext();
                });
            }
        }

        _waiting.Clear();
        return _open.Exists(static snapshot => snapshot.Hold.StopsChanges);
    }

    /// <summary>Called before a change of a row becomes visible.</summary>
    public void Save(int register, AcceptorRow? before, AcceptorRow? after)
    {
        foreach (var snapshot in _open.Where(_ => Hold.MustSave(before, after)))
        {
            snapshot.Saved.TryAdd(world.Keys[register], ToRow(register, before));
        }
    }

    /// <summary>Reads the live rows, and the saved ones a little later. The answer is lost with the snapshot.</summary>
    public void Read(Snapshot snapshot, RegisterKey? after, int limit, Action<CutPage> answer)
    {
        var registers = Enumerable.Range(0, world.Keys.Length).Where(i => database.Stored(i).Row is not null);
        var live = ToPage(registers.Select(i => ToRow(i, database.Stored(i).Row)));
        world.Events.After(world.Random.NextDelay(0, world.Scenario.WriteMax), () =>
        {
            if (Has(snapshot) && snapshot.Hold.IsKept)
            {
                answer(CutPage.Overlay(live, ToPage(snapshot.Saved.Values)));
            }
        });

        CutPage ToPage(IEnumerable<CutRow> all)
        {
            List<CutRow> rows = [.. all.Where(row => !(row.Key <= after)).OrderBy(static row => row.Key)];
            return new CutPage([.. rows.Take(limit)], Complete: rows.Count <= limit);
        }
    }

    /// <summary>Returns all rows of a snapshot at once.</summary>
    public List<CutRow> Peek(Snapshot snapshot) =>
    [
        .. world.Keys.Select((key, i) => snapshot.Saved.GetValueOrDefault(key, ToRow(i, database.Stored(i).Row)))
            .OrderBy(static row => row.Key),
    ];

    public void Crash()
    {
        _open.Clear();
        _waiting.Clear();
    }

    private CutRow ToRow(int register, AcceptorRow? row) =>
        new(world.Keys[register], row?.Accepted ?? Ballot.Zero, row?.Value ?? default);

    internal sealed class Snapshot(Hold hold)
    {
        public Hold Hold => hold;

        public Dictionary<RegisterKey, CutRow> Saved { get; } = [];
    }
}
