using CasPaxos.Acceptors;

namespace CasPaxos.Simulation;

/// <summary>
/// Restarts databases, and sometimes starts one from a backup instead. Each start is an opening. The database may serve
/// only if the marks that the other databases know allow it (<see cref="Openings"/>).
/// </summary>
/// <remarks>
/// A backup is restored only when every other database has heard of a later mark, because only such a restoration is
/// surely detected. A restoration can go unnoticed if it loses only changes since the last mark, or if only databases
/// that are down know the later marks.
/// </remarks>
internal sealed class Restoration
{
    private const long Interval = 2 * Scenario.Millisecond;
    private const long StartMax = Scenario.Millisecond / 2;

    private readonly World _world;
    private readonly IReadOnlyList<OpeningMark>[] _own; // By slot; durable.
    private readonly IReadOnlyList<OpeningMark>[,] _heard; // The marks that a slot has heard of another one; durable.
    private readonly OpeningMark[] _current;
    private readonly bool[] _answers; // Even before they serve: otherwise they would wait for each other.
    private int _openings;

    public Restoration(World world)
    {
        _world = world;
        var slots = world.Databases.Length;
        _own = new IReadOnlyList<OpeningMark>[slots];
        _heard = new IReadOnlyList<OpeningMark>[slots, slots];
        _current = new OpeningMark[slots];
        _answers = new bool[slots];
        for (var slot = 0; slot < slots; slot++)
        {
            _own[slot] = [];
            for (var other = 0; other < slots; other++)
            {
                _heard[slot, other] = [];
            }

            Serve(slot);
        }
    }

    /// <summary>
    /// A restored backup does harm only if another database has missed the latest change, and if nobody changes the
    /// register again before the restored database is back. So many accepts are lost, and clients are slow.
    /// </summary>
    public static Scenario Draw(Scenario contended, SimulationRandom random) => contended with
    {
        Slots = 3,
        PrepareQuorum = 2,
        AcceptQuorum = 2,
        Registers = [Usage.List, Usage.Counter, Usage.Swaps],
        Clients = 3,
        Operations = random.Between(100, 200),
        ThinkMax = random.Pick<long>([2, 20]) * Scenario.Millisecond,
        PutsBack = true,
        Faults = new FaultRates { AcceptDrop = random.Pick<double>([0.3, 0.45]) },
    };

    public void Begin()
    {
        Later(Interval, Interval, Raise);
        Later(1, 20 * Scenario.Millisecond, Restart);
        Later(1, 40 * Scenario.Millisecond, BackUp);
    }

    private void Later(long least, long most, Action action) => _world.Events.After(
        least == most ? least : _world.Random.NextDelay(least, most),
        () =>
        {
            if (!_world.Settling)
            {
                action();
            }
        });

    /// <summary>
    /// Raises the marks of all databases that serve. The others hear of a mark only when it is durable.
    /// </summary>
    private void Raise()
    {
        for (var slot = 0; slot < _own.Length; slot++)
        {
            var database = _world.Databases[slot];
            if (!database.IsUp)
            {
                continue;
            }

            var (place, mark) = (slot, _current[slot] with { Mark = _current[slot].Mark + 1 });
            Raise(place, mark, database);
        }

        Later(Interval, Interval, Raise);
    }

    private void Raise(int slot, OpeningMark mark, Database database)
    {
        var life = database.Life;
        _world.Events.After(_world.Random.NextDelay(1, Scenario.Millisecond), () =>
        {
            if (database.Life == life)
            {
                _current[slot] = mark;
                _own[slot] = Openings.Hear(_own[slot], mark);
                Tell(slot, mark);
            }
        });
    }

    private void Tell(int slot, OpeningMark mark)
    {
        for (var other = 0; other < _own.Length; other++)
        {
            if (other != slot && _answers[other])
            {
                _heard[other, slot] = Openings.Hear(_heard[other, slot], mark);
            }
        }
    }

    private void Restart()
    {
        if (Array.Exists(_world.Databases, database => database.IsRefused))
        {
            return; // The other two databases are the only quorum left.
        }

        var slot = _world.Random.Between(0, _own.Length - 1);
        if (_world.Databases[slot].IsUp)
        {
            _world.Statistics.Add(Count.AcceptorCrashes);
            Note($"acceptor {slot} crashes");
            _world.Databases[slot].Crash();
            _answers[slot] = false;
            Later(1, StartMax, () => Open(slot));
        }

        Later(1, 20 * Scenario.Millisecond, Restart);
    }

    private void BackUp()
    {
        var slot = _world.Random.Between(0, _own.Length - 1);
        var (rows, marks) = (_world.Databases[slot].BackUp(), _own[slot]);
        Note($"acceptor {slot} is backed up");
        Later(1, 20 * Scenario.Millisecond, () => PutBack(slot, rows, marks));
    }

    private void PutBack(int slot, Backup rows, IReadOnlyList<OpeningMark> marks)
    {
        for (var other = 0; other < _own.Length; other++)
        {
            if (other != slot && Openings.FindForgotten(marks, _heard[other, slot]) is null)
            {
                Later(Interval, Interval, () => PutBack(slot, rows, marks));
                return;
            }
        }

        _world.Statistics.Add(Count.AcceptorsPutBack);
        Note($"acceptor {slot} is put back to its backup");
        var database = _world.Databases[slot];
        database.Crash();
        _answers[slot] = false;
        database.PutBack(rows);
        database.IsRefused = true; // Until the other databases let it serve.
        _own[slot] = marks;
        Later(1, StartMax, () => Open(slot));
    }

    /// <summary>Starts a database. The databases that answer report which marks they have heard of it.</summary>
    private void Open(int slot)
    {
        var database = _world.Databases[slot];
        if (database.IsUp)
        {
            return;
        }

        _answers[slot] = true;
        var heard = new List<IReadOnlyList<OpeningMark>>();
        for (var other = 0; other < _own.Length; other++)
        {
            if (other != slot && _answers[other])
            {
                heard.Add(_heard[other, slot]);
            }
        }

        switch (Openings.Judge(_own[slot], heard, Openings.AnswersNeeded(_world.Configuration)))
        {
            case OpeningVerdict.Serve:
                if (database.IsRefused)
                {
                    Later(1, 40 * Scenario.Millisecond, BackUp); // Happens only in a mutant.
                }

                database.IsRefused = false;
                database.Restart();
                Serve(slot);
                Note($"acceptor {slot} serves again");
                break;
            case OpeningVerdict.Wait:
                Later(Interval, Interval, () => Open(slot));
                break;
            case OpeningVerdict.Refuse when !database.IsRefused:
                _world.Invariants.Violate(-1, "originals return", $"Acceptor {slot} is taken for an old copy.");
                break;
        }
    }

    private void Serve(int slot)
    {
        _answers[slot] = true;

        // The id is not random, so that the number of starts does not change the other random numbers of a seed.
        _current[slot] = new OpeningMark(new Guid(++_openings, 0, 0, new byte[8]), 1);
        _own[slot] = Openings.Hear(_own[slot], _current[slot]);
    }

    private void Note(string text)
    {
        if (_world.Trace.IsOn)
        {
            _world.Trace.Add(-1, text);
        }
    }
}
