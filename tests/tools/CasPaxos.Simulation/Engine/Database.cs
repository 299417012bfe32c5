using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Simulation;

/// <summary>The requests that one activation sends to its database together.</summary>
internal sealed class Batch(AcceptorHost host, List<Envelope> requests)
{
    public AcceptorHost Host => host;

    public List<Envelope> Requests => requests;

    public AcceptorReply[] Replies { get; } = new AcceptorReply[requests.Count];
}

/// <summary>A copy of the durable state of a database.</summary>
internal sealed record Backup(StoreState Store, AcceptorRow?[] Rows, long Ceiling);

/// <summary>
/// A database that can hold one slot. A batch is decided when it runs, and durable when it commits. A crash before the
/// commit loses it. The next batch waits until the commit, so decision and effect are one step (rule 2).
/// </summary>
internal sealed class Database
{
    private readonly World _world;
    private readonly AcceptorRow?[] _durable;
    private readonly AcceptorRow?[] _running;
    private readonly Queue<Batch> _waiting = new();
    private readonly Dictionary<int, AcceptorRow> _lost = []; // What lost rows held. Only the invariants see it.
    private StoreState _store; // Durable, like the rows.
    private StoreState _next; // After the batch that runs.
    private Batch? _batch;
    private int _life;
    private int _requestsCut; // One bit for each node whose requests do not arrive.
    private int _repliesCut;

    public Database(World world, int index, StoreState store)
    {
        _world = world;
        Index = index;
        _store = _next = store;
        _durable = new AcceptorRow?[world.Keys.Length];
        _running = new AcceptorRow?[_durable.Length];
        Memory = SlotMemory.Of(world, index);
        Hosts = [new AcceptorHost(world, this, 0), new AcceptorHost(world, this, 1)];
    }

    /// <summary>The number of the database. At the beginning, it is the slot that the database holds.</summary>
    public int Index { get; }

    public Guid Incarnation => _store.Incarnation;

    /// <summary>The configuration that the database has adopted; null for none.</summary>
    public Configuration? Configuration => _store.Configuration;

    public bool IsUp { get; private set; } = true;

    /// <summary>The activation, and the duplicate that exists for some of the time.</summary>
    public AcceptorHost[] Hosts { get; }

    public bool HasDuplicate { get; set; }

    /// <summary>Its promises in memory; null if it writes each promise into a row.</summary>
    public SlotMemory? Memory { get; private set; }

    public bool HasLostRows => _lost.Count > 0;

    /// <summary>The durable state of a register.</summary>
    public AcceptorState Stored(int register) => _store.Of(_durable[register]);

    public void Submit(Batch batch)
    {
        _waiting.Enqueue(batch);
        RunNext();
    }

    /// <summary>Rises with every crash. A write that began before a crash is lost.</summary>
    public int Life => _life;

    /// <summary>Empties the database, and gives it a name that it never had: it is another store now.</summary>
    public void Initialize(Guid incarnation)
    {
        Crash();
        Array.Clear(_durable);
        _lost.Clear();
        Memory = SlotMemory.Of(_world, Index);
        _store = new StoreState(incarnation);
        IsUp = true;
    }

    /// <summary>
    /// Lists rows in the order of their keys, in one step with the check of the epoch. Null if the epoch differs.
    /// </summary>
    public (List<RegisterKey> Keys, bool IsLast, Floors Floors)? List(long epoch, RegisterKey? after, int limit)
    {
        if (epoch != _store.Configuration?.Epoch)
        {
            return null;
        }

        var keys = _world.Keys.Where((key, register) => _durable[register] is not null && !(key <= after)).Order();
        return ([.. keys.Take(limit)], keys.Count() <= limit, Memory?.Listed(_store.Floors) ?? _store.Floors);
    }

    public void Cut(int node, bool requests, bool replies)
    {
        _requestsCut |= requests ? 1 << node : 0;
        _repliesCut |= replies ? 1 << node : 0;
    }

    public bool IsCut(int node, bool isReply) => ((isReply ? _repliesCut : _requestsCut) & (1 << node)) != 0;

    public void HealLinks() => _requestsCut = _repliesCut = 0;

    public void Crash()
    {
        IsUp = false;
        _life++;
        _batch = null;
        _waiting.Clear();
        Memory?.Crash();
        Hosts[0].Crash();
        Hosts[1].Crash();
    }

    /// <summary>True if the database was restored to an earlier state, and may not serve.</summary>
    public bool IsRefused { get; set; }

    public void Restart() => IsUp = !IsRefused;

    /// <summary>Returns a copy of the durable state.</summary>
    public Backup BackUp() => new(_store, [.. _durable], Memory?.Ceiling ?? 0);

