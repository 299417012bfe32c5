using CasPaxos.Changes;
using CasPaxos.Registers;

namespace CasPaxos.Coordination;

/// <summary>
/// What coordination needs from its process: registers, a clock, threads and random ids. The simulator replaces all
/// four, and so runs this very code. That is why no await in this library leaves its scheduler.
/// </summary>
internal sealed class ProcessContext(IRegisterClient registers, TaskScheduler scheduler, Func<Guid> newId)
{
    /// <summary>The pause after a failure, before the next attempt.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a call that has failed waits for its cleaning up.</summary>
    public static readonly TimeSpan CleanUpTime = TimeSpan.FromMilliseconds(250);

    private readonly long _origin = registers.Time.GetTimestamp();

    public ProcessContext(IRegisterClient registers)
        : this(registers ?? throw new ArgumentNullException(nameof(registers)), TaskScheduler.Default, Guid.NewGuid)
    {
    }

    public IRegisterClient Registers => registers;

    public TimeProvider Time => registers.Time;

    public CoordinationTelemetry Telemetry { get; } = CoordinationTelemetry.Of(HostEnvironment.Of(registers));

    /// <summary>The monotonic clock of this process. It is never compared with that of another one.</summary>
    public TimeSpan Now => Time.GetElapsedTime(_origin);

    /// <summary>True for a failure that may pass. Each kind of register client has its own exceptions for it.</summary>
    public static bool IsTransient(Exception failure) => failure is not (ArgumentException or FormatException
        or UnauthorizedAccessException or InvalidOperationException or OperationCanceledException);

    /// <summary>True if its work runs on the thread pool.</summary>
    public bool UsesThreadPool => scheduler == TaskScheduler.Default;

    public Guid NewId() => newId();

    public static async Task IgnoreFailureAsync(Task task) => await task.ConfigureAwait(
        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    /// <summary>Runs the work of a call apart from the caller's scheduler, which may be blocked or may stop.</summary>
    public Task<T> Run<T>(Func<Task<T>> work) =>
        Task.Factory.StartNew(work, default, TaskCreationOptions.DenyChildAttach, scheduler).Unwrap();

    /// <summary>Starts background work, and waits for it at most <see cref="CleanUpTime"/>.</summary>
    public Task CleanUpAsync(Func<Task> work)
    {
        var done = new Signal(Time);
        _ = Start(async () =>
        {
            await IgnoreFailureAsync(work());
            done.Raise();
        });
        return done.WaitAsync(seen: 0, CleanUpTime, CancellationToken.None);
    }

    /// <summary>Starts background work, apart from the caller's scheduler, trace and request context.</summary>
    public Task Start(Func<Task> work) => Detached.Start(
        () => Task.Factory.StartNew(work, default, TaskCreationOptions.DenyChildAttach, scheduler).Unwrap());

    /// <summary>Cancels in the background, because the callbacks of an application may block or throw.</summary>
    public void Cancel(CancellationTokenSource source) => _ = Start(() =>
    {
        source.Cancel();
        return Task.CompletedTask;
    });

    /// <summary>Waits until the time is over or the token is cancelled. Does not throw.</summary>
    public Task PauseAsync(TimeSpan delay, CancellationToken cancellationToken) =>
        new Signal(Time).WaitAsync(seen: 0, delay, cancellationToken);

    public Task<Outcome> ExecuteAsync(
        RegisterKey key, Change change, CancellationToken cancellationToken, TimeSpan? timeout = null) =>
        registers.ExecuteAsync(key, new Operation(new OperationId(NewId()), change), timeout, cancellationToken);

    /// <summary>Applies a change, and throws unless it was applied or refused.</summary>
    public async Task<(Snapshot Current, RefusalReason? Refusal)> ExecuteOrThrowAsync(
        RegisterKey key, Change change, CancellationToken cancellationToken) =>
        AnswerOrThrow(key, await ExecuteAsync(key, change, cancellationToken));

    public (Snapshot Current, RefusalReason? Refusal) AnswerOrThrow(RegisterKey key, Outcome outcome) => outcome switch
    {
        Outcome.Refused { Reason: RefusalReason.Fenced } => throw new InvalidOperationException(
            $"Register '{key}' is fenced, so it cannot be used for coordination. Remove its fence."),
        Outcome.Faulted faulted => throw new FormatException($"Register '{key}': {faulted.Exception.Message}"),
        _ => registers.AnswerOrThrow(key, outcome),
    };

    public async Task<Snapshot> ReadAsync(RegisterKey key, CancellationToken cancellationToken) =>
        (await ExecuteOrThrowAsync(key, new Change.Read(), cancellationToken)).Current;
}
