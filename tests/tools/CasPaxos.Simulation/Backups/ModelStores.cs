using CasPaxos.Cuts;
using CasPaxos.Records;

namespace CasPaxos.Simulation.Backups;

/// <summary>A store with a journal that is sometimes trimmed.</summary>
internal sealed class ModelStore(Guid incarnation)
{
    public Guid Incarnation => incarnation;

    public Dictionary<RegisterKey, CutRow> Rows { get; } = [];

    public Dictionary<RegisterKey, long> Promised { get; } = [];

    public List<RegisterKey> Journal { get; } = [];

    public int Trimmed { get; set; }

    public CutRow RowOf(RegisterKey key) => Rows.GetValueOrDefault(key, new CutRow(key, Ballot.Zero, default));

    public void Write(CutRow row)
    {
        Rows[row.Key] = row;
        Journal.Add(row.Key);
    }
}

/// <summary>
/// Three stores under Paxos, with accepts that come very late or never, erasures, damage and replacements. The main
/// simulator has the real protocol below a chain, but seldom leaves a row on one store for so long.
/// </summary>
internal sealed class ModelStores
{
    public static readonly RegisterKey[] Keys = [new("a"), new("b")];

    private const int KindAt = 10;

    private readonly SimulationRandom _random;
    private readonly List<Action> _pending = [];
    private readonly Dictionary<(RegisterKey, Ballot), int> _accepts = [];
    private long _counter;

    public ModelStores(SimulationRandom random)
    {
        _random = random;
        Members = [NewStore(), NewStore(), NewStore()];
        Configuration = Configuration.Majority(random.NextGuid(), 1, Members.Select(static one => one.Incarnation));
    }

    public ModelStore[] Members { get; }

    public Configuration Configuration { get; private set; }

    /// <summary>The chosen row with the highest ballot.</summary>
    public Dictionary<RegisterKey, CutRow> Chosen { get; } = [];

    public static bool IsValue(CutRow row) => row.Value.Length > KindAt && row.Value.Span[KindAt] == 1;

    public void Step()
    {
        var (key, store) = (_random.Pick<RegisterKey>(Keys), _random.Pick<ModelStore>(Members));
        switch (_random.Next(100))
        {
            case < 25:
                Propose(key, except: store);
                break;
            case < 85 when _pending.Count > 0:
                var message = _pending[_random.Next(_pending.Count)];
                _pending.Remove(message);
                (_random.Chance(0.8) ? message : null)?.Invoke();
                break;
            case >= 85 and < 92:
                Erase(key);
                break;
            case 92:
                store.Trimmed = store.Journal.Count;
                break;
            case 93 or 94 when store.Rows.TryGetValue(key, out var row) && !row.Accepted.IsZero:
                store.Rows[key] = row with { Value = (byte[])[.. row.Value.Span[..^1], 0xFF] };
                break;
            case 95:
                Replace(Array.IndexOf(Members, store));
                break;
        }
    }

    private ModelStore NewStore() => new(_random.NextGuid());

    private CutRow NewRow(RegisterKey key, bool isValue)
    {
        var (bytes, ballot) = (new byte[KindAt + 2], new Ballot(++_counter, new ProposerId(Configuration.ClusterId)));
        bytes[KindAt] = (byte)(isValue ? 1 : 0);
        new ValueChecksum(key).Write(bytes, ballot);
        return new CutRow(key, ballot, bytes);
    }

    private void Propose(RegisterKey key, ModelStore except)
    {
        var row = NewRow(key, isValue: _random.Chance(0.7));
        foreach (var store in Members)
        {
            store.Promised[key] = store == except ? store.Promised.GetValueOrDefault(key) : row.Accepted.Counter;
            _pending.Add(() => Accept(store, row));
        }
    }

    private void Accept(ModelStore store, CutRow row)
    {
        if (row.Accepted.Counter >= store.Promised.GetValueOrDefault(row.Key))
        {
            store.Promised[row.Key] = row.Accepted.Counter;
            store.Write(row);
            var count = _accepts[(row.Key, row.Accepted)] = _accepts.GetValueOrDefault((row.Key, row.Accepted)) + 1;
            if (count >= 2 && row.Accepted > Chosen.GetValueOrDefault(row.Key).Accepted)
            {
                Chosen[row.Key] = row;
            }
        }
    }

    /// <summary>All stores must hold the tombstone. Each one erases it at its own time, and keeps a floor.</summary>
    private void Erase(RegisterKey key)
    {
        if (Members[0].RowOf(key) is { Accepted.IsZero: false } row && !IsValue(row)
            && Members.All(store => store.RowOf(key).Accepted == row.Accepted))
        {
            _pending.AddRange(Members.Select(store => (Action)(() =>
            {
                if (store.RowOf(key).Accepted == row.Accepted)
                {
                    store.Write(new CutRow(key, Ballot.Zero, default));
                }
            })));
        }
    }

    /// <summary>Copies what the other two agree on, and rewrites the rest. The new epoch ends all messages.</summary>
    private void Replace(int slot)
    {
        var staying = Members.Where((_, other) => other != slot).ToArray();
        Members[slot] = NewStore();
        Configuration = Configuration.Majority(
            Configuration.ClusterId, Configuration.Epoch + 1, Members.Select(static one => one.Incarnation));
        _pending.Clear();
        foreach (var key in Keys)
        {
            var newest = staying.Select(store => store.RowOf(key)).MaxBy(static row => row.Accepted);
            if (staying.Any(store => store.RowOf(key).Accepted != newest.Accepted))
            {
                var again = NewRow(key, IsValue(newest));
                Array.ForEach(Members, store => Accept(store, again));
            }
            else if (!newest.Accepted.IsZero)
            {
                Members[slot].Write(newest);
            }
        }
    }
}
