using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Healing;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;

namespace CasPaxos.Simulation.Healing;

/// <summary>
/// Runs the planner, the steps of a change and the rewriter on nodes that die, return, lose disks and are suspected
/// wrongly. The configuration register is atomic here; the main simulator has the races of changes with proposers.
/// </summary>
internal sealed class HealingRun
{
    /// <summary>The size of each member's file.</summary>
    public const long Bytes = 10;

    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CalmAt = TimeSpan.FromMinutes(40);
    private static readonly TimeSpan RestAt = CalmAt + TimeSpan.FromMinutes(25);
    private static readonly TimeSpan End = RestAt + TimeSpan.FromMinutes(5);
    private static readonly RegisterKey[] Keys = [new("a"), new("b")];

    private readonly SimulationRandom _random;
    private readonly HealingJudge _judge = new();
    private readonly List<SimulatedNode> _nodes;
    private readonly List<Configuration> _configurations = [];
    private HealingPlanner _planner = new(HealingJudge.ReplaceAfter);
    private ConfigurationRecord _record;
    private TimeSpan _now;
    private TimeSpan _pausedUntil;
    private TimeSpan _troubleAt;
    private int _replaced;
    private int _setAside;

    private HealingRun(long seed)
    {
        _random = new SimulationRandom(seed);
        var (members, zones) = (_random.Pick<int>([3, 3, 5]), _random.Between(2, 5));
        _nodes =
        [
            .. Enumerable.Range(0, members + _random.Between(0, 3)).Select(number =>
                new SimulatedNode($"node {number}", $"zone {_random.Between(1, zones)}")
                {
                    Machine = $"machine {(number >= members && _random.Chance(0.2) ? 0 : number)}",
                    CanBeSpare = _random.Chance(0.8),
                    FreeBytes = number >= members && _random.Chance(0.1) ? Bytes / 2 : 10 * Bytes,
                    Store = number < members ? NewMember() : null,
                }),
        ];
        var first = _nodes.Take(members).Select(static node => new Member(node.Store!.Incarnation, node.Address));
        _record = new(new Configuration(_random.NextGuid(), 1, first, (members / 2) + 1, (members / 2) + 1));
    }

    private Configuration Configuration => _record.Configuration;

    private bool HasQuorum => Configuration.IsReadQuorum(
        Slots.Where(slot => Find(slot) is not null).Aggregate(default(SlotSet), static (all, slot) => all.With(slot)));

    private int[] Slots => [.. Configuration.All];

    public static (string? Violation, int Replaced, int SetAside) Run(long seed)
    {
        var run = new HealingRun(seed);
        for (; run._now < End && run._judge.Violation is null; run._now += Tick)
        {
            run.Step();
        }

        if (run.HasQuorum)
        {
            run._judge.JudgeRest(run.Look());
        }

        return (run._judge.Violation, run._replaced, run._setAside);
    }

    private SimulatedStore NewMember()
    {
        var (store, ballot) = (new SimulatedStore(_random.NextGuid()), new Ballot(1, default));
        foreach (var key in Keys)
        {
            var value = RecordCodec.Encode(RegisterRecord.Absent(1)).Bytes.ToArray();
            new ValueChecksum(key).Write(value, ballot);
            store.Ask(key, new AcceptorRequest.Accept(1, ballot, value, Ballot.Zero));
        }

        return store;
    }

    /// <summary>Returns the node of a member; null if it is down or has lost that store.</summary>
    private SimulatedNode? Find(int slot) => _nodes.Find(
        node => node.DownUntil <= _now && node.Store?.Incarnation == Configuration.Incarnations[slot]);

    private TimeSpan Soon(int secondsMax) => _now + TimeSpan.FromSeconds(_random.Between(5, secondsMax));

    private void Step()
    {
        if (_now < CalmAt && _random.Chance(0.04))
        {
            Break(_nodes[_random.Next(_nodes.Count)]);
        }

        _configurations.Add(Configuration);
        foreach (var slot in Slots)
        {
            Find(slot)?.Store!.Adopted = Configuration;
        }

        if (_now >= _pausedUntil)
        {
            var view = Look();
            var step = _planner.Plan(view, _now);
            _judge.Judge(view, step, _now);
            Take(step);
        }

        if (HasQuorum && _record.Change is not null && _random.Chance(0.3))
        {
            Work();
        }

        var areAllWell = !Configuration.IsJoint && Array.TrueForAll(Slots, slot => Find(slot) is not null);
        _troubleAt = areAllWell ? _troubleAt : _now;
        _nodes.ForEach(node => Tidy(node, areAllWell));
    }

