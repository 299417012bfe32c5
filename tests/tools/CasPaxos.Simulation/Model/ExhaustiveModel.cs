using System.Collections.Immutable;
using CasPaxos.Acceptors;
using CasPaxos.Proposers;

namespace CasPaxos.Simulation;

/// <summary>
/// Explores every execution of a scenario up to a number of steps, with the shipped state machines, and each state
/// once. In one step, a request arrives and its reply arrives or is lost. Or a process begins, times out, lists a slot,
/// aborts, or learns a configuration. A request may stay on its way for any time, which also covers crashes.
/// </summary>
/// <remarks>
/// In every state, the history must allow what a new reader would find through any prepare quorum. The shipped classes
/// cannot be copied, so a process is rebuilt from its inputs. Each transition of a part is computed only once.
/// </remarks>
internal sealed class ExhaustiveModel
{
    private static readonly Move[] Moves = Enum.GetValues<Move>();

    private readonly ModelScenario _scenario;
    private readonly int _moreRounds;
    private readonly Numbering<ModelStore> _stores = new();
    private readonly Numbering<Node> _processes = new();
    private readonly Numbering<ModelHistory> _histories = new();
    private readonly Numbering<Effect.Send> _requests = new();
    private readonly Numbering<object> _inputs = new();
    private readonly Dictionary<(int Store, int Request), (int Store, int Reply)> _replies = [];
    private readonly Dictionary<int, (int Store, int Page)> _pages = [];
    private readonly Dictionary<int, int> _losses = [];
    private readonly Dictionary<(int History, int Process), int> _extended = [];
    private readonly HashSet<(int History, int Store)> _allowed = [];
    private readonly SeenStates _seen = new();
    private readonly SeenStates _checked = new();
    private readonly Step[] _path;
    private readonly bool[] _succeeded;
    private int _depth;
    private ModelState _latest; // The end of the path.
    private string? _violation;

    private ExhaustiveModel(ModelScenario scenario, bool isDeep)
    {
        (_scenario, _moreRounds) = (scenario, isDeep ? 1 : 0);
        _path = new Step[isDeep ? scenario.DepthMax : scenario.Depth];
        _succeeded = new bool[scenario.Processes.Length];
        Array.ForEach(Moves, move => _inputs.Of(move)); // The number of a move is its value.
    }

    /// <summary>Explores a scenario. Mutants call this method by reflection, so it uses only built-in types.</summary>
    /// <returns>
    /// The number of states; a violation with the steps to it, or null; and whether each process got to its end in some
    /// execution.
    /// </returns>
    public static (long States, string? Violation, bool IsDeepEnough) Explore(string name, bool isDeep)
    {
        var model = new ExhaustiveModel(ModelScenario.All.Single(scenario => scenario.Name == name), isDeep);
        using var watch = new AssertionWatch(
            text => model._violation ??= $"{model.Explain(model._latest)}\nIn the next step, {text}.");
        try
        {
            model.Visit(model.Begin());
        }
        catch (InvariantException)
        {
            // The watch has it.
        }

        return (model._seen.Count, model._violation, !model._succeeded.Contains(false));
    }

    private ModelState Begin()
    {
        var stores = ModelStore.After(_scenario.First, _scenario.Before, _scenario.Behind);
        var state = new ModelState
        {
            History = _histories.Of(new ModelHistory(stores[1].Sight with { Version = _scenario.Before.Length }, [])),
            Configuration = _inputs.Of(_scenario.First),
        };
        var memory = _scenario.Clock is { } clock ? new ModelMemory(clock) : null;
        Array.ConvertAll(stores, store => Number(store with { Memory = memory })).CopyTo(state.Stores);
        for (var i = 0; i < _scenario.Processes.Length; i++)
        {
            state.Processes[i] = Rebuild(i, []);
        }

        return state;
    }

    private void Visit(in ModelState state)
    {
        if (_violation is not null || !_seen.Add(state.Hash))
        {
            return;
        }

        _latest = state;
        if (_checked.Add(state.VisibleHash))
        {
            Check(state);
        }

        if (_depth == _path.Length)
        {
            return;
        }

        for (var i = 0; i < _scenario.Processes.Length; i++)
        {
            var isKilled = i == 0 && _histories[state.History].IsSealing;
            var isAlive = !isKilled && !_processes[state.Processes[i]].Process.IsOver;
            Deliver(state, i, isAlive);
            if (isAlive)
            {
                Act(state, i);
            }
        }

        if (_scenario.LosesRow)
        {
            Befall(state, static store => store with { Row = AcceptorRow.Lost });
        }
        else if (_scenario.Restarts && !_stores[state.Stores[1]].Memory!.IsRestarted)
        {
            Befall(state, static store => store with { Memory = store.Memory!.Restart() });
        }
    }

    private void Go(in ModelState next, Step step)
    {
        var before = _latest;
        _path[_depth++] = step;
        Visit(next);
        (_depth, _latest) = (_depth - 1, before);
    }

    private void Deliver(in ModelState state, int process, bool isAlive)
    {
        var node = _processes[state.Processes[process]];
        for (var i = 0; i < node.Requests.Length; i++)
        {
            if ((state.Delivered[process] & (1 << i)) != 0)
            {
                continue;
            }

            var (request, send) = (node.Requests[i], _requests[node.Requests[i]]);
            var store = state.Stores[send.Slot];
            if (!_replies.TryGetValue((store, request), out var after))
            {
                var (written, reply) = _stores[store].Handle(send);
                _replies.Add((store, request), after = (Number(written), _inputs.Of(reply)));
            }

            // A delivery that changes neither the store nor the sender is the same as none.
            var next = state;
            next.Stores[send.Slot] = after.Store;
            next.Delivered[process] |= 1 << i;
            if (isAlive && node.Process.Awaits(send))
            {
                Tell(next, new Step(process, after.Reply, i));
                next.Losses++;
            }

            if (after.Store != store && next.Losses <= _scenario.LossesMax)
            {
                Go(next, new Step(process, Input: -1, i));
            }
        }
    }

