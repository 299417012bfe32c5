using CasPaxos.Copies;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;

namespace CasPaxos.Simulation;

/// <summary>
/// One pass of a store over the journal of a peer (rules 44 and 45). Any step may be late by so much that its register
/// is deleted and erased meanwhile, or that the store restarts. Several passes of one store may overlap.
/// </summary>
internal sealed class CatchUpPass
{
    /// <summary>The seeds from this one on let stores catch up, and take cuts too.</summary>
    public const long FirstSeed = 2_000_000_000;

    private const int LooksMax = 4;

    private readonly World _world;
    private readonly Database _own;
    private readonly StoreCopies _copies;
    private readonly Configuration _configuration;
    private readonly int _peer;
    private readonly long _began;
    private readonly Queue<(int Register, Ballot Accepted)> _named = [];
    private int _next;
    private int _looks;

    private CatchUpPass(World world, Database own, Configuration team, int peer) =>
        (_world, _own, _copies, _configuration, _peer, _began) =
            (world, own, own.Copies!, team, peer, world.Cuts!.Now);

    private SimulationRandom Random => _world.Random;

    private int OwnSlot => _configuration.FindSlot(_own.Incarnation)!.Value;

    /// <summary>Makes one pass after the other, each of any store, until the faults end.</summary>
    public static void BeginLater(World world)
    {
        var pause = world.Random.NextDelay(Scenario.Millisecond, world.Scenario.ThinkMax + (5 * Scenario.Millisecond));
        world.Events.After(pause, () =>
        {
            var own = world.Random.Pick<Database>(world.Databases);
            var peer = world.Random.Between(0, (own.Configuration?.Members.Length ?? 1) - 1);
            if (world.Settling)
            {
                return;
            }

            if (own is { IsUp: true, Configuration: { } known } && known.FindSlot(own.Incarnation) is { } slot
                && known.Before.Contains(slot) && known.TeamOf(slot).All.Contains(peer) && peer != slot)
            {
                var pass = new CatchUpPass(world, own, known.TeamOf(slot), peer);
                pass.Later(pass.ReadJournal);
            }
            else
            {
                BeginLater(world);
            }
        });
    }

    private void ReadJournal()
    {
        if (Find(_peer) is not { Copies.Journal: var journal } peer)
        {
            BeginLater(_world);
            return;
        }

        _next = journal.Count;
        var position = _copies.Passes.GetValueOrDefault(peer.Incarnation).Position;
        var changes = journal.Skip(position).Reverse().DistinctBy(static change => change.Register)
            .Where(change => !_configuration.IsLeftover(_world.Keys[change.Register], _peer)).ToList();
        foreach (var change in position == 0 ? CompareAll(changes) : changes)
        {
            _named.Enqueue(change);
        }

        Look();
    }

    /// <summary>Without a position, a store compares a listing of the peer with one of its own rows.</summary>
    private List<(int Register, Ballot Accepted)> CompareAll(List<(int Register, Ballot Accepted)> theirs)
    {
        var own = Enumerable.Range(0, _world.Keys.Length).Select(one => (one, _own.Stored(one).Accepted));
        var left = CopyChoice.ExceptHeld(ToPage(theirs), ToPage(own));
        return theirs.FindAll(one => left.Exists(row => row.Key == _world.Keys[one.Register]));

        IEnumerable<CopiedRow> ToPage(IEnumerable<(int Register, Ballot Accepted)> rows) => rows
            .Where(static one => !one.Accepted.IsZero)
            .Select(one => new CopiedRow(_world.Keys[one.Register], one.Accepted)).OrderBy(static row => row.Key);
    }