    private void Break(SimulatedNode node)
    {
        var isSafe = !Configuration.IsJoint
            && Slots.Count(slot => Find(slot) is not null) - 1 >= Configuration.ReadQuorum;
        switch (_random.Next(9))
        {
            case 0 or 1 when node.DownUntil <= _now:
                node.DownUntil = Soon(300);
                break;
            case 2 when isSafe:
                node.DownUntil = TimeSpan.MaxValue;
                break;
            case 3 when isSafe || Configuration.Members.Any(one => one.Since == Configuration.Epoch
                && one.Incarnation == node.Store?.Incarnation):
                node.Store = null;
                break;
            case 4:
                node.SuspectedUntil = Soon(300);
                break;
            case 5:
                var back = Soon(300);
                _nodes.FindAll(one => one.DownUntil <= _now)
                    .ForEach(one => one.DownUntil = back + TimeSpan.FromSeconds(_random.Between(0, 60)));
                break;
            case 6:
                _pausedUntil = Soon(300);
                break;
            case 7:
                _planner = new(HealingJudge.ReplaceAfter);
                break;
            case 8 when isSafe && node.Store is null && node.DownUntil <= _now:
                var place = Array.FindIndex(Slots, slot => Configuration.Members[slot].Address == node.Address);
                Begin("an operator", Slots[Math.Max(0, place)], node);
                break;
        }
    }

    private HealingView Look() => new(
        _record,
        [
            .. Slots.Select(slot => Find(slot) is { } node && node.SuspectedUntil <= _now
                ? new MemberReport(slot, IsNode: true, Serves: true)
                {
                    IsWell = true, Zone = node.Zone, Machine = node.Machine, Bytes = Bytes,
                }
                : new MemberReport(slot, IsNode: true, Serves: false)),
        ],
        [
            .. _nodes.Where(node => node.DownUntil <= _now && node.Store is null)
                .Select(static node => new EmptyNode(node.Address, node.Zone, node.FreeBytes, node.CanBeSpare)
                {
                    Machine = node.Machine,
                }),
        ]);

    private void Take(HealingStep? step)
    {
        _judge.Require(step is null or HealingStep.Warn || _now < RestAt, "the planner does not come to rest");
        if (step is HealingStep.Replace replace && _judge.Violation is null)
        {
            Begin(HealingPlanner.Name, replace.Slot, _nodes.Find(node => node.Address == replace.Address)!);
        }
        else if (step is HealingStep.TakeBack)
        {
            _record = _record.Abort();
        }
    }

    private void Begin(string by, int removed, SimulatedNode node)
    {
        node.Store = new SimulatedStore(_random.NextGuid());
        _record = _record.Begin(new(_random.NextGuid(), by), new Member(node.Store.Incarnation, node.Address), removed);
    }

    /// <summary>Tries one step of the change under way.</summary>
    private void Work()
    {
        var step = new ChangeStep(_record, read: default, counterMax: long.MaxValue);
        foreach (var slot in step.Lists)
        {
            if (Find(slot) is { } node)
            {
                step.Add(slot, node.Store!.Keys, isLast: true, floors: default);
            }
        }

        Array.ForEach([.. step.Left.Where(key => Rewrite(key, step))], step.Rewritten);
        if (!step.IsListed || step.Left.Count > 0)
        {
            return;
        }

        var (before, joint) = (_record.Change!, Configuration);
        _record = ConfigurationCodec.Decode(((Change.CompareAndSwap)step.ToChange()).Payload.Span);
        if (_record.Change is null && before.By == HealingPlanner.Name)
        {
            _replaced++;
            var joined = joint.Members.First(member => member.Since == joint.Epoch).Incarnation;
            _judge.Require(
                _nodes.Exists(node => node.Store?.Incarnation == joined && Array.TrueForAll(Keys, node.Store.Holds)),
                "a change ends although its new member lacks a register");
        }
    }

    private bool Rewrite(RegisterKey key, ChangeStep step)
    {
        var rewriter = new Rewriter(key, new(_random.NextGuid()), _now.Ticks, Configuration, ProposerSettings.Default)
        {
            MustHold = step.MustHold,
        };
        var (effects, timer) = (new Queue<Effect>(rewriter.Begin()), 0L);
        while (true)
        {
            IReadOnlyList<Effect> next = [];
            switch (effects.TryDequeue(out var effect) ? effect : null)
            {
                case Effect.Rewrite end:
                    return end.Result == RewriteResult.Rewritten;
                case Effect.SetTimer set:
                    timer = set.Timer;
                    break;
                case Effect.Send send when Find(send.Slot) is { } node && !_random.Chance(0.05):
                    next = rewriter.Receive(send.Slot, send.Attempt, node.Store!.Ask(key, send.Request));
                    break;
                case null:
                    next = rewriter.TimerFired(timer);
                    break;
            }

            next.ToList().ForEach(effects.Enqueue);
        }
    }

    /// <summary>Lets a node set its former store aside, and delete it. What it has read may be out of date.</summary>
    private void Tidy(SimulatedNode node, bool areAllWell)
    {
        var read = _configurations[Math.Max(0, _configurations.Count - _random.Between(1, 6))];
        if (node.DownUntil <= _now && node.Store is { } store
            && FormerStores.MaySetAside(store.Incarnation, store.Adopted, read))
        {
            _judge.Require(Configuration.FindSlot(store.Incarnation) is null, "the store of a member is set aside");
            (node.Store, node.SetAsideAt) = (null, _now);
            node.Former.OnSetAside();
            _setAside++;
        }

        if (node.SetAsideAt is { } at && node.Former.MayDelete(areAllWell, _now))
        {
            _judge.Require(
                _now - at >= HealingJudge.KeepFor && _now - _troubleAt >= HealingJudge.KeepFor,
                "the files of a former store are deleted too early");
            node.SetAsideAt = null;
        }
    }
}
