namespace CasPaxos.Simulation.Clients;

/// <summary>
/// The thread pool and the timers of a process in which the shipped library runs. It can pause, lag and die.
/// </summary>
internal sealed class ClientProcess : TaskScheduler, ISimulatedProcess
{
    private readonly ClientWorld _world;
    private double _pausedUntil;
    private double _lagsUntil;
    private double _lag;
    private int _firing; // The id of the task that runs a timer's callback.

    public ClientProcess(ClientWorld world, double skew = 0)
    {
        _world = world;
        Skew = skew;
        (Tasks, Clock) = (new TaskFactory(this), new ProcessClock(this));
    }

    /// <summary>By how many seconds its time of day is wrong.</summary>
    public double Skew { get; set; }

    public TaskFactory Tasks { get; }

    public TimeProvider Clock { get; }

    public TimeProvider RunningTime => field ??= new RunningTime(Clock, beat => Tasks.StartNew(beat));

    public Random Random => _world.Random;

    public bool IsDead { get; set; }

    /// <summary>The timers that were created and not disposed.</summary>
    public int Timers { get; private set; }

    /// <summary>The end of its latest pause or lag, and of the work that this has delayed.</summary>
    public double DisturbedUntil => Math.Max(_pausedUntil, _lagsUntil + _lag);

    public Guid NewGuid() => _world.Random.NextGuid();

    /// <summary>Nothing runs, but the clock goes on.</summary>
    public void Pause(double seconds) => _pausedUntil = Math.Max(_pausedUntil, _world.Now + seconds);

    /// <summary>For a while, each item waits for the thread pool. Timers skip its queue.</summary>
    public void Lag(double lag, double seconds) =>
        (_lag, _lagsUntil) = (Math.Max(_lag, lag), Math.Max(_lagsUntil, _world.Now + seconds));

    public Task RunAsync(Func<Task> work) => Tasks.StartNew(work).Unwrap();

    protected override void QueueTask(Task task) =>
        After(_world.Now < _lagsUntil ? ClientWorld.TicksOf(_lag) : 0, () => TryExecuteTask(task));

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) =>
        task.Id == _firing && TryExecuteTask(task);

    protected override IEnumerable<Task> GetScheduledTasks() => [];

    /// <summary>As a task of this scheduler. Otherwise the callback's awaits would leave for the thread pool.</summary>
    private void Fire(TimerCallback callback, object? state)
    {
        var firing = new Task(callback.Invoke, state);
        _firing = firing.Id;
        firing.RunSynchronously(this);
        firing.GetAwaiter().GetResult();
    }

    private void After(long ticks, Action run)
    {
        _world.RequireOwnThread();
        _world.Events.After(ticks, () =>
        {
            if (ClientWorld.TicksOf(_pausedUntil) - _world.Events.Now is > 0 and var left)
            {
                After(left, run);
            }
            else if (!IsDead)
            {
                Surroundings.Simulated = this;
                run();
            }
        });
    }

    private sealed class ProcessClock(ClientProcess process) : TimeProvider
    {
        /// <summary>The library takes the timestamp 0 for "never".</summary>
        private const long Origin = 1000 * TimeSpan.TicksPerSecond;

        private static readonly DateTimeOffset Began = DateTimeOffset.UnixEpoch.AddYears(50);

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Origin + process._world.Events.Now;

        public override DateTimeOffset GetUtcNow() =>
            Began.AddSeconds(process.Skew).AddTicks(process._world.Events.Now);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            process.Timers++;
            var timer = new ProcessTimer(process, callback, state);
            timer.Change(dueTime, period);
            return timer;
        }
    }

    private sealed class ProcessTimer(ClientProcess process, TimerCallback callback, object? state) : ITimer
    {
        private int _setting;
        private bool _isDisposed;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            var setting = ++_setting;
            if (dueTime >= TimeSpan.Zero && !_isDisposed)
            {
                process.After(dueTime.Ticks, () =>
                {
                    if (setting == _setting)
                    {
                        Change(period > TimeSpan.Zero ? period : Timeout.InfiniteTimeSpan, period);
                        process.Fire(callback, state);
                    }
                });
            }

            return !_isDisposed;
        }

        public void Dispose()
        {
            process.Timers -= _isDisposed ? 0 : 1;
            (_isDisposed, _setting) = (true, _setting + 1);
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
