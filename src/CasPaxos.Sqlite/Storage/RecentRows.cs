using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using RecentRow = System.Collections.Generic.KeyValuePair<CasPaxos.RegisterKey, CasPaxos.Acceptors.AcceptorRow?>;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// The rows of <see cref="RecentTable"/> in memory. For their registers, the table "register" is out of date. All rows
/// here are durable. Safe for concurrent use, but only the writer changes it.
/// </summary>
/// <remarks>
/// There are two generations. New rows belong to the young one. Meanwhile, the writer moves the old one into the table,
/// a few rows with each commit. When that is done and the young generation is large, it becomes the old one. A register
/// that changes often is therefore moved once in each generation, and not with each change.
/// </remarks>
internal sealed class RecentRows(StoredIdentity identity, AcceptorState state)
{
    /// <summary>A scan takes more rows than its page has, because some of them may be deleted ones.</summary>
    private const int SpareRows = 16;

    private readonly Lock _gate = new();
    private RecentGeneration _young = new();
    private RecentGeneration _old = new();
    private StoredIdentity _identity = identity;
    private AcceptorState _state = state;
    private long _generation;

    /// <summary>Stands for a row that was written into the table, and so replaces the recent ones of its key.</summary>
    public static AcceptorRow InTable { get; } = new(Ballot.Zero, Ballot.Zero, default);

    /// <summary>The ceiling of <see cref="PromiseMemory"/>. Only for the writer.</summary>
    public long Ceiling { get; private set; }

    /// <summary>
    /// True to move an old row even if it has a young one. Otherwise the table can keep a replaced value for as long as
    /// its register keeps changing.
    /// </summary>
    public bool MovesAll
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>How many generations have begun.</summary>
    public long Generation
    {
        get
        {
            lock (_gate)
            {
                return _generation;
            }
        }
    }

    /// <summary>The epoch and the floors: the state of a register that has no row.</summary>
    public AcceptorState State
    {
        get
        {
            lock (_gate)
            {
                return _state;
            }
        }
    }

    /// <summary>The identity of the store, with its configuration.</summary>
    public StoredIdentity Identity
    {
        get
        {
            lock (_gate)
            {
                return _identity;
            }
        }
    }

    /// <summary>Finds a row. A row that was deleted recently is found too, and is null.</summary>
    /// <returns>False if the table has the current row.</returns>
    public bool TryFind(RegisterKey key, out AcceptorRow? row)
    {
        lock (_gate)
        {
            return Find(key, out row);
        }
    }

    /// <summary>Returns the keys whose current rows are in the table.</summary>
    public List<RegisterKey> FindOthers(IEnumerable<RegisterKey> keys) => [.. keys.Where(key => !TryFind(key, out _))];

    /// <summary>Adds what a transaction has written, after its commit.</summary>
    public void Add(
        Dictionary<RegisterKey, AcceptorRow?> rows, StoredIdentity identity, AcceptorState state, long ceiling)
    {
        lock (_gate)
        {
            (_identity, _state, Ceiling) = (identity, state, ceiling);
            foreach (var (key, row) in rows)
            {
                if (ReferenceEquals(row, InTable))
                {
                    _young.Remove(key);
                    _old.Remove(key);
                }
                else
                {
                    _young.Set(key, row);
                }
            }
        }
    }

    /// <summary>
    /// Begins a generation. All rows of the previous old one must be in the table, or have newer versions here.
    /// </summary>
    /// <returns>The rows to be moved now, in the order of their keys.</returns>
    public KeyValuePair<RegisterKey, AcceptorRow?>[] BeginGeneration()
    {
        lock (_gate)
        {
            (_old, _young) = (_young, new());
            _generation++;
        }

        return _old.ToOrderedArray();
    }

    /// <summary>Returns the generations that have a row of a register. Only for the writer.</summary>
    public (bool IsYoung, bool IsOld) FindGenerations(RegisterKey key) =>
        (_young.Rows.ContainsKey(key), _old.Rows.ContainsKey(key));

    /// <summary>Returns the value of a register in the young generation, if any. Only for the writer.</summary>
    public ReadOnlyMemory<byte> FindYoungValue(RegisterKey key) => _young.Rows.GetValueOrDefault(key)?.Value ?? default;

