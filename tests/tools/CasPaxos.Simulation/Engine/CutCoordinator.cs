using CasPaxos.Cuts;
using CasPaxos.Partitions;

namespace CasPaxos.Simulation;

/// <summary>
/// One attempt to take a cut and to read it. Its messages are lost, delayed and repeated. It releases at any time,
/// pauses, and dies. It may have an old configuration, and leaves all refusals to the stores.
/// </summary>
internal sealed class CutCoordinator
{
    private readonly World _world;
    private readonly Configuration _configuration;
    private readonly CutAttempt _attempt;
    private readonly Dictionary<int, (StoreSnapshots Store, StoreSnapshots.Snapshot Snapshot)> _opened = [];
    private readonly Dictionary<int, (int Position, StoreCopies Copies)> _journals = [];
    private readonly List<CutRow> _rows = [];
    private readonly List<RegisterKey> _damaged = [];
    private readonly long _began;
    private readonly int _parent;
    private readonly long _step; // About the longest time of a round without faults.
    private readonly double _faults;
    private readonly long[] _lags; // By slot: how much longer each request to it takes.
    private readonly bool _isHasty; // It releases after the first answer.
    private bool _isReleasing;
    private bool _isReading;
    private bool _isOver;

    private CutCoordinator(World world, Configuration configuration)
    {
        (_world, _configuration, _attempt) = (world, configuration, new CutAttempt(configuration));
        (_began, _step) = (world.Cuts!.Now, (2 * world.Scenario.LatencyMax) + world.Scenario.WriteMax);
        _parent = world.Cuts.Chain.Files;
        _faults = world.Random.Pick([0, 0.1, 0.3]);
        _lags = [.. configuration.Members.Select(_ => Random.Chance(0.4) ? Random.NextInt64(10 * _step) : 0)];
        _isHasty = Random.Chance(0.3);
    }

    private SimulationRandom Random => _world.Random;

    /// <summary>Makes one attempt after the other, until the faults end.</summary>
    public static void BeginLater(World world, Configuration known)
    {
        var pause = world.Random.NextDelay(Scenario.Millisecond, world.Scenario.ThinkMax + (20 * Scenario.Millisecond));
        world.Events.After(pause, () =>
        {
            if (!world.Settling)
            {
                var isInformed = world.Random.Chance(world.Teams is null ? 0.3 : 0.9);
                new CutCoordinator(world, isInformed ? world.Configuration : known).Begin();
            }
        });
    }

    private void Begin()
    {
        _world.Trace.Add(-1, $"a cut begins in epoch {_configuration.Epoch}");
        var limit = Random.Pick([1, 3, 10]) * _step;
        foreach (var slot in _configuration.All)
        {
            if (_world.FindStore(_configuration.Incarnations[slot]) is { IsUp: true, Snapshots: { } store } database)
            {
                if (database.Copies is { } copies)
                {
                    _journals.Add(slot, (copies.Journal.Count, copies));
                }

                _opened.Add(slot, (store, store.Open(_configuration.Epoch)));
                Send(slot, (_, snapshot) => store.Request(snapshot, limit, () => Carry(() => OnHeld(slot))));
            }
        }

        _world.Events.After(15 * _step, () =>
        {
            if (!_isReleasing)
            {
                End();
            }
        });
        _world.Events.After(100 * _step, End);
    }

    private void OnHeld(int slot)
    {
        _attempt.OnHeld(slot);
        if ((_attempt.IsHeld || _isHasty) && !_isReleasing)
        {
            _isReleasing = true;
            _world.Events.After(Random.NextDelay(0, Random.Chance(_faults) ? 10 * _step : _step), Release);
        }
    }

    private void Release()
    {
        if (Random.Chance(0.02))
        {
            _opened.Clear(); // It dies, so the stores get neither a release nor a drop.
        }

        _attempt.BeginRelease();
        foreach (var slot in _opened.Keys)
        {
            Send(slot, (store, snapshot) =>
            {
                var isKept = store.Release(snapshot);
                Carry(() => OnReleased(slot, isKept));
            });
        }
    }

    private void OnReleased(int slot, bool isKept)
    {
        _attempt.OnReleased(slot, isKept);
        if (_attempt.IsComplete && !_isReading)
        {
            _isReading = true;
            _world.Events.After(Random.NextDelay(0, 10 * _step), () => Read(after: null));
        }
    }

    /// <summary>Reads a page from the counted slots that answer first.</summary>
    private void Read(RegisterKey? after)
    {
        var (pages, limit) = (new Dictionary<int, CutPage>(), Random.Between(1, 4));
        var counted = _attempt.Counted.Count;
        var wanted = Random.Between(Math.Min(_configuration.PrepareQuorum, counted), counted);
        foreach (var slot in _attempt.Counted)
        {
            Send(slot, (store, snapshot) =>
            {
                store.Release(snapshot); // Renews it.
                store.Read(snapshot, after, limit, page => Carry(() => OnPage(slot, page)));
            });
        }

        void OnPage(int slot, CutPage page)
        {
            if (!IsEnough() && pages.TryAdd(slot, page) && IsEnough())
            {
                Combine(pages);
            }
        }

        bool IsEnough() => pages.Count >= wanted && (_configuration is { IsJoint: false, Map: null }
            || CutPage.Suffices(_configuration, SlotSet.Of(pages.Keys)));
    }

    private void Combine(Dictionary<int, CutPage> pages)
    {
        var (rows, damaged, next) = CutPage.Combine(_configuration, pages);
        _rows.AddRange(rows);
        _damaged.AddRange(damaged);
        if (next is not null)
        {
            Read(next);
            return;
        }

        _world.Statistics.Add(Count.CutsRead);
        _world.Cuts!.Check(_began, _rows, _damaged);
        _world.Cuts.Chain.Extend(_parent, _configuration, _began, (
            from one in _journals
            let opened = _opened[one.Key]
            where _attempt.Counted.Contains(one.Key) && opened.Store.Has(opened.Snapshot)
            where _configuration.Map is null || _configuration.Views.Any(view => view.Halves[0].Slots.Contains(one.Key))
            select (one.Key, (one.Value.Position, one.Value.Copies, opened.Store.Peek(opened.Snapshot))))
                .ToDictionary());
        End();
    }

    private void End()
    {
        if (!_isOver)
        {
            _isOver = true;
            foreach (var (store, snapshot) in _opened.Values)
            {
                store.Drop(snapshot);
            }

            BeginLater(_world, _configuration);
        }
    }

    private void Send(int slot, Action<StoreSnapshots, StoreSnapshots.Snapshot> request)
    {
        var (store, snapshot) = _opened[slot];
        _world.Events.After(_isReading ? 0 : _lags[slot], () => Carry(() =>
        {
            if (store.Has(snapshot))
            {
                request(store, snapshot);
            }
        }));
    }

    private void Carry(Action arrive)
    {
        for (var copies = Random.Chance(_faults / 5) ? 0 : Random.Chance(_faults) ? 2 : 1; copies > 0; copies--)
        {
            var most = Random.Chance(_faults) ? 10 * _step : _world.Scenario.LatencyMax;
            _world.Events.After(Random.NextDelay(1, most), () =>
            {
                if (!_isOver)
                {
                    arrive();
                }
            });
        }
    }
}