    /// <summary>Restores a backup. All changes since are lost.</summary>
    public void PutBack(Backup backup)
    {
        _store = backup.Store;
        backup.Rows.CopyTo(_durable, 0);
        Memory = SlotMemory.Of(_world, Index, backup.Ceiling);
    }

    /// <summary>
    /// Flips a bit in the accepted value or in the accepted ballot. The promise stays intact, because no checksum
    /// covers it. Does nothing while a batch is written.
    /// </summary>
    public bool TryDamage(int register)
    {
        if (_batch is not null || _durable[register] is not { Accepted.IsZero: false } row)
        {
            return false;
        }

        var random = _world.Random;
        if (random.Chance(0.3))
        {
            // Upwards only. The promise that came with the accept prevents a lower ballot from being accepted again.
            var ballot = row.Accepted with { Counter = row.Accepted.Counter | (1L << random.Between(0, 6)) };
            _durable[register] = row with { Accepted = ballot };
            return ballot != row.Accepted;
        }

        var value = row.Value.ToArray();
        value[random.Between(0, value.Length - 1)] ^= (byte)(1 << random.Between(0, 7));
        _durable[register] = row with { Value = value };
        return true;
    }

    /// <summary>Lets a row fail the checksum of the store. Does nothing while a batch is written.</summary>
    public bool TryLose(int register)
    {
        if (_batch is not null || _durable[register] is not { } row || !_lost.TryAdd(register, row))
        {
            return false;
        }

        _durable[register] = AcceptorRow.Lost;
        return true;
    }

    /// <summary>Begins the next batch, unless one is under way.</summary>
    private void RunNext()
    {
        if (_batch is not null || !_waiting.TryDequeue(out _batch))
        {
            return;
        }

        _next = _store;
        Array.Copy(_durable, _running, _durable.Length);
        for (var i = 0; i < _batch.Requests.Count; i++)
        {
            _batch.Replies[i] = Execute(_batch.Requests[i]);
        }

        var (batch, life) = (_batch, _life);
        var (delay, failure) = DrawWrite();
        _world.Events.After(delay, () =>
        {
            if (life == _life)
            {
                Commit(batch, failure);
            }
        });
    }

    private AcceptorReply Execute(Envelope request)
    {
        if (request.Introduced is { } configuration)
        {
            _next = _next.Adopt(configuration);
        }

        var state = _next.Of(_running[request.Register]);
        var decision = Memory?.Decide(request.Register, state, request.Request)
            ?? Acceptor.Decide(state, request.Request);
        if (decision.Persist is { } persist)
        {
            _running[request.Register] = persist.Row;
            var floors = new Floors(persist.Floor, persist.VersionFloor);
            _next = floors == _next.Floors ? _next : _next with { Floors = floors };
        }

        return decision.Reply;
    }

    private (long Delay, Count? Failure) DrawWrite()
    {
        var (random, faults) = (_world.Random, _world.Scenario.Faults);
        var delay = random.NextDelay(1, _world.Scenario.WriteMax);
        if (_world.Settling)
        {
            return (delay, null);
        }

        if (random.Chance(faults.SlowWrite))
        {
            _world.Statistics.Add(Count.SlowWrites);
            delay += random.NextDelay(1, 100 * Scenario.Millisecond);
        }

        if (!random.Chance(faults.FailedWrite))
        {
            return (delay, null);
        }

        var failure = random.Chance(0.5) ? Count.FailedWrites : Count.FailedWritesThatTookEffect;
        _world.Statistics.Add(failure);
        return (delay, failure);
    }

    private void Commit(Batch batch, Count? failure)
    {
        if (failure != Count.FailedWrites)
        {
            Memory?.Commit();
            Persist(batch);
        }
        else
        {
            Memory?.RollBack();
        }

        _batch = null;
        batch.Host.Committed(batch, failure is not null);
        RunNext();
    }

    private void Persist(Batch batch)
    {
        var store = _store;
        _store = _next;
        for (var i = 0; i < _durable.Length; i++)
        {
            if (_store != store || _durable[i] != _running[i])
            {
                var before = store.Of(_durable[i] != _running[i] && _lost.Remove(i, out var lost) ? lost : _durable[i]);
                before = _durable[i] != _running[i] ? Memory?.Before(i, before) ?? before : before;
                _durable[i] = _running[i];
                _world.Invariants.Stored(Index, i, before, Stored(i));
            }
        }

        // If a batch contains several requests for one register, its row shows only the last one.
        for (var i = 0; i < batch.Requests.Count; i++)
        {
            _world.Invariants.Answered(batch.Requests[i], batch.Replies[i]);
        }
    }
}
