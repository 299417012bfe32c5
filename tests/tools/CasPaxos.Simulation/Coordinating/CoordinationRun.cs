using CasPaxos.Changes;
using CasPaxos.Coordination;
using CasPaxos.Coordination.Watches;
using CasPaxos.Records;

namespace CasPaxos.Simulation.Coordinating;

/// <summary>
/// One seed. Processes with drifting clocks run the shipped coordinator: odd seeds its locks, even seeds its watches.
/// Every tenth seed runs leases instead of locks. After a time with faults, every live process must get its lock, and
/// every watch must have the last state.
/// </summary>
internal sealed class CoordinationRun
{
    private const long Second = TimeSpan.TicksPerSecond;
    private const long Calm = 6 * Second;
    private const string Contended = "contended";
    private const string Kept = "kept";

    private static readonly RegisterKey Guarded = new("guarded");
    private static readonly RegisterKey[] Watched = [.. "abcdef".Select(name => new RegisterKey($"watched/{name}"))];

    private readonly EventQueue _events = new();
    private readonly CoordinationJudge _judge = new();
    private readonly SimulationRandom _random;
    private readonly SimulatedService _service;
    private readonly Member[] _members;
    private readonly List<(Member Member, Task Work)> _started = [];
    private readonly List<Dictionary<RegisterKey, RegisterRecord?>> _views = [];
    private readonly bool _locks;
    private readonly bool _isRough; // Clocks stop, and operators intervene.

