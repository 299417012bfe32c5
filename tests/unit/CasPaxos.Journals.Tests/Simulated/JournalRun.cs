using CasPaxos.Logs;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Journals.Tests.Simulated;

/// <summary>
/// One seed. Up to three processes each run an activation of one journaled grain, a replica of one state machine, and
/// the collector. They pause, die and lose messages, while an operator imports backups over both logs.
/// </summary>
internal sealed class JournalRun
{
    /// <summary>From this seed on, the grain's journal is trimmed, and some clocks are ahead.</summary>
    public const long FirstTrimmingSeed = 1_000_000;

    private const long Second = TimeSpan.TicksPerSecond;
    private const long Calm = 10 * Second;

    private static readonly RegisterKey GrainKey = LogKeys.Of(Activation.LogName);
    private static readonly RegisterKey MachineKey = LogKeys.Of(MachineWorkload.LogName);

    private readonly EventQueue _events = new();
    private readonly List<Process> _silos = [];
    private readonly List<(Process Process, Task Work)> _started = [];
    private readonly List<GrainWorkload> _grains = [];
    private readonly SimulationRandom _random;
    private readonly RegisterStore _store;
    private readonly HistoryJudge _grain;
    private readonly HistoryJudge _machine;
    private readonly TrimJudge _trims;
    private readonly (double Pause, double Clears) _mix;
    private string? _violation;

    private JournalRun(long seed)
    {
        _random = new SimulationRandom(seed);
        _store = new RegisterStore(_events, _random) { Faults = _random.Pick([0, 0.01, 0.05]) };
        (_grain, _machine) = (new(Activation.Read, Fail), new(MachineWorkload.Read, Fail));
        _trims = new(_events, _grain, seed < FirstTrimmingSeed ? default : PickRetention(), Fail);
        _store.Changed += (key, state) =>
        {
            (key == GrainKey ? _grain : key == MachineKey ? _machine : null)?.TakeRoot(state);
            (key == GrainKey && state.Exists ? _trims : null)?.TakeRoot(state);
        };
        _mix = (_random.Pick([0.1, 0.5, 1]), _random.Pick([0, 0, 0.1]));
    }

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, int Confirmed, int Overwritten, int Trims, long Steps) Run(long seed)
    {
        var (run, context) = (new JournalRun(seed), SynchronizationContext.Current);
        SynchronizationContext.SetSynchronizationContext(null);
        var overwritten = run.Run();
        SynchronizationContext.SetSynchronizationContext(context);
        var failure = run._started.Find(static one => one.Work.IsFaulted).Work?.Exception?.InnerException;
        return (
            run._violation ?? failure?.ToString(),
            run._grains.Sum(static grain => grain.Confirmed),
            overwritten,
            run._trims.Trims,
            run._events.Executed);
    }

    private int Run()
    {
        for (var i = _random.Between(1, 3); i > 0; i--)
        {
            _silos.Add(StartSilo());
        }

        var commandLine = new Process(_events, _store, _random);
        var undo = new Operator(commandLine, _store, _random);
        Repeat(commandLine, 1.5, undo.StepAsync);
        Inject();
        _events.After(2 * Calm, static () => { });
        RunUntil(() => _events.Now >= 2 * Calm);

        var last = new Process(_events, _store, _random);
        _started.Add((last, last.Threads.Start(async () =>
        {
            await CollectAsync(last);
            await new GrainWorkload(last, _grain, _trims, _random, Fail).CheckAsync();
            await new MachineWorkload(last, _machine, _random, Fail).ReadAsync();
        })));
        RunUntil(() => _events.Now > 100 * Calm);
        if (_started.Exists(static one => !one.Process.Threads.IsDead && !one.Work.IsCompleted))
        {
            Fail("a call has no answer after the faults have ended");
        }

        return undo.Overwritten;
    }

    private Retention PickRetention()
    {
        var (events, age) = (_random.Pick([1, 5]), TimeSpan.FromSeconds(_random.Pick([0.01, 1, 2])));
        return _random.Pick<Retention>([new(events, null), new(null, age), new(events, age)]);
    }

    private void Fail(string violation) => _violation ??= violation;

    private void RunUntil(Func<bool> isOver)
    {
        while (!isOver() && _violation is null && _events.RunNext())
        {
        }
    }

    private Process StartSilo()
    {
        var clockAhead = _trims.Keep.Trims ? _random.Pick([0, 0, 0, 20 * Second]) : 0;
        var silo = new Process(_events, _store, _random, clockAhead);
        _grains.Add(new GrainWorkload(silo, _grain, _trims, _random, Fail) { Clears = _mix.Clears });
        Repeat(silo, _mix.Pause, _grains[^1].StepAsync);
        Repeat(silo, _mix.Pause, new MachineWorkload(silo, _machine, _random, Fail).StepAsync);
        Repeat(silo, 2, () => CollectAsync(silo));
        return silo;
    }

    private static async Task CollectAsync(Process process)
    {
        try
        {
            await process.Parts.CollectAsync(GrainKey, default);
            await process.Parts.CollectAsync(MachineKey, default);
        }
        catch (TimeoutException)
        {
            // The next pass finds what this one has left.
        }
    }

    private void Repeat(Process process, double pauseMax, Func<Task> step) => _started.Add((
        process,
        process.Threads.Start(async () =>
        {
            await process.PauseAsync(pauseMax);
            for (; _events.Now < Calm; await process.PauseAsync(pauseMax))
            {
                await step();
            }
        })));

    private void Inject()
    {
        if (_events.Now >= Calm)
        {
            _store.Faults = 0;
            return;
        }

        var place = _random.Next(_silos.Count);
        var (threads, network) = (_silos[place].Threads, _silos[place].Network);
        Action fault = _random.Next(40) switch
        {
            < 4 => () => threads.Pause(_random.NextInt64(3 * Second), stopsClock: false),
            4 => () => (threads.IsDead, _silos[place]) = (true, StartSilo()),
            < 8 => () => ForAWhile(isOn => network.IsDeaf = isOn),
            < 11 => () => ForAWhile(isOn => network.ChangesAreLate = isOn),
            < 13 => () => ForAWhile(isOn => network.IsCutOff = isOn),
            _ => static () => { },
        };
        fault();
        _events.After(_random.NextInt64(Second / 2), Inject);
    }

    private void ForAWhile(Action<bool> set)
    {
        set(true);
        _events.After(_random.NextInt64(2 * Second), () => set(false));
    }
}
