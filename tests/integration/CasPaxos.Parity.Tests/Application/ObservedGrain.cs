using Microsoft.Extensions.DependencyInjection;
using Orleans.DurableJobs;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Orleans.Timers;

namespace CasPaxos.Parity.Tests;

public interface IObservedGrain : IGrainWithStringKey
{
    Task WriteAsync();

    /// <summary>Asks for one tick and one job.</summary>
    Task PlanAsync();

    Task CloseAsync();
}

/// <summary>Reports what happens to it. Its key says how it subscribes, and whether it can activate.</summary>
public sealed class ObservedGrain(
    [PersistentState("observed")] IPersistentState<List<string>> stored, IServiceProvider services)
    : Grain, IObservedGrain, IRemindable, IDurableJobHandler
{
    public const string Namespace = "observed";

    private StreamSubscriptionHandle<string>? _subscription;

    private Observations Seen => services.GetRequiredService<Observations>();

    private string Key => this.GetPrimaryKeyString();

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        Seen.Count($"activation {Key}");
        var stream = this.GetStreamProvider(Seen.Streams).GetStream<string>(Namespace, Key);
        if (Key.EndsWith("subscriber", StringComparison.Ordinal))
        {
            _subscription = await stream.SubscribeAsync((_, _) => StoreAsync("event"), StartOf("rewinding")!);
        }

        if (Key.Contains("resuming", StringComparison.Ordinal))
        {
            _subscription = await _subscription!.ResumeAsync((_, _) => StoreAsync("event"), StartOf("resuming"));
        }

        if (Key.StartsWith("failing", StringComparison.Ordinal))
        {
            throw new InvalidOperationException("A service is down.");
        }
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        // The reason of a deactivation at a silo's stop depends on where the grain and its directory entry are.
        Seen.Count($"deactivation {Key}");
        return reason.ReasonCode == DeactivationReasonCode.ApplicationRequested && _subscription is not null
            ? _subscription.UnsubscribeAsync()
            : Task.CompletedTask;
    }

    public Task WriteAsync() => StoreAsync("write");

    public async Task PlanAsync()
    {
        var reminders = services.GetRequiredService<IReminderRegistry>();
        foreach (var grain in (GrainId[])[this.GetGrainId(), GrainId.Create("observed", "failing sleeper")])
        {
            await reminders.RegisterOrUpdateReminder(grain, "daily", TimeSpan.FromSeconds(1), TimeSpan.FromDays(1));
            await reminders.GetReminder(grain, "daily"); // See ReminderClock.
        }

        await services.GetRequiredService<ILocalDurableJobManager>().ScheduleJobAsync(
            new() { Target = this.GetGrainId(), JobName = "once", DueTime = DateTimeOffset.UtcNow }, default);
    }

    public Task CloseAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public Task ReceiveReminder(string reminderName, TickStatus status) => StoreAsync("tick");

    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken) =>
        StoreAsync("job");

    /// <summary>No queue has this token.</summary>
    private EventSequenceTokenV2? StartOf(string word) =>
        Key.Contains(word, StringComparison.Ordinal) ? new(1_000_000) : null;

    private async Task StoreAsync(string what)
    {
        stored.State.Add(what);
        await stored.WriteStateAsync();
        Seen.Count($"{what} {Key}");
    }
}
