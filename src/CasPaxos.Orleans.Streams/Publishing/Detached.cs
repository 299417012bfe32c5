namespace CasPaxos.Orleans.Streaming;

/// <summary>Work that serves many callers, and outlives the one that starts it.</summary>
internal static class Detached
{
    /// <summary>Starts it without the caller's scheduler and request context. It must not throw.</summary>
    public static void Run(Func<Task> work) =>
        ThreadPool.UnsafeQueueUserWorkItem(static work => _ = work(), work, preferLocal: false);

    /// <summary>The pause after a number of failures in a row: from 20 ms to 1 s.</summary>
    public static TimeSpan Pause(int failures) =>
        TimeSpan.FromMilliseconds(Math.Min(1000, 10 << Math.Min(failures, 7)));
}
