using CasPaxos.Acceptors;

namespace CasPaxos.Simulation;

/// <summary>
/// Restarts databases, and sometimes starts one from a backup instead. Each start is an opening. The database may serve
/// only if the marks that the other databases know allow it (<see cref="Openings"/>).
/// </summary>
/// <remarks>
/// A block snapshot is restored only when every other database has heard of a later mark, because only such a
/// restoration is surely detected. A copy of the files is restored when just one has, and that one is then down
/// (<see cref="Origins"/>). Either can go unnoticed if it loses only changes since the last mark.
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
    private readonly SimulatedFolder[] _folders;
    private int _openings;

    public Restoration(World world)
    {
        _world = world;
        var slots = world.Databases.Length;
        _own = new IReadOnlyList<OpeningMark>[slots];
        _heard = new IReadOnlyList<OpeningMark>[slots, slots];
        _current = new OpeningMark[slots];
        _answers = new bool[slots];
        _folders = [.. world.Databases.Select(static _ => new SimulatedFolder())];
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
        Later(1, 40 * Scenario.Millisecond, _world.Scenario.CopiesFiles ? CopyFiles : BackUp);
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
                _folders[slot].Advance(mark);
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
            Crash(slot, returnsAfter: 1);
            if (_world.Scenario.CopiesFiles && _world.Random.Chance(0.3))
            {
                _world.Statistics.Add(Count.AcceptorsMoved);
                Note($"acceptor {slot} moves with all its files");
                _folders[slot].Restore(_folders[slot].Note, _world.Random);
            }
        }

        Later(1, 20 * Scenario.Millisecond, Restart);
    }

    private void Crash(int slot, long returnsAfter)
    {
        _world.Statistics.Add(Count.AcceptorCrashes);
        Note($"acceptor {slot} crashes");
        _world.Databases[slot].Crash();
        _answers[slot] = false;
        Later(returnsAfter, returnsAfter + StartMax - 1, () => Open(slot));
    }

    /// <summary>Copies the files of one database, while a second one goes away and a third one stays.</summary>
    private void CopyFiles()
    {
        if (!Array.TrueForAll(_world.Databases, static database => database.IsUp))
        {
            Later(Interval, Interval, CopyFiles);
            return;
        }

        var slot = _world.Random.Between(0, _own.Length - 1);
        var (away, witness) = ((slot + 1) % _own.Length, (slot + 2) % _own.Length);
        var (rows, marks, note) = (_world.Databases[slot].BackUp(), _own[slot], _folders[slot].Note);
        var outage = _world.Random.Between(10, 60) * Scenario.Millisecond;
        Note($"the files of acceptor {slot} are copied");
        Crash(away, returnsAfter: outage);
        Later(outage - 1, outage - 1, () =>
        {
            if (Openings.FindForgotten(marks, _heard[witness, slot]) is null)
            {
                Later(Interval, Interval, CopyFiles);
                return;
            }

            Crash(witness, returnsAfter: outage);
            _folders[slot].Restore(note, _world.Random);
            Replace(slot, rows, marks);
        });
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

        Replace(slot, rows, marks);
    }

    private void Replace(int slot, Backup rows, IReadOnlyList<OpeningMark> marks)
    {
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
            case OpeningVerdict.Serve when IsUnconfirmedCopy(slot):
                _world.Statistics.Add(Count.CopiesHeldBack);
                Later(Interval, Interval, () => Open(slot));
                break;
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

    private bool IsUnconfirmedCopy(int slot)
    {
        var members = _world.Configuration;
        return _world.Scenario.CopiesFiles
            && Origins.IsCopy(_own[slot], _folders[slot].Notes, hadNote: true)
            && Origins.FindUnheard(
                members, members.Incarnations[slot], members.Incarnations.Where((_, other) => _answers[other]))
                .Count > 0;
    }

    private void Serve(int slot)
    {
        _answers[slot] = true;

        // The id is not random, so that the number of starts does not change the other random numbers of a seed.
        _current[slot] = new OpeningMark(new Guid(++_openings, 0, 0, new byte[8]), 1);
        _own[slot] = Openings.Hear(_own[slot], _current[slot]);
        _folders[slot].Advance(_current[slot]);
    }

    private void Note(string text)
    {
        if (_world.Trace.IsOn)
        {
            _world.Trace.Add(-1, text);
        }
    }
}
