using System.Collections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Runtime.GrainDirectory;
using static CasPaxos.Orleans.OrleansInternals;

namespace CasPaxos.Orleans.Failover;

/// <summary>Lets a stopping silo stay until no other one sends calls to it, or waits for one (rule F10).</summary>
/// <remarks>
/// Orleans keeps the cached addresses of a stopping silo's grains, so calls go there until its last moment. It rejects
/// the last ones. And at its end, callers fail the calls that it has forwarded, although these still run elsewhere.
/// </remarks>
internal sealed partial class Departure(IServiceProvider services, LoadedOrleans orleans, ILogger<Departure> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>At this stage, the grains have ended, and the silo still forwards calls.</summary>
    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(Departure), ServiceLifecycleStage.BecomeActive - 1, static _ => Task.CompletedTask, LeaveAsync);

    /// <summary>Stops this silo's calls to one that is leaving, and waits for those that it has sent.</summary>
    public async Task ReleaseAsync(SiloAddress leaving)
    {
        var (began, seesCalls) = (Prober.Now, OrleansHooks.Fits(orleans, Calls.Client));
        do
        {
            Forget(leaving, Calls.Directory, Calls.DirectoryCache);
            Forget(leaving, Calls.Locator, Calls.LocatorCache);

            // The calls of clients pass through this silo without a trace, and need a moment too.
            await Task.Delay(PollInterval);
        }
        while (seesCalls && WaitsFor(leaving) && Prober.Now - began < WaitMax);
    }

    private void Forget(SiloAddress silo, string service, string member)
    {
        if (!OrleansHooks.Fits(orleans, service))
        {
            return;
        }

        var cache = (IGrainDirectoryCache)Read(service, member)!;
        foreach (var (address, _) in cache.KeyValues.Where(entry => silo.Equals(entry.ActivationAddress.SiloAddress)))
        {
            cache.Remove(address);
        }
    }

    private bool WaitsFor(SiloAddress silo) => ((IDictionary)Read(Calls.Client, Calls.Waiting)!).Values.Cast<object>()
        .Any(call => silo.Equals(Calls.Read(Calls.Read(call, Calls.Message)!, Calls.Target)));

    private object? Read(string service, string member) =>
        Calls.Read(services.GetRequiredService(typeof(Silo).Assembly.GetType(service)!), member);

    private async Task LeaveAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (!cancellationToken.IsCancellationRequested
                && services.GetRequiredService<ISiloStatusOracle>().CurrentStatus == SiloStatus.ShuttingDown)
            {
                var released = Detached.Run(services.GetRequiredService<Prober>().TakeLeaveAsync);
                released.Ignore();
                await released.WaitAsync(WaitMax, cancellationToken);
            }
        }
        catch (Exception failure)
        {
            LogNotReleased(failure);
        }
    }

    [LoggerMessage(3035, LogLevel.Debug, "This silo stops although another one may still have calls for it.")]
    private partial void LogNotReleased(Exception failure);
}