    private CoordinationRun(long seed)
    {
        (_random, _locks) = (new SimulationRandom(seed), seed % 2 == 1);
        _isRough = _random.Chance(0.4);
        _service = new SimulatedService(_events, _random, _judge)
        {
            Faults = _random.Pick([0, 0.01, 0.03, 0.08]),
            Bypassing = _random.Pick([0, 0, 0, 0.7]),
            PollDelay = _random.Pick([0, Second / 20]),
            HasOneInformant = !_locks && _random.Chance(0.2),
        };
        _members = [.. Enumerable.Range(0, _random.Between(2, 4)).Select(NewMember)];
    }

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, long Acquisitions, long FencedOut, long Deliveries) Run(long seed)
    {
        var (run, context) = (new CoordinationRun(seed), SynchronizationContext.Current);
        SynchronizationContext.SetSynchronizationContext(null);
        Action workload = seed % 10 == 3 ? run.RunLeases : run._locks ? run.RunLocks : run.RunWatches;
        run.Inject();
        workload();
        SynchronizationContext.SetSynchronizationContext(context);
        var (judge, failure) = (run._judge, run._started.Find(static one => one.Work.IsFaulted).Work?.Exception);
        var violation = judge.Violation ?? failure?.ToString() ?? (run._locks ? RestoreRun.FindViolation(seed) : null);
        return (violation, judge.Acquisitions, judge.FencedOut, judge.Deliveries);
    }

    private Member NewMember(int number)
    {
        var threads = new SimulatedProcess(_events, _random.Pick([0.91, 1, 1.09]));
        var process =
            new ProcessContext(new SimulatedClient(_service, threads.Clock, _random), threads, _random.NextGuid);

        // Periodic reads would hide a mistake in the handling of notices.
        var options = new CoordinationOptions
        {
            Owner = $"{number}",
            SessionDuration = TimeSpan.FromSeconds(1),
            WatchInterval = TimeSpan.FromSeconds(_service.Bypassing > 0 ? 0.5 : 1000),
        };
        return new Member(threads, process, new Coordinator(new WatchHub(process, options), options));
    }

    private void Start(Member member, Func<Member, Task> work) =>
        _started.Add((member, member.Threads.Start(() => work(member))));

    private void RunUntil(Func<bool> isOver)
    {
        while (!isOver() && _judge.Violation is null && _events.RunNext())
        {
        }
    }

    private void Inject()
    {
        if (_events.Now >= Calm)
        {
            _service.Faults = 0;
            return;
        }

        var member = _random.Pick<Member>(_members);
        Action fault = _random.Next(60) switch
        {
            < 4 => () => member.Threads.Pause(_random.NextInt64(5 * Second / 2), _isRough && _random.Chance(0.5)),
            4 when _locks => () => member.Threads.IsDead = member != _members[0],
            5 or 6 when _locks && _isRough => () => Start(member, InterveneAsync),
            < 12 => _service.Restart,
            < 20 when _locks => () => Disturb((SimulatedClient)member.Process.Registers),
            _ => () => Array.ForEach(Array.FindAll(_service.Keys, _ => _random.Chance(0.2)), _service.Erase),
        };
        fault();
        _events.After(_random.NextInt64(Second / 5), Inject);
    }

    /// <summary>The messages of a process become slow, and are then lost for a while.</summary>
    private void Disturb(SimulatedClient client)
    {
        client.Delay = _random.Pick([(0, 2 * Second / 5), (2 * Second / 5, 0), (0L, 0L)]);
        _events.After(Second / 2, () => client.IsCutOff = true);
        _events.After(_random.NextInt64(Second, 2 * Second), () => (client.IsCutOff, client.Delay) = (false, default));
    }

    /// <summary>Checks the holders of a lock often, as silos check all sessions.</summary>
    private async Task ReapAsync(Member member)
    {
        for (var reaper = member.Coordinator; _events.Now < Calm; await member.Process.PauseAsync(Draw(0.1), default))
        {
            try
            {
                await reaper.Observer.EvictAsync(
                    CoordinationKeys.OfLock(Kept), await reaper.ReadLockAsync(Kept), default);
            }
            catch (TimeoutException)
            {
                // The next check follows.
            }
        }
    }

    private void RunLocks()
    {
        Array.ForEach([.. _members, _members[0]], member => Start(member, CompeteAsync));
        if (_random.Chance(0.3))
        {
            Array.ForEach([_members[0], _members[0], _members[^1]], member => Start(member, CrowdAsync));
        }

        var working = _started.ToList();

        // These keep the sessions alive, so that a forgotten entry would block the lock forever.
        Array.ForEach(_members, member => Start(member, async _ => _judge.TakeHandle(
            await member.Coordinator.AcquireAsync(Kept, LockOptions.Shared), int.MaxValue, member.Threads)));
        Array.ForEach(_members[.._random.Next(2)], member => Start(member, ReapAsync));
        RunUntil(() => _events.Now > 8 * Calm || (_events.Now > Calm && AreDone()));
        _judge.Require(AreDone(), "a live process never got the lock");

        bool AreDone() => working.TrueForAll(static one => one.Work.IsCompleted || one.Member.Threads.IsDead);
    }

    private void RunLeases()
    {
        var leases = new LeaseWorkload(_events, _random, _judge);
        foreach (var member in _members)
        {
            Start(member, _ => leases.HoldAsync(member.Coordinator, member.Threads, Calm));
            Start(member, _ => LeaseWorkload.ObserveAsync(member.Coordinator, () => _events.Now < Calm));
        }

        _events.After(2 * Calm, () => Start(_members[0], member => leases.AbandonAsync(member.Coordinator)));
        RunUntil(() => _events.Now > 3 * Calm);
    }

    /// <summary>Holds the lock so briefly that its release can carry the entry of the next caller.</summary>
    private async Task CrowdAsync(Member member)
    {
        for (; _events.Now < Calm; await member.Process.PauseAsync(Draw(0.3), default))
        {
            var options = new LockOptions { HoldersMax = _random.Pick([1, 1, 1, 1024]) };
            await using var handle = await member.Coordinator.AcquireAsync(Contended, options);
            _judge.TakeHandle(handle, options.HoldersMax, member.Threads);
            await member.Process.PauseAsync(Draw(0.01), default);
        }
    }

    private async Task CompeteAsync(Member member)
    {
        while (_events.Now < Calm)
        {
            using var patience = new CancellationTokenSource(Draw(10), member.Process.Time);
            var options = new LockOptions { HoldersMax = _random.Pick([1, 1, 1, 1, 2, 1024]) };
            try
            {
                var wait = _random.Pick([TimeSpan.Zero, Draw(1), Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan]);
                await using var handle =
                    await member.Coordinator.TryAcquireAsync(Contended, wait, options, patience.Token);
                await (handle is null ? Task.CompletedTask : HoldAsync(member, handle, options));
            }
            catch (Exception failure) when (failure is TimeoutException or OperationCanceledException)
            {
                // The next attempt follows.
            }

            await member.Process.PauseAsync(Draw(0.3), default);
        }

        await using var last = await member.Coordinator.AcquireAsync(Contended);
    }

    /// <summary>Writes without looking at <see cref="LockHandle.Lost"/>. Only the fence can stop it.</summary>
    private async Task HoldAsync(Member member, LockHandle handle, LockOptions options)
    {
        _judge.TakeHandle(handle, options.HoldersMax, member.Threads);
        for (var i = 0; i < 2; i++)
        {
            await member.Process.PauseAsync(Draw(0.4), default);
            var change = _random.Pick<Change>([new Change.Put(default), new Change.Delete(null), new Change.Fence()]);
            var write =
                new Operation(new(_random.NextGuid()), change) { Token = handle.IsExclusive ? handle.Token : null };
            if (await member.Process.Registers.ExecuteAsync(Guarded, write, null) is Outcome.Applied applied)
            {
                var retry = write.Retry(new Position(default, applied.ETag.Version - 1));
                _events.After(Draw(2).Ticks, () => _service.Execute(Guarded, retry, static _ => { }));
            }
        }
    }

    private async Task InterveneAsync(Member member)
    {
        _judge.HasOperator = true;
        try
        {
            await (await member.Coordinator.ReadLockAsync(Contended) is [_, var waiter, ..] && _random.Chance(0.7)
                ? member.Coordinator.EndSessionAsync(waiter.Session)
                : (Task)member.Coordinator.ForceReleaseAsync(Contended));
        }
        catch (TimeoutException)
        {
            // The operator gives up.
        }
    }

    private void RunWatches()
    {
        var spread = _random.Pick([Calm, Second / 4]);
        foreach (var key in Watched)
        {
            // Some watches begin close to the last change, when a missed notice matters.
            var last = Calm - _random.NextInt64(spread);
            var begin = _random.Chance(0.5) ? 0 : last - Draw(0.1).Ticks;
            _events.After(
                begin, () => Start(_members[^1], member => WatchAsync(member, key, null, NewView([key], null))));
            for (var at = last; at > 0; at -= Draw(0.6).Ticks)
            {
                _events.After(
                    at, () => Write(key, _random.Chance(0.3) ? new Change.Delete(null) : new Change.Put(default)));
            }

            if (_service.HasOneInformant)
            {
                _events.After(2 * Calm, () =>
                    Write(key, new Change.Put(default))); // Slot 0 may have missed the others.
            }
        }

        _events.After(_random.NextInt64(Calm), () => Start(_members[0], WatchPrefixAsync));
        RunUntil(() => _events.Now > 3 * Calm);
        _judge.Require(
            _views.SelectMany(static view => view).All(one => one.Value?.View.ETag == _judge.Latest(one.Key).View.ETag),
            "a watch missed the last state");
    }

    private void Write(RegisterKey key, Change change) =>
        _service.Execute(key, new Operation(new(_random.NextGuid()), change), static _ => { });

    /// <summary>Watches a register, and sometimes resumes in another process.</summary>
    private async Task WatchAsync(
        Member member, RegisterKey key, Position? after, Dictionary<RegisterKey, RegisterRecord?> view)
    {
        await foreach (var next in member.Coordinator.WatchAsync(key, after))
        {
            view[key] = _judge.TakeEvent(next, view[key]);
            await member.Process.PauseAsync(Draw(0.1), default);
            if (_random.Chance(0.3))
            {
                Start(_random.Pick<Member>(_members), other => WatchAsync(other, key, next.Position, view));
                return;
            }
        }
    }

    private async Task WatchPrefixAsync(Member member)
    {
        var view = NewView(Watched, RegisterRecord.None);
        await foreach (var next in member.Coordinator.WatchPrefixAsync("watched/"))
        {
            if (next is WatchEvent.Changed changed)
            {
                view[changed.Key] = _judge.TakeEvent(changed, view[changed.Key]);
                await member.Process.PauseAsync(Draw(0.1), default);
            }
        }
    }

    private Dictionary<RegisterKey, RegisterRecord?> NewView(RegisterKey[] keys, RegisterRecord? first)
    {
        _views.Add(keys.ToDictionary(static key => key, _ => first));
        return _views[^1];
    }

    private TimeSpan Draw(double secondsMax) => TimeSpan.FromTicks(_random.NextDelay(1, (long)(secondsMax * Second)));

    private sealed record Member(SimulatedProcess Threads, ProcessContext Process, Coordinator Coordinator);
}