    /// <summary>Looks up the rows of a batch, all at the same moment.</summary>
    public RecentView View(IReadOnlyList<AcceptorCall> batch)
    {
        var rows = new Dictionary<RegisterKey, AcceptorRow?>(batch.Count);
        lock (_gate)
        {
            for (var i = 0; i < batch.Count; i++)
            {
                if (Find(batch[i].Key, out var row))
                {
                    rows[batch[i].Key] = row;
                }
            }

            return new RecentView(_state, rows, _generation, Ceiling);
        }
    }

    /// <summary>Looks up the rows that the next page of a scan may need, at the same moment.</summary>
    public RecentView View(ScanRequest request)
    {
        var (rows, most) = (new Dictionary<RegisterKey, AcceptorRow?>(), request.Limit + SpareRows);
        lock (_gate)
        {
            var end = _old.CopyTo(rows, request, most);
            end = _young.CopyTo(rows, request with { Through = end ?? request.Through }, most) ?? end;
            return new RecentView(_state, rows, _generation, Ceiling) { End = end };
        }
    }

    /// <summary>Returns about so many of the rows, and the number of rows for which each of them stands.</summary>
    public (List<RecentRow> Rows, int Stride) Sample(int count)
    {
        lock (_gate)
        {
            var stride = 1 + ((_old.Rows.Count + _young.Rows.Count) / count);
            var old = _old.Rows.Where(row => IsChosen(row) && !_young.Rows.ContainsKey(row.Key));
            return ([.. old, .. _young.Rows.Where(IsChosen)], stride);

            bool IsChosen(RecentRow _) => Random.Shared.Next(stride) == 0;
        }
    }

    /// <summary>
    /// Returns true if the view can be combined with what was read from the table in the meantime. In a later
    /// generation, the table may lack rows that the floors of the view do not cover. In a later epoch, it may have rows
    /// of that epoch.
    /// </summary>
    public bool IsCurrent(RecentView view)
    {
        lock (_gate)
        {
            return _generation == view.Generation && _state.Epoch == view.State.Epoch;
        }
    }

    private bool Find(RegisterKey key, out AcceptorRow? row) =>
        _young.Rows.TryGetValue(key, out row) || _old.Rows.TryGetValue(key, out row);
}

/// <summary>Some of the recent rows at one moment.</summary>
/// <param name="State">The epoch and the floors.</param>
/// <param name="Rows">The rows; null for a deleted one. All other rows are in the table.</param>
/// <param name="Generation">See <see cref="RecentRows.IsCurrent"/>.</param>
/// <param name="Ceiling">Covers the promises that no row shows.</param>
internal sealed record RecentView(
    AcceptorState State, Dictionary<RegisterKey, AcceptorRow?> Rows, long Generation, long Ceiling)
{
    /// <summary>The view says nothing about the keys above this one; null if it covers all requested keys.</summary>
    public RegisterKey? End { get; init; }

    /// <summary>Replaces the outdated rows of a page, and adds those that the table does not have.</summary>
    /// <remarks>The page of the table must not reach beyond the <see cref="End"/>.</remarks>
    public ScanPage Merge(ScanPage table, ScanRequest request)
    {
        var floors = PromiseMemory.Listed(new Floors(State.Floor, State.VersionFloor), Ceiling);
        RegisterKey? last = table.Complete ? End : table.Rows[^1].Key; // Later rows belong to the next page.
        var within = Rows.Where(row => !(row.Key > last)).ToDictionary();
        if (within.Count == 0 && table.Rows.Count <= request.Limit)
        {
            return table with { Floors = floors };
        }

        var all = table.Rows
            .Where(row => !within.ContainsKey(row.Key))
            .Concat(within.Where(static row => row.Value is not null).Select(
                row => RegisterTable.ToScanned(row.Key, row.Value!, request)))
            .OrderBy(static row => row.Key)
            .ToList();
        var page = new List<ScannedRow>();
        var bytes = 0L;
        while (page.Count < all.Count && page.Count < request.Limit && bytes < ScanRequest.ValueBytesMax)
        {
            bytes += all[page.Count].Value.Length;
            page.Add(all[page.Count]);
        }

        return new ScanPage(page, last is null && page.Count == all.Count) { Floors = floors };
    }
}
