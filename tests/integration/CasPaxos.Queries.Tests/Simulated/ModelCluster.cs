using CasPaxos.Copies;
using CasPaxos.Partitions;
using CasPaxos.Records;
using CasPaxos.Simulation;

namespace CasPaxos.Queries.Tests.Simulated;

/// <summary>
/// Stores with real configurations and records. Accepts and erasures are lost or late. A prepare, a rewrite and the
/// change to the next epoch are each one step. It notes what is chosen, which no follower can see.
/// </summary>
internal sealed class ModelCluster
{
    public static readonly RegisterKey[] Keys = [new("a/1"), new("a/2"), new("a/3"), new("b/1"), new("c/1")];

    private static readonly Guid Creation = new("00000000-0000-0000-0000-000000000001");

    private readonly SimulationRandom _random;
    private readonly Dictionary<Guid, ModelStore> _stores = [];
    private readonly Dictionary<Ballot, SlotSet> _votes = [];
    private readonly List<Action> _inFlight = [];
    private readonly double _promptness;
    private long _counter;

    /// <summary>Two clusters begin with the same ETags and different values, the worst that a restore can do.</summary>
    public ModelCluster(SimulationRandom random, int teams)
    {
        (_random, _promptness) = (random, random.Pick([0.25, 0.6]));
        var ids = Enumerable.Range(0, 3 * teams).Select(_ => random.NextGuid()).ToList();
        Configuration = teams == 1
            ? Configuration.Majority(random.NextGuid(), epoch: 1, ids)
            : MapChanges.Plan(random.NextGuid(), ids.ConvertAll(static id => new Member(id)), teams);
        Array.ForEach(Keys, key => Rewrite(key, Configuration.For(key).All, NewRecord(isTombstone: false)));
    }

    public Configuration Configuration { get; private set; }

    /// <summary>For each key, the chosen values by the counters of their ballots. Null is absent.</summary>
    public Dictionary<RegisterKey, SortedList<long, long?>> Chosen { get; } =
        Keys.ToDictionary(static key => key, static _ => new SortedList<long, long?> { [0] = null });

    public static long? ValueOf(Snapshot state) => state.Exists ? BitConverter.ToInt64(state.Payload.Span) : null;

    public ModelStore StoreOf(int slot) =>
        _stores.GetValueOrDefault(Configuration.Incarnations[slot])
        ?? (_stores[Configuration.Incarnations[slot]] = new());

    public void Write()
    {
        var key = _random.Pick(Keys);
        var row = Prepare(key, PickQuorum(key), NewRecord(isTombstone: _random.Chance(0.35)));
        foreach (var slot in Configuration.For(key).All)
        {
            if (_random.Chance(_promptness))
            {
                Accept(slot, row);
            }
            else if (_random.Chance(0.7))
            {
                _inFlight.Add(() => Accept(slot, row));
            }
        }
    }

    public bool Deliver()
    {
        if (_inFlight.Count > 0)
        {
            var index = _random.Next(_inFlight.Count);
            _inFlight[index]();
            _inFlight.RemoveAt(index);
        }

        return _inFlight.Count > 0;
    }

    /// <summary>All stores get the tombstone before any erases it (rules 15 and 16).</summary>
    public void Collect()
    {
        foreach (var key in Keys.Where(key => !Configuration.For(key).IsJoint))
        {
            var slots = Configuration.For(key).All;
            if (Latest(key, slots) is { Accepted.IsZero: false } last && RecordCodec.IsTombstone(last.Value.Span))
            {
                var row = Rewrite(key, slots);
                var isLate = _random.Chance(0.4);
                foreach (var store in slots.ToList().Select(StoreOf))
                {
                    _inFlight.Add(() => store.Erase(row));
                    if (!isLate)
                    {
                        store.Erase(row);
                    }
                }
            }
        }
    }

    public void CutJournal()
    {
        var store = StoreOf(PickSlot());
        store.First = store.Journal.Count;
    }

    public Snapshot ReadSealed(RegisterKey key) => RecordCodec.Decode(Rewrite(key, PickQuorum(key)).Value).View;

