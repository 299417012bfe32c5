using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Simulation;

/// <summary>
/// Changes the configuration again and again, as an operator's process does (rule 18). Another controller does the same
/// at the same time. Each may die at any step, and whoever comes next continues the change.
/// </summary>
internal sealed class Controller(World world, int index) : IReplyTarget
{
    private const int SlotsMax = 5;

    private readonly SimulationRandom _random = world.Random;
    private Configuration? _joint; // The last one of this run; null if the run has taken part in no change.

    /// <summary>
    /// One change follows the other, while some messages are late or lost. Ballots are low, so that late accepts can
    /// win.
    /// </summary>
    public static Scenario Draw(Scenario general, SimulationRandom random) => general with
    {
        Registers = random.Chance(0.5) ? general.Registers : Many(random),
        EraseEvery = random.Pick<long>([0, general.EraseEvery, 2 * Scenario.Millisecond]),
        Nodes = random.Between(2, 4),
        Clients = random.Between(2, 5),
        Operations = random.Between(60, 150),
        LatencyMax = Scenario.Millisecond / 5,
        WriteMax = random.Pick<long>([1, Scenario.Millisecond / 5]),
        ThinkMax = random.Pick<long>([1, 5, 20]) * Scenario.Millisecond,
        Counters = random.Between(0, 1),
        Settings = general.Settings with
        {
            PhaseTimeout = TimeSpan.FromMilliseconds(5),
            StragglerTimeout = TimeSpan.FromMilliseconds(1),
        },
        Faults = new FaultRates
        {
            ReconfigureEvery = random.Between(1, 20) * Scenario.Millisecond,
            RequestDrop = random.Pick<double>([0, 0, 0.05]),
            AcceptDrop = random.Pick<double>([0, 0.1, 0.2]),
            Delay = random.Pick<double>([0, 0.02, 0.05]),
            PauseEvery = random.Pick<long>([0, 0, 30]) * Scenario.Millisecond,
            ProposerCrashEvery = random.Pick<long>([0, 0, 50]) * Scenario.Millisecond,
            AcceptorCrashEvery = random.Pick<long>([0, 20, 60]) * Scenario.Millisecond,
        },
    };

    /// <summary>So many registers that some of them are new, and only at some slots, when a change begins.</summary>
    private static Usage[] Many(SimulationRandom random)
    {
        var registers = new Usage[random.Between(12, 20)];
        Array.Fill(registers, random.Pick<Usage>([Usage.Flips, Usage.Lifecycle, Usage.Mixed]));
        return registers;
    }

    /// <summary>The node that carries the messages of the controller.</summary>
    public int Node { get; private set; }

    public int Register => world.ConfigurationRegister;

    /// <summary>Begins a new run after some time. It remembers nothing.</summary>
    public void Begin()
    {
        _joint = null;
        After(2 * world.Scenario.Faults.ReconfigureEvery, Read);
    }

    public void Receive(int slot, long attempt, AcceptorReply reply)
    {
        // Nobody waits for the answer to an announcement.
    }

    public override string ToString() => $"controller {index}";

    private void After(long most, Action next) => world.Events.After(_random.NextDelay(1, most), () =>
    {
        if (!world.Settling)
        {
            next();
        }
    });

    /// <summary>Goes on with what the configuration register holds, whatever happened before.</summary>
    private void Read()
    {
        Node = _random.Between(0, world.Nodes.Length - 1);
        var known = world.Nodes[Node].Configuration;
        Execute(new Change.Read(), current =>
        {
            var record = current.Exists ? ConfigurationCodec.Decode(current.Payload.Span) : new(known);
            if (record.Configuration.Epoch < known.Epoch || (!current.Exists && known.Epoch > 1))
            {
                world.Invariants.Violate(Register, "configurations never go back", $"{this} knew epoch {known.Epoch}.");
            }

            Proceed(record, current.ETag);
        });
    }

    private void Proceed(ConfigurationRecord record, ETag read)
    {
        var configuration = record.Configuration;
        Announce(configuration, _joint ?? configuration);
        if (_random.Chance(0.05))
        {
            Begin(); // It dies.
        }
        else if (record.Change is null && _joint is not null)
        {
            world.Statistics.Add(Count.Reconfigurations);
            Begin();
        }
        else if (record.Change is null)
        {
            var next = DrawChange(configuration);
            if (world.Supply.TryPlan(next.Configuration))
            {
                Write(new Change.CompareAndSwap(read, ConfigurationCodec.Encode(next)));
            }
            else
            {
                Begin();
            }
        }
        else if (_random.Chance(0.02))
        {
            Write(new Change.CompareAndSwap(read, ConfigurationCodec.Encode(record.Abort())));
        }
        else
        {
            _joint = configuration;
            Take(new ChangeStep(record, read, counterMax: long.MaxValue));
        }
    }

    /// <summary>Gives a configuration to all slots of another one, and so to those that leave.</summary>
    private void Announce(Configuration configuration, Configuration to)
    {
        world.Nodes[Node].Use(configuration);
        foreach (var slot in to.All)
        {
            var request = new AcceptorRequest.Read(configuration.Epoch);
            world.Network.Introduce(this, new Effect.Send(slot, Attempt: 0, request, to), configuration);
        }
    }

