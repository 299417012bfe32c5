using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Reminders;
using Orleans.Reminders.Diagnostics;

namespace CasPaxos.Orleans;

/// <summary>
/// Delivers the first tick of a reminder if Orleans skips it. Orleans plans a reminder after it has been written or
/// loaded, and waits for a whole period if the due time has passed by then. The reminder's register says that the tick
/// is owed until it has come, so the next silo that loads the reminder knows it too. Safe for concurrent use.
/// </summary>
internal sealed partial class FirstTicks(
    IServiceProvider services,
    ReminderMove tables,
    MissedTicks missed,
    ILocalSiloDetails silo,
    IOptions<ReminderOptions> options,
    [FromKeyedServices(ReminderTimeProviderNames.Reminders)] TimeProvider time,
    ILogger<FirstTicks> logger) : IObserver<ReminderEvents.ReminderEvent>, IDisposable
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(0.5);

    /// <summary>Orleans may plan a tick just in time, and tell us just too late. It then fires at once.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    /// <summary>Longer than Orleans needs to plan a reminder that it has got from the table.</summary>
    private static readonly TimeSpan Planning = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan FarewellMax = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<(GrainId Grain, string Name), Tick> _owed = [];

    /// <summary>Needs no disposal, because it has no timer.</summary>
    private readonly CancellationTokenSource _stop = new();

    private enum Stage
    {
        Owed,
        Firing,
        Fired,
    }

    /// <summary>True if no tick is owed soon, and all that have come are stored as such.</summary>
    public bool IsEmpty => _owed.IsEmpty;

    private bool IsActive => services.GetRequiredService<ISiloStatusOracle>().CurrentStatus == SiloStatus.Active;

    private DateTime Now => time.GetUtcNow().UtcDateTime;

    /// <summary>Listens before Orleans loads reminders, and delivers while the silo is active.</summary>
    public void Participate(ISiloLifecycle lifecycle)
    {
        tables.Plain.OnFirstTickOwed = Notice;
        _stop.Token.Register(ReminderEvents.AllEvents.Subscribe(this).Dispose);
        lifecycle.Subscribe(nameof(FirstTicks), ServiceLifecycleStage.ApplicationServices, StartAsync, StopAsync);

        Task StartAsync(CancellationToken cancellationToken)
        {
            Detached.Run(RunAsync).Ignore();
            return Task.CompletedTask;
        }
    }

    public void OnNext(ReminderEvents.ReminderEvent value)
    {
        // The events of all silos in this process arrive here.
        if (silo.SiloAddress.Equals(value.SiloAddress)
            && _owed.TryGetValue((value.GrainId, value.ReminderName), out var tick))
        {
            lock (tick.Gate)
            {
                Follow(tick, value);
            }

            Advance(tick);
        }
    }

    public void OnError(Exception error)
    {
    }

    public void OnCompleted()
    {
    }

    public void Dispose() => _stop.Cancel();

    /// <summary>A distant tick is left to a later reading of the table, as Orleans does.</summary>
    private void Notice(ReminderEntry entry, bool isWritten)
    {
        var left = entry.StartAt - Now;
        if (left - Planning <= options.Value.ReminderLoadingWindow)
        {
            var key = (entry.GrainId, entry.ReminderName);
            var tick = new Tick(entry) { IsSkipped = left < TimeSpan.Zero, IsNear = left <= Planning };

            // A listing may be older than a registration that has ended meanwhile. If it is newer, the known tick is
            // dropped when it is due, and the next listing brings this one again.
            var kept = _owed.AddOrUpdate(
                key, tick, (_, known) => isWritten && known.Entry.ETag != entry.ETag ? tick : known);
            kept.IsNear |= tick.IsNear;
        }
    }

    private void Follow(Tick tick, ReminderEvents.ReminderEvent value)
    {
        switch (value)
        {
            case ReminderEvents.LocalReminderTickWaitArmed armed:
                tick.Timer = Now <= tick.Entry.StartAt ? armed.Identity : tick.Timer;
                tick.DueSince = null;
                break;
            case ReminderEvents.LocalReminderScheduleChanged:
                tick.Timer = null;
                break;
            case ReminderEvents.LocalReminderStopped stopped when stopped.Identity == tick.Timer:
                if (tick.Stage == Stage.Owed)
                {
                    Forget(tick); // It is removed, or another silo's.
                }

                break;
            case ReminderEvents.Unregistered:
                Forget(tick);
                break;
            case ReminderEvents.TickFiring firing when tick.IsOf(firing.Status) && tick.Stage == Stage.Owed:
                tick.Stage = Stage.Firing;
                break;
            case ReminderEvents.TickCompleted completed when tick.IsOf(completed.Status):
                tick.Stage = Stage.Fired;
                break;
            case ReminderEvents.TickFailed failed when tick.IsOf(failed.Status):
                missed.KeepFirst(failed.GrainId, failed.ReminderName, failed.Status, failed.Exception);
                tick.Stage = Stage.Fired;
                break;
        }
    }

    private async Task RunAsync()
    {
        using var timer = new PeriodicTimer(LookInterval);
        while (await timer.WaitForNextTickAsync(_stop.Token))
        {
            foreach (var (_, tick) in _owed)
            {
                Advance(tick);
            }
        }
    }

    /// <summary>A tick that has come, but is not stored as such, would come again on the next silo.</summary>
    private async Task StopAsync(CancellationToken cancellationToken)
    {
        await Task.WhenAll(_owed.Values.Select(static tick => tick.Work)).WaitAsync(FarewellMax, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _stop.CancelAsync();
    }

    private void Advance(Tick tick)
    {
        lock (tick.Gate)
        {
            if (!tick.Work.IsCompleted || !IsCurrent(tick))
            {
                return;
            }

            if (tick.Stage == Stage.Owed && tick.Timer is null && Now > tick.Entry.StartAt)
            {
                tick.DueSince ??= Stopwatch.GetTimestamp();
                if (!tick.IsNear)
                {
                    Forget(tick); // Orleans has never planned it here, so it may be another silo's by now.
                }
                else if (IsActive && (tick.IsSkipped || Stopwatch.GetElapsedTime(tick.DueSince.Value) >= Grace))
                {
                    tick.Work = Detached.Run(() => FinishAsync(tick));
                }
            }
            else if (MaySettle(tick))
            {
                tick.Work = Detached.Run(() => FinishAsync(tick));
            }
        }
    }

    private async Task FinishAsync(Tick tick)
    {
        try
        {
            if (tick.Stage == Stage.Owed && !await tables.Plain.OwesFirstTickAsync(tick.Entry, _stop.Token))
            {
                Forget(tick);
                return;
            }

            if (TryBegin(tick))
            {
                await DeliverAsync(tick);
            }

            if (MaySettle(tick))
            {
                await tables.Plain.SettleFirstTickAsync(tick.Entry, _stop.Token);
                Forget(tick);
            }
        }
        catch (InvalidDataException)
        {
            Forget(tick); // Each reading of the table reports the register.
        }
        catch (Exception failure) when (!_stop.IsCancellationRequested)
        {
            LogPostponed(failure, tick.Key.Name, tick.Key.Grain);
        }
    }

    private bool TryBegin(Tick tick)
    {
        lock (tick.Gate)
        {
            var begins = tick.Stage == Stage.Owed && IsCurrent(tick);
            tick.Stage = begins ? Stage.Firing : tick.Stage;
            return begins;
        }
    }

    private async Task DeliverAsync(Tick tick)
    {
        var status = new TickStatus(tick.Entry.StartAt, tick.Entry.Period, Now);
        try
        {
            await services.GetRequiredService<IGrainFactory>().GetGrain<IRemindable>(tick.Key.Grain)
                .ReceiveReminder(tick.Key.Name, status, _stop.Token);
        }
        catch (Exception failure) when (!_stop.IsCancellationRequested)
        {
            LogFailed(failure, tick.Key.Name, tick.Key.Grain);
            missed.KeepFirst(tick.Key.Grain, tick.Key.Name, status, failure);
        }

        tick.Stage = Stage.Fired;
    }

    /// <summary>
    /// A running silo repeats a failed tick from its memory. If the register still owed it, a silo that joins with the
    /// grain's class would deliver it too. A silo that stops leaves it to the next one.
    /// </summary>
    private bool MaySettle(Tick tick) =>
        tick.Stage == Stage.Fired && (IsActive || !missed.Holds(tick.Key.Grain, tick.Key.Name));

    private bool IsCurrent(Tick tick) => _owed.GetValueOrDefault(tick.Key) == tick;

    private void Forget(Tick tick) => _owed.TryRemove(KeyValuePair.Create(tick.Key, tick));

    [LoggerMessage(3026, LogLevel.Error, "The first tick of the reminder '{Name}' of grain {Grain} has failed.")]
    private partial void LogFailed(Exception failure, string name, GrainId grain);

    [LoggerMessage(3027, LogLevel.Debug,
        "The first tick of the reminder '{Name}' of grain {Grain} waits for the reminder table.")]
    private partial void LogPostponed(Exception failure, string name, GrainId grain);

    private sealed class Tick(ReminderEntry entry)
    {
        public Lock Gate { get; } = new();

        public ReminderEntry Entry => entry;

        public (GrainId Grain, string Name) Key => (entry.GrainId, entry.ReminderName);

        /// <summary>True if it was overdue before Orleans could plan it.</summary>
        public bool IsSkipped { get; init; }

        /// <summary>True if Orleans has got it from the table shortly before it is due, or later.</summary>
        public bool IsNear { get; set; }

        /// <summary>Orleans' timer, if that waits for the first tick.</summary>
        public object? Timer { get; set; }

        /// <summary>When it was first seen to be due without a timer.</summary>
        public long? DueSince { get; set; }

        public Stage Stage { get; set; }

        public Task Work { get; set; } = Task.CompletedTask;

        public bool IsOf(TickStatus status) => status.FirstTickTime == entry.StartAt;
    }
}
