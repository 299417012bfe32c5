using CasPaxos.Registers;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Logs.Storage;

/// <summary>
/// What logs need from their process: registers, a clock, threads and random ids. The simulator replaces all four, and
/// so runs this very code. That is why no await in this library leaves its scheduler.
/// </summary>
internal sealed class LogContext(
    IRegisterClient registers, PartStore parts, LogOptions options, TaskScheduler scheduler, Func<Guid> newId)
    : IDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource _closed = new();
    private readonly TimeProvider _running = RunningTime.Of(registers.Time);
    private readonly long _origin = RunningTime.Of(registers.Time).GetTimestamp();

    public event Action<string, Exception>? BackgroundFailed;

    /// <summary>
    /// Null outside the simulator. There it keeps what is cached weakly, or a garbage collection would change the run.
    /// </summary>
    public ICollection<object>? Kept { get; init; }

    public DateTimeOffset UtcNow => registers.Time.GetUtcNow();

    public IRegisterClient Registers => registers;

    public PartStore Parts => parts;

    public LogOptions Options => options;

    /// <summary>
    /// The largest batch that goes into the root. The root of a busy queue holds two such batches and its tail, and
    /// must fit into the limit for values, which a user may have lowered.
    /// </summary>
    public int InlineBytesMax => options.ReservesUploads
        ? Math.Min(options.InlineBytesMax, Math.Max(1024, (parts.InlineBytesMax() / 2) - options.TailBytes))
        : options.InlineBytesMax;

    /// <summary>The clock of deadlines. It stands still while this process does.</summary>
    public TimeSpan Now => _running.GetElapsedTime(_origin);

    public Guid NewId() => newId();

    /// <summary>Ends the background work. What it leaves undone, later appends and the collector do.</summary>
    public void Dispose() => _closed.Cancel();

    public void ThrowIfDisposed() =>
        ObjectDisposedException.ThrowIf(_closed.IsCancellationRequested, typeof(LogClient));

    /// <summary>Waits before the next attempt.</summary>
    public Task PauseAsync(CancellationToken cancellationToken) =>
        Task.Delay(RetryDelay, registers.Time, cancellationToken);

    /// <summary>Starts work apart from the caller's scheduler, trace and request context.</summary>
    public Task Start(string log, Func<CancellationToken, Task> work)
    {
        var task = Detached.Start(() => Task.Factory.StartNew(
            () => work(_closed.Token), default, TaskCreationOptions.DenyChildAttach, scheduler).Unwrap());
        _ = Detached.Start(() => task.ContinueWith(Report, default, TaskContinuationOptions.OnlyOnFaulted, scheduler));
        return task;

        void Report(Task failed)
        {
            if (failed.Exception!.InnerException is { } failure && !_closed.IsCancellationRequested)
            {
                BackgroundFailed?.Invoke(log, failure);
            }
        }
    }

    /// <summary>Repeats a call that is safe to repeat, until it succeeds or the time is over.</summary>
    /// <exception cref="LogUnavailableException">The time is over.</exception>
    /// <exception cref="LogDamagedException">The call has found damage.</exception>
    public async Task<T> RetryAsync<T>(string log, Func<Task<T>> call, CancellationToken cancellationToken)
    {
        for (var deadline = Now + options.Timeout; ; await PauseAsync(cancellationToken))
        {
            try
            {
                return await call();
            }
            catch (Exception damage) when (damage is InvalidDataException or FormatException)
            {
                throw new LogDamagedException(log, damage.Message, damage);
            }
            catch (Exception failure) when (IsTransient(failure))
            {
                if (Now >= deadline)
                {
                    throw new LogUnavailableException(log, failure.Message, failure);
                }
            }
        }
    }

    /// <summary>Runs a parser, and names the log if the bytes are damaged.</summary>
    public static T Parse<T>(string log, Func<T> parse)
    {
        try
        {
            return parse();
        }
        catch (FormatException damage)
        {
            throw new LogDamagedException(log, damage.Message, damage);
        }
    }

    /// <summary>True for a failure that may pass. Each kind of register client has its own exceptions for it.</summary>
    private static bool IsTransient(Exception failure) => failure is not (ArgumentException
        or UnauthorizedAccessException or InvalidOperationException or OperationCanceledException
        or NotSupportedException or LogException);
}
