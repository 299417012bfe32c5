using System.Diagnostics;
using CasPaxos.Coordination;
using CasPaxos.Orleans.Service;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Runtime.Messaging;
using Orleans.Runtime.Providers;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>Keeps the death of a silo from delaying events, and from making them dead letters (rule F11).</summary>
/// <param name="services">Resolved late, because grain calls depend on the filter that depends on this.</param>
internal sealed class SiloOutages(IServiceProvider services)
    : IMessageDeliveryBackoffProvider, ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private const int QuickAttempts = 12;

    private static readonly TimeSpan QuickPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>For so long after an eviction, other silos may still forward calls to the dead one.</summary>
    private static readonly TimeSpan Spread = TimeSpan.FromSeconds(1.5);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stop = new();
    private CancellationTokenSource _evicted = new();
    private (Task Done, long Began) _search = (Task.CompletedTask, 0);
    private long _outageAt;
    private long _excusedAt;

    private IClusterMembershipService Membership => field ??= services.GetRequiredService<IClusterMembershipService>();

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(SiloOutages), ServiceLifecycleStage.ApplicationServices, _ =>
        {
            Detached.Run(FollowMembershipAsync).Ignore();
            return Task.CompletedTask;
        });

    /// <summary>
    /// Waits for a call, but after an eviction only briefly. Orleans does not fail a call that another silo has
    /// forwarded to the dead one.
    /// </summary>
    public async Task WatchAsync(Task call, TimeSpan grace, GrainId? consumer = null)
    {
        await call.WaitAsync(_evicted.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await call.WaitAsync(grace).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!call.IsCompleted && !MayOverlap(consumer))
        {
            call.Ignore();
            throw new SiloUnavailableException("The call may have gone to a silo that was evicted.");
        }

        await call;
    }

    /// <summary>
    /// Lets a poll wait for events, but around an eviction only briefly. Orleans then deactivates the queues whose
    /// directory entries were on the dead silo, and holds their appends back until the poll has ended.
    /// </summary>
    public Task WaitForEventsAsync(Signal changed, TimeSpan timeout)
    {
        var evicted = Volatile.Read(ref _evicted).Token;
        return changed.WaitAsync(changed.Count, HadOutage(Stopwatch.GetTimestamp()) ? QuickPause : timeout, evicted);
    }

    /// <summary>True if the application ends a subscription after a failure, so that nothing is sent again.</summary>
    public bool EndsSubscriptions(string provider) =>
        services.GetKeyedService<IStreamFailureHandler>(provider)?.ShouldFaultSubsriptionOnError == true;

    /// <summary>True for a rejection or a timeout, if a silo has been unreachable since a timestamp.</summary>
    public async Task<bool> ExcusesAsync(Exception failure, long since)
    {
        if (failure is not (TimeoutException or OperationCanceledException or OrleansMessageRejectionException
            or SiloUnavailableException or ConnectionFailedException))
        {
            return false;
        }

        if (!HadOutage(since))
        {
            await SearchAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!HadOutage(since))
        {
            return false;
        }

        Volatile.Write(ref _excusedAt, Stopwatch.GetTimestamp());
        return true;
    }

    /// <summary>
    /// Orleans asks right after a failure, but does not say which. Without an outage, the pauses are its usual ones.
    /// </summary>
    public TimeSpan Next(int attempt)
    {
        if (Stopwatch.GetElapsedTime(Volatile.Read(ref _excusedAt)) < Second)
        {
            return attempt < QuickAttempts ? QuickPause : Second;
        }

        return Second * (1 + (Random.Shared.NextDouble() * Math.Min(29, Math.Pow(2, attempt))));
    }

    public void Dispose() => _stop.Cancel();

    /// <summary>True if a slow consumer on a healthy silo would handle a repeated event beside the first.</summary>
    private bool MayOverlap(GrainId? consumer)
    {
        if (consumer is not { } grain || grain.IsClient())
        {
            return false;
        }

        return !services.GetRequiredService<GrainPropertiesResolver>().TryGetGrainProperties(grain.Type, out var found)
            || found.Properties.ContainsKey(WellKnownGrainTypeProperties.Reentrant)
            || found.Properties.ContainsKey(WellKnownGrainTypeProperties.MayInterleavePredicate)
            || found.Properties.ContainsKey(WellKnownGrainTypeProperties.Unordered);
    }

    private bool HadOutage(long since) => Stopwatch.GetElapsedTime(Volatile.Read(ref _outageAt), since) <= Spread;

    private void NoteOutage() => Volatile.Write(ref _outageAt, Stopwatch.GetTimestamp());

    private Task SearchAsync()
    {
        lock (_gate)
        {
            if (_search.Done.IsCompleted && Stopwatch.GetElapsedTime(_search.Began) >= Second)
            {
                _search = (Detached.Run(CallSilosAsync), Stopwatch.GetTimestamp());
            }

            return _search.Done;
        }
    }

    private async Task CallSilosAsync()
    {
        var (probes, versions) = (services.GetService<StoreProbes>(), services.GetService<SiloVersions>());
        Task calls = Task.WhenAll(
            from member in Membership.CurrentSnapshot.Members.Values
            where member.Status == SiloStatus.Active && versions?.HasService(member.SiloAddress) == true
            select probes!.TimeAsync(member.SiloAddress));
        calls.Ignore();
        await calls.WaitAsync(Second).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!calls.IsCompletedSuccessfully || Membership.CurrentSnapshot.Members.Values.Any(
            static member => member.Status is SiloStatus.ShuttingDown or SiloStatus.Stopping))
        {
            NoteOutage();
        }
    }

    private async Task FollowMembershipAsync()
    {
        var before = Membership.CurrentSnapshot;
        await foreach (var members in Membership.MembershipUpdates.WithCancellation(_stop.Token))
        {
            foreach (var member in before.Members.Values.Where(member =>
                member.Status != SiloStatus.Dead && members.GetSiloStatus(member.SiloAddress) == SiloStatus.Dead))
            {
                NoteOutage();

                // A silo that has left by itself has answered its calls.
                if (member.Status == SiloStatus.Active)
                {
                    Detached.Start(InterruptAsync).Ignore();
                }
            }

            before = members;
        }
    }

    /// <summary>Starts the grace of the calls that are waiting.</summary>
    internal async Task InterruptAsync()
    {
        await Interlocked.Exchange(ref _evicted, new()).CancelAsync();
        await Task.Delay(Spread, _stop.Token);
        await Interlocked.Exchange(ref _evicted, new()).CancelAsync();
    }
}