    private void Take(ChangeStep step)
    {
        if (!step.IsListed)
        {
            List(step);
        }
        else if (step.Left.Count == 0)
        {
            var change = (Change.CompareAndSwap)step.ToChange();
            world.Invariants.Epochs!.Stepped(
                step.Configuration, ConfigurationCodec.Decode(change.Payload.Span).Configuration);
            Write(change);
        }
        else
        {
            var key = step.Left.First();
            var rewriter = new Rewriter(
                key,
                new ProposerId(_random.NextGuid()),
                _random.NextInt64(20),
                step.Configuration,
                world.Scenario.Settings)
            {
                MustHold = step.MustHoldFor(key),
            };
            new TaskRun(world, $"{this}", Node, Array.IndexOf(world.Keys, key), rewriter, end =>
            {
                if (end is Effect.Rewrite { Result: RewriteResult.Rewritten })
                {
                    step.Rewritten(key);
                    Take(step);
                }
                else
                {
                    var isDamaged = end is Effect.Rewrite { Result: RewriteResult.Damaged };
                    world.Statistics.Add(Count.RewritesStoppedByDamage, isDamaged ? 1 : 0);
                    After(Scenario.Millisecond, end is null ? Begin : Read);
                }
            }).Begin();
        }
    }

    /// <summary>Asks the slots for their next registers. After some time, it continues with the answers.</summary>
    private void List(ChangeStep step)
    {
        var limit = _random.Between(1, 3);
        foreach (var slot in step.Lists)
        {
            var store = world.FindStore(step.Configuration.Incarnations[slot]);
            if (store is { IsUp: true } && _random.Chance(0.8))
            {
                world.Events.After(_random.NextDelay(1, 2 * world.Scenario.LatencyMax), () =>
                {
                    if (store.List(step.Configuration.Epoch, step.After, limit) is var (keys, isLast, floors))
                    {
                        step.Add(slot, keys, isLast, floors);
                    }
                });
            }
        }

        world.Events.After(3 * world.Scenario.LatencyMax, () =>
        {
            if (step.IsListed)
            {
                Take(step);
            }
            else
            {
                Read();
            }
        });
    }

    /// <summary>
    /// Draws a change of a stable configuration: a slot has moved, joins, leaves, or both joins and leaves, and the
    /// quorums may get other sizes. Or an import raises the version floor. A slot that has lost its data leaves first.
    /// </summary>
    private ConfigurationRecord DrawChange(Configuration before)
    {
        var slots = new List<int>();
        int? lost = null;
        foreach (var slot in before.All)
        {
            slots.Add(slot);
            lost = world.FindStore(before.Incarnations[slot]) is null ? slot : lost;
        }

        var some = _random.Pick<int>([.. slots]);
        if (lost is null && _random.Chance(0.1))
        {
            return new ConfigurationRecord(some % 2 == 0
                ? before.Readdress(some, $"address {before.Epoch}")
                : before.RaiseVersionFloor(before.Floors.Version + (10 * before.Epoch)));
        }

        if (lost is null && world.Weighs && _random.Chance(0.5))
        {
            return new(WeightDrawing.Reweigh(before, _random), new ChangeProgress(_random.NextGuid(), $"{this}"));
        }

        var removed = lost ?? (slots.Count == SlotsMax || _random.Chance(0.6) ? some : null);
        var adds = slots.Count == 1 || (slots.Count < SlotsMax && _random.Chance(0.6));
        var after = slots.Count + (adds ? 1 : 0) - (removed is null ? 0 : 1);
        after = world.Weighs
            ? before.BeginChange(adds ? new Member(Guid.AllBitsSet) : null, removed).Halves[1].Votes
            : after;
        var (prepare, accept) = ScenarioDrawing.Quorums(_random, after);
        return new ConfigurationRecord(before).Begin(
            new ChangeProgress(_random.NextGuid(), $"{this}"),
            adds ? world.Supply.Provide() : null,
            removed,
            prepare,
            accept);
    }

    private void Write(Change change) =>
        Execute(change, current => Proceed(ConfigurationCodec.Decode(current.Payload.Span), current.ETag));

    /// <summary>Changes or reads the configuration register, and continues with its state.</summary>
    private void Execute(Change change, Action<Snapshot> next)
    {
        if (!world.Nodes[Node].IsUp)
        {
            After(Scenario.Millisecond, Read);
            return;
        }

        var call = new Call(new OperationId(_random.NextGuid()), change, Register, outcome =>
        {
            switch (outcome)
            {
                case Outcome.Applied applied:
                    next(applied.Current);
                    break;
                case Outcome.Refused refused:
                    next(refused.Current);
                    break;
                default:
                    After(Scenario.Millisecond, Read); // Perhaps it was written. The register will show it.
                    break;
            }
        });
        var tried = world.Nodes[Node].Submit(call, new Operation(call.Id, change));
        world.Events.After(world.Scenario.ClientTimeout, tried.Abandon);
    }

    private sealed class Call(OperationId id, Change change, int register, Action<Outcome?> ended) : ICaller
    {
        public OperationId Id => id;

        public Change Change => change;

        public int Register => register;

        public void Ended(Try call, Outcome? outcome) => ended(outcome);

        public override string ToString() => "a controller";
    }
}
