using CasPaxos.Records;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Simulation;

/// <summary>
/// One page of a listing over all teams (rule P8). For the checker, it is a read of each key in its range, whether it
/// shows the key or not. Disputed keys are left out, because a client reads those as usual.
/// </summary>
internal sealed class TeamListing
{
    private readonly World _world;
    private readonly Configuration _configuration;
    private readonly ListQuery _query;
    private readonly ScanScope _scope;
    private readonly Dictionary<int, ScanPage> _pages = [];
    private readonly long _start;
    private bool _isOver;

    private TeamListing(World world)
    {
        var random = world.Random;
        (_world, _configuration, _start) = (world, random.Pick<ProposerNode>(world.Nodes).Configuration, world.Stamp());
        _query = new ListQuery("")
        {
            After = random.Chance(0.5) ? null : random.Pick<RegisterKey>(world.Keys),
            Limit = random.Between(1, 12),
            WithValues = true,
        };
        _scope = new ScanScope(_configuration, _query);
    }

    public static void BeginLater(World world) =>
        world.Events.After(world.Random.NextInt64(30 * Scenario.Millisecond), () =>
        {
            if (!world.Settling)
            {
                var listing = new TeamListing(world);
                listing._scope.Slots.ToList().ForEach(listing.Ask);
                BeginLater(world);
            }
        });

    private void Ask(int slot)
    {
        var most = _world.Random.Chance(0.2) ? 30 * Scenario.Millisecond : _world.Scenario.LatencyMax;
        _world.Events.After(_world.Random.NextDelay(1, most), () =>
        {
            var request = _scope.Request;
            if (_isOver || _world.FindStore(_configuration.Incarnations[slot]) is not { IsUp: true } store
                || store.List(request.Epoch, request.After, request.Limit) is not var (keys, isLast, floors))
            {
                return;
            }

            var rows = from key in keys
                       let row = store.Stored(Array.IndexOf(_world.Keys, key)).Row!
                       select new ScannedRow(key, row.Accepted, row.Value, row.Promised);
            _pages.Add(slot, new ScanPage([.. rows], isLast) { Floors = floors });
            _isOver = _scope.AreEnough(SlotSet.Of(_pages.Keys));
            if (_isOver)
            {
                Record(_scope.Combine(SlotSet.Of(_pages.Keys), _pages));
            }
        });
    }

    private void Record(FoundPage found)
    {
        var builder = new PageBuilder(_query, _configuration);
        foreach (var rows in found.Rows)
        {
            var checksum = new ValueChecksum(rows.Key);
            FoundRow[] intact = [.. rows.Where(one => checksum.IsIntact(one.Row.Value.Span, one.Row.AcceptedBallot))];
            builder.Add(rows.Key, intact, isDamaged: intact.Length < rows.Count());
        }

        var listed = builder.ToPage(found.Next).Registers.ToDictionary(
            static one => one.Key, static one => new Snapshot(one.ETag, one.Value));
        _world.Statistics.Add(Count.PagesListed);
        foreach (var (register, key) in _world.Keys[..^1].Index())
        {
            if (!(key <= _query.After) && !(key > found.Next) && builder.Disputed.All(one => one.Key != key))
            {
                _world.Recorder.AddListed(_world, register, _start, listed.GetValueOrDefault(key, Snapshot.Absent));
            }
        }
    }
}
