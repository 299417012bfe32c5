using CasPaxos.Changes;
using CasPaxos.Logs;
using CasPaxos.Logs.Storage;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using CasPaxos.Simulation.Coordinating;

namespace CasPaxos.Simulation.Logs;

/// <summary>
/// One seed. Processes run the shipped log and collector on one log, while they pause, die and lose messages, and while
/// the log is deleted and restored. At the end, every retained entry must be readable, and a deletion must leave
/// nothing.
/// </summary>
internal sealed class LogRun
{
    private const long Second = TimeSpan.TicksPerSecond;
    private const long Calm = 10 * Second;
    private const string Name = "simulated";

    private static readonly RegisterKey Key = LogKeys.Of(Name);

    private readonly EventQueue _events = new();
    private readonly LogJudge _judge = new();
    private readonly List<Member> _members = [];
    private readonly List<Task> _started = [];
    private readonly SimulationRandom _random;
    private readonly RegisterStore _store;
    private readonly (double Writers, double Large, double Deletions, double Tidying) _mix;
    private readonly bool _reserves;
    private (KeyValuePair<RegisterKey, Snapshot>[] Registers, LogJudge.Truth Truth)? _backup;

    private LogRun(long seed)
    {
        (_random, _reserves) = (new SimulationRandom(seed), seed % 4 == 2);
        _store = new RegisterStore(_events, _random) { Faults = _random.Pick([0, 0.01, 0.05]) };
        _store.Changed += (key, state) => (key == Key ? _judge : null)?.TakeRoot(state);
        _mix = (_random.Pick([0, 0, 0.02, 1]), _random.Pick([0, 0.1, 0.8]), _random.Pick([0, 0, 0.3]),
            _random.Pick([0.2, 2, 20]));
        if (_reserves)
        {
            // Only an exclusive writer of large batches has reservations.
            _mix = _mix with { Writers = _random.Pick([0.02, 1]), Large = _random.Pick([0.1, 0.4, 0.8]) };
        }
    }

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, long Appends, long Reads) Run(long seed)
    {
        var (run, context) = (new LogRun(seed), SynchronizationContext.Current);
        SynchronizationContext.SetSynchronizationContext(null);
        run.Run();
        SynchronizationContext.SetSynchronizationContext(context);
        var failure = run._started.Find(static work => work.IsFaulted)?.Exception?.InnerException;
        return (
            run._judge.Violation ?? (failure is LogException ? failure.Message : failure?.ToString()),
            run._judge.Appends,
            run._judge.Reads);
    }

    private void Run()
    {
        for (var i = _random.Between(2, 3); i > 0; i--)
        {
            _members.Add(StartMember());
        }

        Inject();
        RunUntil(() => _events.Now > 2 * Calm);
        var last = NewMember();
        var end = last.Threads.Start(() => FinishAsync(last));
        _started.Add(end);
        RunUntil(() => end.IsCompleted || _events.Now > 100 * Calm);
        _judge.Require(end.IsCompleted, "the log does not answer after the faults have ended");
    }

    private void RunUntil(Func<bool> isOver)
    {
        _events.After(2 * Calm + 1, static () => { });
        while (!isOver() && _judge.Violation is null && _events.RunNext())
        {
        }
    }

    private Member NewMember()
    {
        var threads = new SimulatedProcess(_events, rate: 1);
        var client = new StoreClient(_store, new WallClock(threads, _random.NextInt64(Second)));
        var options = new LogOptions
        {
            Timeout = TimeSpan.FromSeconds(0.6),
            TailBytes = _random.Pick([1, 100, 150]),
            InlineBytesMax = _random.Pick([100, 190]),
            ReservesUploads = _reserves,
        };
        var context = new LogContext(client, new PartStore(client, client), options, threads, _random.NextGuid)
        {
            Kept = [],
        };
        var log = new LogClient(context, coordinator: null).GetLog(Name);
        return new(threads, client, log, new(log, _judge, _random, seconds => PauseAsync(client, seconds))
        {
            LargeBatches = _mix.Large,
            SmallEntryBytes = _reserves ? 40 : 8,
        });
    }

    private Member StartMember()
    {
        var member = NewMember();
        var (log, work) = (member.Log, member.Workload);
        Repeat(member, 0.1, () => _random.Chance(_mix.Writers) ? work.WriteAsync() : work.AppendAsync());
        Repeat(member, 2, work.ReadAsync);
        Repeat(member, _mix.Tidying, work.TidyAsync);
        Repeat(member, 2, () => log.Register.Context.Parts.CollectAsync(Key, default));
        Repeat(member, 4, () => _random.Chance(_mix.Deletions) ? log.DeleteAsync() : Task.CompletedTask);
        return member;
    }

    private void Repeat(Member member, double pauseMax, Func<Task> step) =>
        _started.Add(member.Threads.Start(() => RepeatAsync(member, pauseMax, step)));

    private async Task RepeatAsync(Member member, double pauseMax, Func<Task> step)
    {
        await PauseAsync(member.Client, pauseMax);
        for (; _events.Now < Calm; await PauseAsync(member.Client, pauseMax))
        {
            try
            {
                await step();
            }
            catch (Exception failure) when (failure is TimeoutException or (LogException and not LogDamagedException))
            {
                // The judge has seen what matters of it.
            }
        }
    }

    private Task PauseAsync(StoreClient client, double secondsMax) =>
        Task.Delay(TimeSpan.FromMilliseconds(1 + _random.NextInt64((long)(secondsMax * 1000))), client.Time);

    private void Inject()
    {
        if (_events.Now >= Calm)
        {
            _store.Faults = 0;
            return;
        }

        var place = _random.Next(_members.Count);
        var (member, client) = (_members[place], _members[place].Client);
        Action fault = _random.Next(40) switch
        {
            < 5 => () => member.Threads.Pause(_random.NextInt64(3 * Second), stopsClock: false),
            < 7 => () => Restart(place),
            < 11 => () => ForAWhile(isOn => client.IsDeaf = isOn),
            < 15 => () => ForAWhile(isOn => client.ChangesAreLate = isOn),
            < 17 => () => ForAWhile(isOn => client.IsCutOff = isOn),
            < 22 => CancelUploads,
            22 or 23 when _judge.Now.Root is not null => () => _backup = ([.. _store.Registers], _judge.Now),
            24 when _backup is not null => Restore,
            _ => static () => { },
        };
        fault();
        _events.After(_random.NextInt64(Second / 3), Inject);
    }

    private void ForAWhile(Action<bool> set)
    {
        set(true);
        _events.After(_random.NextInt64(2 * Second), () => set(false));
    }

    private void Restart(int place)
    {
        _members[place].Threads.IsDead = true;
        _members[place] = StartMember();
    }

    /// <summary>
    /// Does what the collector does with uploads that seem abandoned, and lets it delete their chunks.
    /// </summary>
    private void CancelUploads()
    {
        if (_store.Registers.TryGetValue(Key, out var state) && Root.Decode(state.Payload) is { Pending: [_, ..] } root)
        {
            _store.Execute(Key, new Change.Put((root with { Pending = [] }).Encode()));
            var collector = NewMember();
            _ = collector.Threads.Start(() => collector.Log.Register.Context.Parts.CollectAsync(Key, default));
        }
    }

    private void Restore()
    {
        _store.Restore(_backup!.Value.Registers, keepsIds: _random.Chance(0.5));
        _judge.Now = _backup.Value.Truth;
        for (var place = 0; place < _members.Count; place++)
        {
            Restart(place);
        }
    }

    private async Task FinishAsync(Member member)
    {
        var (log, parts) = (member.Log, member.Log.Register.Context.Parts);
        await parts.CollectAsync(Key, default);
        await (await log.TakeOverAsync()).ReleaseAsync();
        for (var i = 0; i < 8; i++)
        {
            await member.Workload.AppendAsync();
        }

        var state = (await log.GetStateAsync())!;
        await member.Workload.ReadAsync(state, state.First);
        await log.DeleteAsync();
        await Task.Delay(TimeSpan.FromSeconds(1), member.Client.Time); // For its own late copies.
        await parts.CollectAsync(Key, default);
        _judge.Require(_store.Registers.Count == 0, "parts of a deleted log stay forever");
    }

    private sealed record Member(SimulatedProcess Threads, StoreClient Client, Log Log, LogWorkload Workload);
}
