using CasPaxos.Registers;
using CasPaxos.Testing;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Reminders;
using Orleans.Timers;

namespace CasPaxos.Orleans.Streams.Tests;

public interface IPlannerGrain : IGrainWithIntegerKey
{
    Task RemindAsync(GrainId grain);
}

/// <summary>The tick of a reminder waits for the class of its grain (rule F15).</summary>
public sealed class MissedTickTests
{
    private readonly TestStore.Memory _store = new();
    private readonly ReminderClock _reminders = new();
    private readonly PatientClock _clock = new();

    /// <summary>Of so many reminders, some belong to each silo.</summary>
    private readonly List<GrainId> _chores =
        [.. Enumerable.Range(0, 20).Select(static _ => GrainId.Create("chore", $"{Guid.NewGuid():N}"))];

    private Func<IOutgoingGrainCallContext, Task> _filter = static call => call.Invoke();

    private bool HaveTicked => _chores.TrueForAll(static chore => ChoreGrain.CallsOf(chore) > 0);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_tick_comes_once_when_its_class_is_back_also_if_its_silo_has_ended(bool ends)
    {
        await using var node = await StartWithMissedTicksAsync();

        await (ends ? node.DisposeAsync() : ValueTask.CompletedTask);
        await using var worker = await StartAsync(hasClass: true, ends ? null : node);

        await AdvanceUntilAsync(() => HaveTicked && Missed(worker).IsEmpty && (ends || Missed(node).IsEmpty));
        Assert.All(_chores, static chore => Assert.Equal(1, ChoreGrain.CallsOf(chore)));
        Assert.Equal(0, await CountStoredAsync(worker));
    }

    [Fact]
    public async Task A_tick_is_dropped_from_its_register_if_the_class_stays_away()
    {
        await using var node = await StartWithMissedTicksAsync();

        node.Services.GetRequiredService<GrainPresence>().Patience = TimeSpan.Zero;

        await AdvanceUntilAsync(() => Missed(node).IsEmpty);
        Assert.Equal(0, await CountStoredAsync(node));
    }

    [Fact]
    public async Task A_late_tick_is_tried_again_if_the_returning_silo_cannot_be_reached_at_first()
    {
        await using var node = await StartWithMissedTicksAsync();
        var failures = 0;
        _filter = call => call.TargetId == _chores[0] && Interlocked.Increment(ref failures) <= 2
            ? throw new SiloUnavailableException()
            : call.Invoke();

        await using var worker = await StartAsync(hasClass: true, node);

        await AdvanceUntilAsync(() => HaveTicked);
        Assert.Equal(3, failures);
    }

    [Fact]
    public async Task A_late_tick_activates_a_grain_that_fails_only_once()
    {
        _chores[0] = GrainId.Create("chore", $"broken{_chores[0].Key}");
        await using var node = await StartWithMissedTicksAsync();

        await using var worker = await StartAsync(hasClass: true, node);

        await AdvanceUntilAsync(() => Missed(node).IsEmpty && Missed(worker).IsEmpty);
        Assert.Contains(3025, node.Logged.Ids.Concat(worker.Logged.Ids));
        Assert.Equal(1, ChoreGrain.CallsOf(_chores[0]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_tick_that_has_timed_out_is_repeated_only_if_its_silo_has_not_answered_since(bool answers)
    {
        var probes = 0;
        _filter = async call =>
        {
            await call.Invoke();
            var isProbe = call.MethodName == nameof(IManagementGrain.GetRuntimeStatistics);
            Interlocked.Add(ref probes, isProbe ? 1 : 0);
            _ = _chores.Contains(call.TargetId) || (isProbe && !answers) ? throw new TimeoutException() : 0;
        };
        await using var node = await StartAsync(hasClass: false);
        await using (var first = await StartAsync(hasClass: true, node))
        {
            await RemindAsync(node);
            await Eventually.HoldsAsync(() => Task.FromResult(HaveTicked && IsSettled(node) && IsSettled(first)));
            await AdvanceUntilAsync(() => probes > 0 && Missed(node).IsEmpty == answers);
        }

        await AdvanceUntilAsync(async () => answers || await CountStoredAsync(node) > 0);
        probes = 0;
        await using var worker = await StartAsync(hasClass: true, node);

        // A repeat times out too, but its class stays.
        await AdvanceUntilAsync(async () => answers || (probes > 0 && await CountStoredAsync(node) == 0));
        Assert.Equal(answers ? 1 : 2, _chores.Max(ChoreGrain.CallsOf));
    }

    private static MissedTicks Missed(SingleSilo silo) => silo.Services.GetRequiredService<MissedTicks>();

    private static bool IsSettled(SingleSilo silo) => silo.Services.GetRequiredService<FirstTicks>().IsEmpty;

    private static ValueTask<int> CountStoredAsync(SingleSilo silo) => silo.Services
        .GetRequiredService<IRegisterClient>()
        .ListReadableAsync(new(new ReminderKeys("s").Prefix) { WithValues = true }, static _ => { }, default)
        .CountAsync(static one => ReminderRecord.Read(one.Key, one.Value).MissedTick is not null);

    private Task AdvanceUntilAsync(Func<bool> holds) => AdvanceUntilAsync(() => Task.FromResult(holds()));

    private Task AdvanceUntilAsync(Func<Task<bool>> holds) => Eventually.HoldsAsync(() =>
    {
        _clock.Advance(TimeSpan.FromSeconds(1));
        return holds();
    });

    private async Task RemindAsync(SingleSilo node)
    {
        await Task.WhenAll(_chores.Select(node.Client.GetGrain<IPlannerGrain>(0).RemindAsync));
        _reminders.Start();
    }

    private async Task<SingleSilo> StartWithMissedTicksAsync()
    {
        var node = await StartAsync(hasClass: false);
        await RemindAsync(node);
        await AdvanceUntilAsync(async () => IsSettled(node) && await CountStoredAsync(node) == _chores.Count);
        Assert.Contains(3024, node.Logged.Ids);
        return node;
    }

    private Task<SingleSilo> StartAsync(bool hasClass, SingleSilo? primary = null) => new SingleSilo(_store)
    {
        Primary = primary,
        Silo = silo => silo.UseCasPaxosReminders().AddOutgoingGrainCallFilter(call => _filter(call)).Services
            .AddKeyedSingleton<TimeProvider>(ReminderTimeProviderNames.Reminders, _reminders)
            .AddSingleton(services => ActivatorUtilities.CreateInstance<MissedTicks>(services, _clock))
            .PostConfigure<GrainTypeOptions>(grains => grains.Classes.ExceptWith(hasClass ? [] : [typeof(ChoreGrain)])),
    }.StartAsync();

    /// <summary>Its timers fire, but no time elapses. So no limit ends while a test waits for a silo.</summary>
    private sealed class PatientClock : ManualClock
    {
        public override long GetTimestamp() => 0;
    }
}

public sealed class PlannerGrain(IReminderRegistry reminders) : Grain, IPlannerGrain
{
    public async Task RemindAsync(GrainId grain)
    {
        await reminders.RegisterOrUpdateReminder(grain, "monthly", TimeSpan.FromSeconds(1), TimeSpan.FromDays(30));
        await reminders.GetReminder(grain, "monthly"); // See ReminderClock.
    }
}
