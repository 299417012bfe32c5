using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Reminders;

namespace CasPaxos.Orleans.Reminders.Tests;

public interface IPlannerGrain : IGrainWithStringKey
{
    Task PlanAsync(string name, TimeSpan due, TimeSpan period);

    Task<string[]> ListAsync();

    Task ForgetAsync(string name);
}

[GrainType("test/planner")]
public sealed class PlannerGrain(ConcurrentQueue<string> ticks) : Grain, IPlannerGrain, IRemindable
{
    public Task PlanAsync(string name, TimeSpan due, TimeSpan period) =>
        this.RegisterOrUpdateReminder(name, due, period);

    public async Task<string[]> ListAsync() => [.. (await this.GetReminders()).Select(one => one.ReminderName).Order()];

    public async Task ForgetAsync(string name) => await this.UnregisterReminder((await this.GetReminder(name))!);

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        ticks.Enqueue(reminderName);
        return Task.CompletedTask;
    }
}

/// <summary>What Orleans does with a reminder only after the table has stored it.</summary>
public sealed class FirstTickTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly ConcurrentQueue<string> _ticks = [];
    private readonly ShiftedClock _clock = new();
    private readonly RegisterClient _registers = new TestStore.Memory().Connect();

    [Fact]
    public async Task The_first_tick_comes_once_for_each_short_due_time_and_again_after_an_update()
    {
        await using var silo = await StartAsync();
        string[] names = ["0", "1", "2", "3", "5", "20", "300"];

        for (var round = 1; round <= 2; round++)
        {
            foreach (var name in names)
            {
                var due = TimeSpan.FromMilliseconds(int.Parse(name, CultureInfo.InvariantCulture));
                await Planner(silo).PlanAsync(name, due, Day);
            }

            await SettledAsync(silo, ticks: round * names.Length);
        }

        Assert.Equal(names.Concat(names).Order(), _ticks.Order());
    }

    [Fact]
    public async Task The_next_silo_delivers_only_the_first_ticks_that_are_still_owed()
    {
        await using (var first = await StartAsync())
        {
            await Planner(first).PlanAsync("done", TimeSpan.Zero, Day);
            await SettledAsync(first, ticks: 1);
            await Planner(first).PlanAsync("owed", TimeSpan.FromHours(1), Day);
            await Planner(first).PlanAsync("forgotten", TimeSpan.FromHours(1), Day);
            await Planner(first).ForgetAsync("forgotten");
            await first.Get<IReminderTable>().UpsertRow(new()
            {
                GrainId = Planner(first).GetGrainId(), ReminderName = "copied", StartAt = DateTime.UtcNow, Period = Day,
            });
        }

        _clock.Shift = TimeSpan.FromHours(2);
        await using var second = await StartAsync();

        await SettledAsync(second, ticks: 2);
        Assert.Equal(["done", "owed"], _ticks);
    }

    [Fact]
    public async Task A_period_of_zero_changes_nothing_and_a_stored_one_can_be_replaced_and_unregistered()
    {
        await using var silo = await StartAsync();
        var grain = Planner(silo);
        var table = silo.Get<IReminderTable>();
        await grain.PlanAsync("kept", Day, Day);

        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => grain.PlanAsync("kept", Day, TimeSpan.Zero));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => grain.PlanAsync("new", Day, TimeSpan.Zero));
        foreach (var name in (string[])["removed", "replaced"])
        {
            await _registers.PutAsync(new ReminderKeys("s").Of(grain.GetGrainId(), name), Encoding.UTF8.GetBytes(
                $$"""{"format":2,"grain":"test/planner/g","name":"{{name}}","period":"00:00:00","eTag":"a"}"""));
        }

        Assert.Equal(Day, Assert.Single((await table.ReadRows(0, 0)).Reminders).Period);
        Assert.Equal(["kept", "removed", "replaced"], await grain.ListAsync());
        await grain.ForgetAsync("removed");
        await grain.PlanAsync("replaced", Day, Day);
        Assert.Equal(["kept", "replaced"], (await table.ReadRows(0, 0)).Reminders.Select(row => row.ReminderName));
    }

    private static IPlannerGrain Planner(TestSilo silo) => silo.Client.GetGrain<IPlannerGrain>("g");

    private Task SettledAsync(TestSilo silo, int ticks) => Eventually.HoldsAsync(
        () => Task.FromResult(_ticks.Count >= ticks && silo.Get<FirstTicks>().IsEmpty));

    private Task<TestSilo> StartAsync() => TestSilo.StartAsync(new()
    {
        Store = new TestStore.Given(_registers),
        ServiceId = "s",
        Configure = silo => silo.UseCasPaxosReminders()
            .Configure<ReminderOptions>(options => options.MinimumReminderPeriod = TimeSpan.Zero)
            .Services.AddSingleton(_ticks).AddKeyedSingleton<TimeProvider>(ReminderTimeProviderNames.Reminders, _clock),
    });

    private sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;
    }
}