    /// <summary>Begins, finishes or aborts a replacement, a change of weights or a hand-over.</summary>
    public void Reconfigure()
    {
        _inFlight.Clear(); // The new epoch fences them.
        if (!Configuration.IsJoint)
        {
            _votes.Clear();
            Configuration = _random.Next(Configuration.Map is null ? 2 : 4) switch
            {
                0 => Configuration.BeginChange(new Member(_random.NextGuid()), removed: PickSlot()),
                1 => Configuration.TeamOf(PickSlot()).BeginWeighing([_random.Between(1, 3), _random.Between(1, 2), 1]),
                _ => BeginHandOver(),
            };
        }
        else if (_random.Chance(0.2))
        {
            Configuration = Configuration.Abort();

            // What only the old half had accepted is chosen now.
            Configuration.All.ToList().SelectMany(slot => StoreOf(slot).Rows.Values)
                .Where(row => _votes.ContainsKey(row.Accepted)).ToList().ForEach(NoteIfChosen);
        }
        else
        {
            foreach (var (key, view) in Keys.Select(key => (key, Configuration.For(key))))
            {
                if (view.IsJoint && !Latest(key, view.All).Accepted.IsZero)
                {
                    Rewrite(key, PickQuorum(key));
                }
            }

            Configuration = Configuration.Finish(floors: default);
        }
    }

    private Configuration BeginHandOver()
    {
        foreach (var slot in Configuration.All)
        {
            StoreOf(slot).Rows.Values.Where(row => Configuration.IsLeftover(row.Key, slot)).ToList()
                .ForEach(StoreOf(slot).Erase);
        }

        var giver = Configuration.For(_random.Pick(Keys));
        return Configuration.MarkClean([0, 1]).BeginHandOver(Keys.Where(key => Configuration.For(key) == giver)
            .Take(3).Select(Partition.Of).Distinct().ToDictionary(static one => one, _ => 1 - giver.Holder.Team));
    }

    private int PickSlot() => Configuration.All.ToList()[_random.Next(Configuration.Slots)];

    private SlotSet PickQuorum(RegisterKey key)
    {
        var view = Configuration.For(key);
        return view.All.ToList().OrderBy(_ => _random.Next())
            .Aggregate(default(SlotSet), (slots, slot) => view.IsReadQuorum(slots) ? slots : slots.With(slot));
    }

    private RegisterRecord NewRecord(bool isTombstone) => new(
        _counter + 1,
        Creation,
        CreationVersion: 1,
        isTombstone,
        isTombstone ? [] : (byte[])[.. BitConverter.GetBytes(_random.NextInt64()), .. new byte[RecordHead.BytesMax]],
        RecentOperations.None);

    private CopiedRow Latest(RegisterKey key, SlotSet slots) =>
        slots.ToList().Select(slot => StoreOf(slot).Read(key)).MaxBy(static row => row.Accepted);

    private CopiedRow Prepare(RegisterKey key, SlotSet slots, RegisterRecord? record)
    {
        var (ballot, latest) = (new Ballot(++_counter, new(Creation)), Latest(key, slots));
        slots.ToList().ForEach(slot => StoreOf(slot).Promises[key] = ballot);
        record ??= latest.Accepted.IsZero ? NewRecord(isTombstone: true) : RecordCodec.Decode(latest.Value);
        var (bytes, _) = RecordCodec.Encode(record);
        new ValueChecksum(key).Write(bytes.Span, ballot);
        return new(key, ballot, bytes);
    }

    private CopiedRow Rewrite(RegisterKey key, SlotSet slots, RegisterRecord? record = null)
    {
        var row = Prepare(key, slots, record);
        slots.ToList().ForEach(slot => Accept(slot, row));
        return row;
    }

    private void Accept(int slot, CopiedRow row)
    {
        if (StoreOf(slot).Accept(row))
        {
            _votes[row.Accepted] = _votes.GetValueOrDefault(row.Accepted).With(slot);
            NoteIfChosen(row);
        }
    }

    private void NoteIfChosen(CopiedRow row)
    {
        if (Configuration.For(row.Key).IsAcceptQuorum(_votes[row.Accepted]))
        {
            Chosen[row.Key][row.Accepted.Counter] = ValueOf(RecordCodec.Decode(row.Value).View);
        }
    }
}
