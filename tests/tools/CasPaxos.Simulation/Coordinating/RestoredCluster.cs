using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;

namespace CasPaxos.Simulation.Coordinating;

/// <summary>A cluster of a <see cref="RestoreRun"/>: three stores, on a network that loses messages.</summary>
internal sealed class RestoredCluster
{
    private const int Slots = 3;

    private static readonly ChangeCatalog Catalog = new();

    private readonly EventQueue _events;
    private readonly SimulationRandom _random;
    private readonly Func<long> _counter;
    private readonly double _losses;
    private readonly StoreState[] _stores;
    private readonly Dictionary<RegisterKey, AcceptorRow?>[] _rows = [[], [], []];

    /// <param name="events">The true time.</param>
    /// <param name="random">The seed.</param>
    /// <param name="counter">Returns the counter at which a new proposer starts.</param>
    public RestoredCluster(EventQueue events, SimulationRandom random, Func<long> counter)
    {
        (_events, _random, _counter, _losses) = (events, random, counter, random.Pick([0, 0.05, 0.2]));
        Configuration = Configuration.Majority(random.NextGuid(), 1, [.. _rows.Select(_ => random.NextGuid())]);
        _stores = [.. Configuration.Incarnations.Select(one => new StoreState(one, Configuration))];
    }

    /// <summary>The newest configuration. A store adopts it with the first request of its epoch.</summary>
    public Configuration Configuration { get; private set; }

    /// <summary>What a backup or a salvage shows: the floor, and the versions of registers that exist.</summary>
    public long VersionMax => _rows[_random.Next(Slots)].Values.Where(static row => row is { Accepted.IsZero: false })
        .Select(static row => RecordCodec.Decode(row!.Value).View.ETag.Version)
        .Append(Configuration.Floors.Version).Max();

    public void RaiseFloor(long version) => Configuration = Configuration.RaiseVersionFloor(version);

    /// <summary>Lets a quorum list its rows in the newest epoch.</summary>
    public RegisterKey[] List()
    {
        var silent = _random.Next(Slots);
        return [.. Enumerable.Range(0, Slots).Where(slot => slot != silent).SelectMany(slot =>
        {
            _stores[slot] = _stores[slot].Adopt(Configuration);
            return _rows[slot].Where(static row => row.Value is not null).Select(static row => row.Key);
        }).Distinct()];
    }

    /// <summary>Runs a change with a proposer of its own, which dies after a while.</summary>
    public void Execute(RegisterKey key, Change change, Action<Outcome> answer)
    {
        var proposer = new Proposer(
            key, new(_random.NextGuid()), _counter(), Configuration, Catalog, ProposerSettings.Default, _random);
        var end = _events.Now + _random.NextDelay(TimeSpan.TicksPerMillisecond, TimeSpan.TicksPerSecond / 10);
        var machine = new Machine(
            key,
            (slot, attempt, reply) => _events.Now < end ? proposer.Receive(slot, attempt, reply) : [],
            timer => _events.Now < end ? proposer.TimerFired(timer) : [],
            Take);
        CarryOut(machine, proposer.Submit(ticket: 1, new Operation(new(_random.NextGuid()), change)));

        IReadOnlyList<Effect> Take(Effect effect)
        {
            if (effect is Effect.Answer done)
            {
                answer(done.Outcome);
            }

            return effect is Effect.RequestAdmission ? proposer.Admit() : [];
        }
    }

    public void Erase(RegisterKey key) => Run(
        key,
        new Eraser(key, new(_random.NextGuid()), _counter(), Configuration, ProposerSettings.Default),
        static _ => { });

    /// <summary>Raises a row to the floor, and tries again until it has succeeded.</summary>
    public void Raise(RegisterKey key) => Run(
        key,
        new Rewriter(key, new(_random.NextGuid()), _counter(), Configuration, ProposerSettings.Default)
        {
            VersionMin = Configuration.Floors.Version,
        },
        end =>
        {
            if (end is not Effect.Rewrite { Result: RewriteResult.Rewritten })
            {
                Raise(key);
            }
        });

    private void Run(RegisterKey key, RegisterTask task, Action<Effect> end) => CarryOut(
        new Machine(key, task.Receive, task.TimerFired, effect =>
        {
            end(effect);
            return [];
        }),
        task.Begin());

    private void CarryOut(Machine machine, IReadOnlyList<Effect> effects)
    {
        foreach (var effect in effects)
        {
            switch (effect)
            {
                case Effect.Send send:
                    Transmit(() => Reply(send, Decide(machine.Key, send)));
                    break;
                case Effect.SetTimer set:
                    _events.After(set.Delay.Ticks, () => CarryOut(machine, machine.TimerFired(set.Timer)));
                    break;
                default:
                    _events.After(0, () => CarryOut(machine, machine.Take(effect)));
                    break;
            }
        }

        void Reply(Effect.Send send, AcceptorReply reply) =>
            Transmit(() => CarryOut(machine, machine.Receive(send.Slot, send.Attempt, reply)));
    }

    private void Transmit(Action arrive)
    {
        if (!_random.Chance(_losses))
        {
            _events.After(_random.NextDelay(100, 3 * TimeSpan.TicksPerMillisecond), arrive);
        }
    }

    private AcceptorReply Decide(RegisterKey key, Effect.Send send)
    {
        var store = _stores[send.Slot] = _stores[send.Slot].Adopt(send.Configuration);
        var (reply, persist) = Acceptor.Decide(store.Of(_rows[send.Slot].GetValueOrDefault(key)), send.Request);
        if (persist is { } state)
        {
            _stores[send.Slot] = store with { Floors = new Floors(state.Floor, state.VersionFloor) };
            _rows[send.Slot][key] = state.Row;
        }

        return reply;
    }

    /// <summary>A proposer or a task. It takes the effects that are neither messages nor timers itself.</summary>
    private sealed record Machine(
        RegisterKey Key,
        Func<int, long, AcceptorReply, IReadOnlyList<Effect>> Receive,
        Func<long, IReadOnlyList<Effect>> TimerFired,
        Func<Effect, IReadOnlyList<Effect>> Take);
}
