using System.Reflection;
using Orleans.DurableJobs;

namespace CasPaxos.Orleans.Jobs;

/// <summary>
/// Makes Orleans search for shards of jobs now. By itself, it does so only every five minutes, and when its own cluster
/// changes. It has no public way to ask for this.
/// </summary>
internal sealed class ShardSearch(SemaphoreSlim signal)
{
    /// <summary>Returns null if this version of Orleans lacks the private field.</summary>
    public static ShardSearch? Of(ILocalDurableJobManager manager) =>
        manager.GetType()
            .GetField(OrleansInternals.Jobs.ShardCheckSignal, BindingFlags.Instance | BindingFlags.NonPublic)
            ?.GetValue(manager) is SemaphoreSlim signal
            ? new(signal)
            : null;

    public void Request()
    {
        if (signal.CurrentCount == 0)
        {
            signal.Release();
        }
    }
}
