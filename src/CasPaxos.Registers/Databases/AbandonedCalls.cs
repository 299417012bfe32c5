namespace CasPaxos.Registers.Databases;

/// <summary>A call to a database often goes on after its caller has stopped waiting.</summary>
internal static class AbandonedCalls
{
    /// <summary>Keeps a late failure of the call from being reported as an unobserved exception.</summary>
    public static void IgnoreFailure(this Task call) => _ = call.ContinueWith(
        static late => late.Exception,
        CancellationToken.None,
        TaskContinuationOptions.OnlyOnFaulted,
        TaskScheduler.Default);
}
