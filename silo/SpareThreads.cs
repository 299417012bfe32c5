namespace CasPaxos.Silo;

/// <summary>
/// Starts threads of the pool before they are needed. .NET aborts if its pool cannot start one, which happens while the
/// process is at its limit on threads or on open files. The project file makes the pool keep these threads.
/// </summary>
internal static class SpareThreads
{
    private const string Setting = "System.Threading.ThreadPool.ThreadsToKeepAlive";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    public static void Start()
    {
        ThreadPool.GetMinThreads(out var least, out var ports);
        if (!int.TryParse(AppContext.GetData(Setting) as string, out var count) || count <= least
            || !ThreadPool.SetMinThreads(count, ports))
        {
            return;
        }

        // Each work item holds its thread until all have one. The caller may be one of the pool's threads.
        var started = new CountdownEvent(count - 1);
        for (var i = 1; i < count; i++)
        {
            ThreadPool.UnsafeQueueUserWorkItem(
                static started =>
                {
                    started.Signal();
                    started.Wait(Patience);
                },
                started,
                preferLocal: false);
        }

        started.Wait(Patience);
        ThreadPool.SetMinThreads(least, ports);
    }
}
