namespace CasPaxos.Simulation.Coordinating;

/// <summary>The threads and the clock of a process, in virtual time. It can pause, be suspended, and die.</summary>
/// <param name="events">The true time.</param>
/// <param name="rate">The speed of its clock; 1 for the true one.</param>
internal sealed class SimulatedProcess(EventQueue events, double rate) : TaskScheduler
{
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private long _pausedUntil;
    private long _suspendedUntil;
    private long _suspendedFor;

    public TimeProvider Clock => new ProcessClock(this);

    public bool IsDead { get; set; }

    /// <summary>True if its clock has ever stood still. Its belief in a lock then proves nothing.</summary>
    public bool WasSuspended => _suspendedFor > 0;

    private long Now => (long)((Math.Max(events.Now, _suspendedUntil) - _suspendedFor) * rate);

    public void Pause(long ticks, bool stopsClock)
    {
        if (events.Now >= _pausedUntil)
        {
            _pausedUntil = events.Now + ticks;
            (_suspendedUntil, _suspendedFor) = stopsClock ? (_pausedUntil, _suspendedFor + ticks) : (0, _suspendedFor);
        }
    }

    public Task Start(Func<Task> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.None, this).Unwrap();

    /// <summary>Runs the events of all processes until a script on this one ends.</summary>
    /// <param name="script">Returns the violation that it has found, if any.</param>
    /// <param name="findViolation">Ends the run as soon as it returns one.</param>
    /// <returns>The violation, if any. A script that fails or never ends is one too.</returns>
    public string? Play(Func<Task<string?>> script, Func<string?>? findViolation = null)
    {
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            string? found = null;
            var work = Start(async () => found = await script());
            while (!work.IsCompleted && findViolation?.Invoke() is null && events.RunNext())
            {
            }

            return findViolation?.Invoke()
                ?? (work.IsCompletedSuccessfully ? found : $"it has not ended: {work.Exception}");
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    protected override void QueueTask(Task task) => After(0, () => TryExecuteTask(task));

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task> GetScheduledTasks() => [];

    private void After(long ticks, Action run)
    {
        if (Environment.CurrentManagedThreadId != _thread)
        {
            Environment.FailFast("Coordination has left its scheduler, so seeds cannot be replayed.");
        }

        events.After(IsDead ? long.MaxValue / 2 : (long)Math.Ceiling(ticks / rate), () =>
        {
            Action next = IsDead || events.Now < _pausedUntil ? () => After(_pausedUntil - events.Now, run) : run;
            next();
        });
    }

    private sealed class ProcessClock(SimulatedProcess process) : TimeProvider
    {
        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => process.Now;

        public override DateTimeOffset GetUtcNow() =>
            throw new InvalidOperationException("Coordination must not use the time of day, which can jump.");

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = new ProcessTimer(process, () => callback(state));
            timer.Change(dueTime, period);
            return timer;
        }
    }

    private sealed class ProcessTimer(SimulatedProcess process, Action fire) : ITimer
    {
        private int _setting;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            var (setting, due) = (++_setting, process.Now + dueTime.Ticks);
            if (dueTime >= TimeSpan.Zero)
            {
                process.After(dueTime.Ticks, () =>
                {
                    var left = TimeSpan.FromTicks(due - process.Now);
                    if (setting == _setting && Change(left.Ticks > 0 ? left : period, period) && left.Ticks <= 0)
                    {
                        fire();
                    }
                });
            }

            return true;
        }

        public void Dispose() => _setting++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
