using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Reminders.Diagnostics;
using Orleans.Runtime.Messaging;

namespace CasPaxos.Orleans;

/// <summary>
/// Repeats the ticks that have failed because no active silo had the class of their grain (rule F15). Orleans would
/// wait for the next tick, which may be a month later. It keeps one tick of each reminder, and stores it in the
/// reminder's register while the class is absent. So several silos may know a tick, and the one that takes it out of
/// the register delivers it.
/// </summary>
/// <remarks>A call filter could do that too, but would slow down all calls of the silo.</remarks>
internal sealed partial class MissedTicks(
    IServiceProvider services,
    ReminderMove tables,
    GrainPresence presence,
    ILocalSiloDetails silo,
    TimeProvider time,
    ILogger<MissedTicks> logger) : IObserver<ReminderEvents.ReminderEvent>, IDisposable
{
    private const int ParallelMax = 32;

    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    /// <summary>The class of a silo that has crashed counts as present until that silo is evicted.</summary>
    private static readonly TimeSpan EvictionTime = TimeSpan.FromMinutes(2);

    private readonly ConcurrentDictionary<(GrainId Grain, string Name), Tick> _missed = [];

    /// <summary>Needs no disposal, because it has no timer.</summary>
    private readonly CancellationTokenSource _stop = new();

    /// <summary>True if no tick is kept.</summary>
    public bool IsEmpty => _missed.IsEmpty;

    /// <summary>True while a tick of this reminder may still be repeated.</summary>
    public bool Holds(GrainId grain, string name) => _missed.ContainsKey((grain, name));

    /// <summary>Takes a first tick that has failed. It is also repeated if its grain could not be reached.</summary>
    public void KeepFirst(GrainId grain, string name, TickStatus status, Exception failure)
    {
        Keep(grain, name, status, failure);
        if (IsUnreachable(failure) && _missed.TryGetValue((grain, name), out var tick))
        {
            tick.WasAbsent = true;
        }
    }

    /// <summary>Begins before Orleans loads reminders.</summary>
    public void Participate(ISiloLifecycle lifecycle)
    {
        tables.Plain.OnTickMissed = (entry, missed) => _missed.TryAdd(
            (entry.GrainId, entry.ReminderName),
            new(new(entry.StartAt, entry.Period, missed), time.GetTimestamp()) { WasAbsent = true, IsStored = true });
        lifecycle.Subscribe(
            nameof(MissedTicks),
            ServiceLifecycleStage.ApplicationServices,
            _ =>
            {
                Detached.Run(RunAsync).Ignore();
                _stop.Token.Register(ReminderEvents.AllEvents.Subscribe(this).Dispose);
                return Task.CompletedTask;
            },
            _ => _stop.CancelAsync());
    }

    public void OnNext(ReminderEvents.ReminderEvent value)
    {
        // The events of all silos in this process arrive here.
        if (value is ReminderEvents.TickFailed tick && silo.SiloAddress.Equals(tick.SiloAddress))
        {
            Keep(tick.GrainId, tick.ReminderName, tick.Status, tick.Exception);
        }
        else if (value is ReminderEvents.TickCompleted
            && _missed.TryGetValue((value.GrainId, value.ReminderName), out var earlier))
        {
            earlier.IsOutdated = true;
        }
    }

    public void OnError(Exception error)
    {
    }

    public void OnCompleted()
    {
    }

    public void Dispose() => _stop.Cancel();

    private async Task RunAsync()
    {
        using var timer = new PeriodicTimer(LookInterval, time);
        var options = new ParallelOptions { MaxDegreeOfParallelism = ParallelMax, CancellationToken = _stop.Token };
        while (await timer.WaitForNextTickAsync(_stop.Token))
        {
            if (!_missed.IsEmpty)
            {
                await Parallel.ForEachAsync(_missed, options, RepeatAsync);
                var slow = _missed.Where(static one => one.Value is { HasTimedOut: true, WasAbsent: false });
                foreach (var ticks in slow.ToLookup(static one => one.Key.Grain.Type))
                {
                    Detached.Start(() => ForgetIfDeliveredAsync(ticks)).Ignore();
                }
            }
        }
    }

    /// <summary>
    /// A call times out if its grain is slow, and also if its silo has died. If all silos with the class answer
    /// afterwards, it was the grain. The tick may then have completed, and must not be repeated.
    /// </summary>
    private async Task ForgetIfDeliveredAsync(IGrouping<GrainType, KeyValuePair<(GrainId, string), Tick>> ticks)
    {
        ticks.ToList().ForEach(static one => one.Value.HasTimedOut = false);
        if (presence.FindSilos(ticks.Key) is [_, ..] silos)
        {
            await services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0)
                .GetRuntimeStatistics(silos, _stop.Token);
            ticks.ToList().ForEach(one => _missed.TryRemove(one));
        }
    }

    /// <summary>
    /// True if a tick may not have reached a living grain. A call to a silo that has died times out too. Orleans
    /// throws its plain exception if it finds no silo for a grain.
    /// </summary>
    private static bool IsUndelivered(Exception failure) => IsUnreachable(failure)
        || failure is TimeoutException || failure.GetType() == typeof(OrleansException);

    private static bool IsUnreachable(Exception failure) =>
        failure is SiloUnavailableException or OrleansMessageRejectionException or ConnectionFailedException;

    private void Keep(GrainId grain, string name, TickStatus status, Exception failure)
    {
        var isAbsent = presence.FindAbsence(grain.Type) < presence.Patience;
        if (isAbsent && _missed.IsEmpty)
        {
            LogWaiting(grain.Type, presence.Patience.TotalMinutes);
        }

        if (isAbsent || IsUndelivered(failure))
        {
            var earlier = _missed.GetValueOrDefault((grain, name));
            _missed[(grain, name)] = new(status, time.GetTimestamp())
            {
                WasAbsent = isAbsent || earlier is { WasAbsent: true, IsOutdated: false },
                HasTimedOut = failure is TimeoutException,
            };
        }
    }

    private async ValueTask RepeatAsync(KeyValuePair<(GrainId Grain, string Name), Tick> missed, CancellationToken stop)
    {
        var ((grain, name), tick) = missed;
        var absence = presence.FindAbsence(grain.Type);
        try
        {
            if (absence < presence.Patience && !tick.IsOutdated)
            {
                tick.WasAbsent = true;
                tick.Since = time.GetTimestamp();
                tick.IsStored ??=
                    await tables.Plain.StoreMissedTickAsync(grain, name, tick.Status.CurrentTickTime, stop);
            }
            else if (absence is null && tick is { WasAbsent: true, IsOutdated: false })
            {
                await DeliverAsync(missed, stop);
            }
            else if (absence is not null || tick.IsOutdated || time.GetElapsedTime(tick.Since) > EvictionTime)
            {
                await (tick.WasAbsent ? tables.Plain.TakeMissedTickAsync(grain, name, stop) : Task.CompletedTask);
                _missed.TryRemove(missed);
            }
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            LogPostponed(failure, name, grain);
        }
    }

    /// <summary>False if another silo has taken the tick. After a failure, it counts as this silo's.</summary>
    private async Task<bool> TakeAsync(GrainId grain, string name, Tick tick, CancellationToken stop)
    {
        var isShared = tick.IsStored is true;
        tick.IsStored = null;
        return await tables.Plain.TakeMissedTickAsync(grain, name, stop) || !isShared;
    }

    /// <summary>The tick stays until it has reached its grain, so a silo that is not ready yet loses none.</summary>
    private async Task DeliverAsync(KeyValuePair<(GrainId Grain, string Name), Tick> missed, CancellationToken stop)
    {
        var ((grain, name), tick) = missed;
        var wasSent = false;
        try
        {
            // The reminder may have been removed meanwhile, registered again for another time, or have ticked.
            if (await services.GetRequiredService<IReminderTable>().ReadRow(grain, name, stop) is { } entry
                && entry.StartAt <= tick.Status.CurrentTickTime && _missed.GetValueOrDefault(missed.Key) == tick
                && await TakeAsync(grain, name, tick, stop) && !tick.IsOutdated)
            {
                wasSent = true;
                await services.GetRequiredService<IGrainFactory>().GetGrain<IRemindable>(grain)
                    .ReceiveReminder(name, tick.Status, stop);
            }
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            if ((!wasSent || IsUnreachable(failure) || presence.FindAbsence(grain.Type) is not null)
                && time.GetElapsedTime(tick.Since) < EvictionTime)
            {
                return;
            }

            LogFailed(failure, name, grain);
            if (failure is TimeoutException)
            {
                // It is repeated only if its silo has died, and its class goes away again.
                _missed.TryUpdate(missed.Key, new(tick.Status, time.GetTimestamp()) { HasTimedOut = true }, tick);
                return;
            }
        }

        _missed.TryRemove(missed);
    }

    private sealed class Tick(TickStatus status, long since)
    {
        public TickStatus Status => status;

        /// <summary>When it has failed, or when its class was last seen to be absent.</summary>
        public long Since { get; set; } = since;

        /// <summary>Only then is it repeated. Orleans does not repeat other ticks that have failed either.</summary>
        public bool WasAbsent { get; set; }

        /// <summary>True from a timeout until the silos with its class are asked whether they live.</summary>
        public bool HasTimedOut { get; set; }

        /// <summary>Null until it is written, and after it is taken. False if its reminder has no register.</summary>
        public bool? IsStored { get; set; }

        /// <summary>True if a later tick has completed.</summary>
        public bool IsOutdated { get; set; }
    }

    [LoggerMessage(3024, LogLevel.Warning,
        "No running silo has the grain type '{GrainType}'. The ticks of its reminders wait for up to {Minutes} " +
        "minutes. Start a silo that has it.")]
    private partial void LogWaiting(GrainType grainType, double minutes);

    [LoggerMessage(3025, LogLevel.Error, "The late tick of the reminder '{Name}' of grain {Grain} has failed.")]
    private partial void LogFailed(Exception failure, string name, GrainId grain);

    [LoggerMessage(3028, LogLevel.Debug,
        "The late tick of the reminder '{Name}' of grain {Grain} waits for the reminder table.")]
    private partial void LogPostponed(Exception failure, string name, GrainId grain);
}