    private void Look()
    {
        while (_named.TryPeek(out var first) && _own.Stored(first.Register).Accepted >= first.Accepted)
        {
            Pass();
        }

        if (_own.Copies != _copies || Find(OwnSlot) is null || ++_looks > LooksMax)
        {
            BeginLater(_world);
        }
        else if (_named.TryPeek(out var lacking))
        {
            var (own, ticket) = (_own.Stored(lacking.Register).Accepted, _copies.Installs.Begin());
            var slots = Enumerable.Range(0, _configuration.Members.Length).Where(_configuration.All.Contains)
                .Except([OwnSlot]).ToList();
            Read(lacking.Register, slots, [], rows => Choose(lacking.Register, own, ticket, rows));
        }
        else
        {
            End();
        }
    }

    /// <summary>Reads the slots one after the other, at different times.</summary>
    private void Read(
        int register, List<int> slots, List<(int, CopiedRow)> rows, Action<List<(int Slot, CopiedRow Row)>> done)
    {
        if (slots is not [var slot, .. var rest])
        {
            done(rows);
            return;
        }

        Later(() =>
        {
            if (Find(slot)?.Stored(register) is { } state)
            {
                var value = state.Row?.Value ?? default;
                value = slot == _peer ? value : value[..Math.Min(value.Length, RecordHead.BytesMax)];
                rows.Add((slot, new CopiedRow(_world.Keys[register], state.Accepted, value)));
            }

            Read(register, rest, rows, done);
        });
    }

    private void Choose(int register, Ballot own, InstallTicket ticket, List<(int Slot, CopiedRow Row)> rows)
    {
        if (rows.FindIndex(one => one.Slot == _peer) is not (>= 0 and var index))
        {
            BeginLater(_world);
            return;
        }

        var row = rows[index].Row;
        switch (CopyChoice.Choose(_configuration, own, _peer, row, rows.Where(one => one.Slot != _peer)))
        {
            case CopyStep.Pass:
                Pass();
                Look();
                break;
            case CopyStep.Install:
                Later(() =>
                {
                    _own.TryInstall(register, _configuration.Epoch, ticket, row);
                    Look();
                });
                break;
            default:
                var (id, counter) = (new ProposerId(Random.NextGuid()), Random.NextInt64(20));
                var rewriter = new Rewriter(row.Key, id, counter, _configuration, _world.Scenario.Settings);
                new TaskRun(_world, "catch-up", node: 0, register, rewriter, _ => Look()).Begin();
                break;
        }
    }

    private void Pass()
    {
        _named.Dequeue();
        _looks = 0;
    }

    /// <summary>Records the pass, and checks what the store would now say about itself.</summary>
    private void End()
    {
        _copies.Passes[_configuration.Incarnations[_peer]] = (_next, _configuration.Epoch, _began);
        var passes = _copies.Passes.Where(pass => pass.Value.Epoch == _configuration.Epoch)
            .Select(pass => (_configuration.FindSlot(pass.Key)!.Value, pass.Value.Began));

        // A damaged ballot can look higher than it is. That is for the verification to find.
        if (_world.Scenario.Faults is { DamageEvery: 0, RowLossEvery: 0 }
            && Wholeness.AsOf(_configuration, OwnSlot, _began, passes) is { } time)
        {
            _world.Statistics.Add(Count.StoresWhole);
            for (var register = 0; register < _world.Keys.Length; register++)
            {
                if (_configuration.For(_world.Keys[register]) == _configuration
                    && _world.Cuts!.FindMissed(register, _own.Stored(register).Accepted, time) is { } missed)
                {
                    _world.Invariants.Violate(register, "whole is true", $"Store {_own.Index} lacks {missed}.");
                }
            }
        }

        BeginLater(_world);
    }

    private Database? Find(int slot) => _world.FindStore(_configuration.Incarnations[slot]) is { IsUp: true } store
        && store.Configuration?.Epoch == _configuration.Epoch ? store : null;

    private void Later(Action step)
    {
        var most = Random.Chance(0.15) ? 100 * Scenario.Millisecond : _world.Scenario.LatencyMax;
        _world.Events.After(Random.NextDelay(1, most), () =>
        {
            if (_own.Copies == _copies && !_world.Settling)
            {
                step();
            }
        });
    }
}