    private void Act(in ModelState state, int process)
    {
        var actor = _processes[state.Processes[process]].Process;
        foreach (var move in Moves)
        {
            if (actor.Can(move))
            {
                Tell(state, new Step(process, (int)move));
            }
        }

        var newest = (Configuration)_inputs[state.Configuration];
        if (actor.Epoch < newest.Epoch)
        {
            Tell(state, new Step(process, state.Configuration));
        }

        foreach (var slot in actor.Lists)
        {
            if (!_pages.TryGetValue(state.Stores[slot], out var after))
            {
                var store = _stores[state.Stores[slot]];
                var page = new Listed(slot, store.Row is not null, store.Listed);
                page = _scenario.Copies ? page with { Row = store.Row } : page;
                after = (Number(store with { State = store.State.Adopt(newest) }), _inputs.Of(page));
                _pages.Add(state.Stores[slot], after);
            }

            var next = state;
            next.Stores[slot] = after.Store;
            Tell(next, new Step(process, after.Page));
        }
    }

    private int Number(ModelStore store) => _stores.Of(store, store.Essence);

    /// <summary>Applies the fault of the scenario to slot 1.</summary>
    private void Befall(ModelState state, Func<ModelStore, ModelStore> fault)
    {
        if (!_losses.TryGetValue(state.Stores[1], out var lost))
        {
            _losses.Add(state.Stores[1], lost = Number(fault(_stores[state.Stores[1]])));
        }

        state.Stores[1] = lost;
        Go(state, new Step(Process: -1, Input: -1));
    }

    private void Tell(ModelState state, Step step)
    {
        var before = _processes[state.Processes[step.Process]];
        if (!before.Next.TryGetValue(step, out var number))
        {
            var input = _inputs[step.Input];
            input = input is AcceptorReply reply ? new Replied(step.Request, reply) : input;
            before.Next.Add(step, number = Rebuild(step.Process, before.Inputs.Add(input)));
        }

        var after = _processes[number];
        if (after.Process.Observed.Count > before.Process.Observed.Count)
        {
            var key = (state.History, number);
            if (!_extended.TryGetValue(key, out state.History))
            {
                var events = after.Process.Observed.Skip(before.Process.Observed.Count);
                _extended.Add(key, state.History = _histories.Of(_histories[key.History].With(events)));
            }
        }

        if (number != state.Processes[step.Process])
        {
            state.Processes[step.Process] = number;
            state.Configuration = after.Decided ?? state.Configuration;
            Go(state, step);
        }
    }

    private int Rebuild(int index, ImmutableArray<object> inputs)
    {
        var process = _scenario.Processes[index](_scenario, _moreRounds);
        foreach (var input in inputs)
        {
            process.Take(input);
        }

        _succeeded[index] |= process.HasSucceeded;
        return _processes.Of(new Node(this, process, inputs), process.Essence);
    }

    private void Check(in ModelState state)
    {
        var configuration = (Configuration)_inputs[state.Configuration];
        foreach (var slot in configuration.All)
        {
            // A read can find the value of this slot if the slots without a higher ballot are a prepare quorum.
            var (store, quorum) = (_stores[state.Stores[slot]], default(SlotSet));
            foreach (var other in configuration.All)
            {
                var theirs = _stores[state.Stores[other]];
                var counts = theirs.Row != AcceptorRow.Lost && theirs.Accepted <= store.Accepted;
                quorum = counts ? quorum.With(other) : quorum;
            }

            if (quorum.Contains(slot)
                && configuration.IsPrepareQuorum(quorum)
                && _allowed.Add((state.History, state.Stores[slot]))
                && !_histories[state.History].Allows(store.Sight))
            {
                _violation = $"{Explain(state)}\nThen a read can find {store.Sight}. No order explains all of this.";
            }
        }
    }

    private string Explain(ModelState state)
    {
        var answers = _histories[state.History].Events.Where(one => one.Answer is not null)
            .Select(one => $"Operation {one.Operation} was answered: {one.Answer}.");
        return string.Join('\n', _path.Take(_depth).Select(InWords).Concat(answers));

        string InWords(Step step)
        {
            var input = step.Input < 0 ? null : _inputs[step.Input];
            if (step.Request < 0)
            {
                var what = input is Configuration learnt ? $"learns epoch {learnt.Epoch}" : input;
                var fault = _scenario.LosesRow ? "loses its row" : "restarts";
                return input is null ? $"  slot 1 {fault}" : $"  process {step.Process}: {what}";
            }

            var send = _processes[state.Processes[step.Process]].Process.Sent[step.Request];
            return $"  process {step.Process} to slot {send.Slot}: {Describe.Request(send.Request)}; "
                + (input is AcceptorReply reply ? Describe.Reply(reply) : "the reply is lost");
        }
    }

    /// <summary>A process, the input that it gets, and its request that arrives. Each is -1 for none.</summary>
    private readonly record struct Step(int Process, int Input, int Request = -1);

    /// <summary>One state of one process, with the inputs that lead to it, and the states that follow it.</summary>
    private sealed class Node(ExhaustiveModel model, ModelProcess process, ImmutableArray<object> inputs)
    {
        public ModelProcess Process => process;

        public ImmutableArray<object> Inputs => inputs;

        public int[] Requests => field ??= [.. process.Sent.Select(send => model._requests.Of(send))];

        public int? Decided => field ??= process.Decided is { } decided ? model._inputs.Of(decided) : null;

        public Dictionary<Step, int> Next { get; } = [];
    }
}
