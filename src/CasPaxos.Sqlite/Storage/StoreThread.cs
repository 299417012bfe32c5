namespace CasPaxos.Sqlite.Storage;

/// <summary>Starts the threads of a store.</summary>
internal static class StoreThread
{
    /// <exception cref="StoreException">The operating system gives this process no further thread now.</exception>
    public static Thread Start(string name, ThreadStart run)
    {
        try
        {
            var thread = new Thread(run) { IsBackground = true, Name = name };
            thread.UnsafeStart();
            return thread;
        }
        catch (Exception failure) when (failure is OutOfMemoryException or ThreadStartException)
        {
            // .NET reports every reason as a lack of memory. To start a thread, it also needs two file descriptors.
            throw new StoreException(
                "this process cannot start a thread. Raise its limits on open files and on threads, or give it more " +
                "memory. The store opens when it gets its threads.",
                failure);
        }
    }
}
