using System.Runtime.CompilerServices;

namespace CasPaxos;

/// <summary>
/// The threads, clocks, ids and random numbers of a process. A simulation replaces them on its own thread, so that a
/// seed repeats its run. <c>BannedSymbols.txt</c> keeps code from going around this class.
/// </summary>
internal static class Surroundings
{
    /// <summary>The process that this thread simulates at the moment; null outside of simulations.</summary>
    [field: ThreadStatic]
    public static ISimulatedProcess? Simulated { get; set; }

    /// <summary>The real clock. Waits for answers use <see cref="RunningTime"/> instead.</summary>
    public static TimeProvider Clock => Simulated?.Clock ?? TimeProvider.System;

    public static Random Random => Simulated?.Random ?? Random.Shared;

    /// <summary>In place of <c>ConfigureAwait(false)</c>, which would leave a simulation for the thread pool.</summary>
    public static ConfigureAwaitOptions AnyThread =>
        Simulated is null ? ConfigureAwaitOptions.None : ConfigureAwaitOptions.ContinueOnCapturedContext;

    /// <summary>The same for an await that does not throw.</summary>
    public static ConfigureAwaitOptions AnyOutcome => ConfigureAwaitOptions.SuppressThrowing | AnyThread;

    /// <summary>
    /// For a source whose task goes through <c>WaitAsync</c>. With asynchronous continuations, .NET completes that wait
    /// on the thread pool, whatever the scheduler. A simulated scheduler runs nothing inline anyway.
    /// </summary>
    public static TaskCreationOptions AsynchronousContinuations =>
        Simulated is null ? TaskCreationOptions.RunContinuationsAsynchronously : TaskCreationOptions.None;

    public static Guid NewGuid() => Simulated?.NewGuid() ?? Guid.NewGuid();

    /// <summary>Starts work on the thread pool, in the caller's context. See <see cref="Detached"/>.</summary>
    public static Task Run(Func<Task> work) => Simulated?.Tasks.StartNew(work).Unwrap() ?? Task.Run(work);

    /// <summary>Does the same for work with a result, also in the caller's context.</summary>
    public static Task<T> Run<T>(Func<Task<T>> work) => Simulated?.Tasks.StartNew(work).Unwrap() ?? Task.Run(work);

    /// <summary>Does the same for synchronous work, also in the caller's context.</summary>
    public static Task Run(Action work) => Simulated?.Tasks.StartNew(work) ?? Task.Run(work);

    /// <summary>Starts synchronous work that may take minutes, on a thread of its own.</summary>
    public static Task<T> RunLong<T>(Func<T> work) => Simulated?.Tasks.StartNew(work)
        ?? Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Cancels a source, and runs its callbacks on the thread pool.</summary>
    public static Task CancelAsync(CancellationTokenSource source) =>
        Simulated is null ? source.CancelAsync() : Run(source.Cancel);

    /// <summary>
    /// Enters a semaphore. .NET ends a wait that can be cancelled on the thread pool, so a simulated one stays in line.
    /// </summary>
    public static Task EnterAsync(SemaphoreSlim semaphore, CancellationToken cancellationToken) => semaphore.WaitAsync(
        Simulated is null || cancellationToken.IsCancellationRequested ? cancellationToken : CancellationToken.None);

    /// <summary>Runs an item behind the work that already waits, without any context.</summary>
    public static void Queue(IThreadPoolWorkItem item)
    {
        if (Simulated is { } process)
        {
            _ = process.Tasks.StartNew(item.Execute);
        }
        else
        {
            ThreadPool.UnsafeQueueUserWorkItem(item, preferLocal: false);
        }
    }

    /// <summary>A concurrent dictionary is in the order of its hashes, which differ from process to process.</summary>
    public static IEnumerable<KeyValuePair<RegisterKey, T>> Enumerate<T>(
        IEnumerable<KeyValuePair<RegisterKey, T>> pairs) =>
        Simulated is null ? pairs : pairs.OrderBy(static pair => pair.Key.Text, StringComparer.Ordinal);

    /// <summary>Returns tasks as they end. .NET's own method continues on the thread pool.</summary>
    public static IAsyncEnumerable<Task<T>> WhenEach<T>(IEnumerable<Task<T>> tasks) =>
        Simulated is null ? Task.WhenEach(tasks) : OnThisScheduler<T>([.. tasks]);

    private static async IAsyncEnumerable<Task<T>> OnThisScheduler<T>(
        List<Task<T>> left, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        while (left.Count > 0)
        {
            var ended = await Task.WhenAny(left).WaitAsync(cancellationToken);
            left.Remove(ended);
            yield return ended;
        }
    }
}

/// <summary>What a simulation gives to <see cref="Surroundings"/>.</summary>
internal interface ISimulatedProcess
{
    /// <summary>In place of the thread pool.</summary>
    TaskFactory Tasks { get; }

    TimeProvider Clock { get; }

    /// <summary>A <see cref="CasPaxos.RunningTime"/> on <see cref="Clock"/> and <see cref="Tasks"/>.</summary>
    TimeProvider RunningTime { get; }

    Random Random { get; }

    Guid NewGuid();
}
