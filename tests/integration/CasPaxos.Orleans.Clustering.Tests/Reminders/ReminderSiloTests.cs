using System.Collections.Concurrent;
using CasPaxos.Orleans.Clustering.Tests;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Reminders.Tests;

/// <summary>A grain with reminders.</summary>
public interface IRemindedGrain : IGrainWithStringKey
{
    /// <summary>Registers a reminder that is due soon.</summary>
    Task RemindAsync(string name);

    /// <summary>Returns the names of the grain's reminders.</summary>
    Task<IReadOnlyList<string>> ListAsync();

    /// <summary>Removes a reminder.</summary>
    Task ForgetAsync(string name);
}

/// <summary>Counts its reminders.</summary>
public sealed class RemindedGrain : Grain, IRemindedGrain, IRemindable
{
    internal static readonly ConcurrentDictionary<string, int> Reminded = new();

    public Task RemindAsync(string name) =>
        this.RegisterOrUpdateReminder(name, TimeSpan.FromMilliseconds(200), TimeSpan.FromMinutes(1));

    public async Task<IReadOnlyList<string>> ListAsync() =>
        [.. (await this.GetReminders()).Select(reminder => reminder.ReminderName)];

    public async Task ForgetAsync(string name) =>
        await this.UnregisterReminder((await this.GetReminder(name))!);

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        Reminded.AddOrUpdate(reminderName, 1, (_, count) => count + 1);
        return Task.CompletedTask;
    }
}

/// <summary>Reminders of a real silo, in its own register service and directly in databases.</summary>
[Collection(DatabasesCollection.Name)]
[Trait("Category", "Slow")]
public sealed class ReminderSiloTests(RegisterDatabases databases)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_grain_is_reminded_also_by_a_silo_that_starts_later(bool passive)
    {
        RegisterDatabases.Need();
        var (service, name) = (Make.Name(), Guid.NewGuid().ToString("n"));
        await using (var first = await StartAsync(databases.Postgres, service, passive))
        {
            var grain = first.Client.GetGrain<IRemindedGrain>("g");
            await grain.RemindAsync(name);
            await grain.RemindAsync(name + "-forgotten");
            await UntilAsync(name, 1);
            await grain.ForgetAsync(name + "-forgotten");
        }

        await using var second = await StartAsync(databases.Postgres, service, passive);
        var same = second.Client.GetGrain<IRemindedGrain>("g");

        Assert.Equal([name], await same.ListAsync());
        await same.RemindAsync(name);
        await UntilAsync(name, 2);
    }

    private static Task<TestSilo> StartAsync(PostgresTestCluster postgres, string service, bool passive) =>
        TestSilo.StartAsync(new()
        {
            Store = passive ? new TestStore.Given() : new TestStore.Postgres(postgres),
            ServiceId = service,
            Configure = silo => silo
                .Configure<ReminderOptions>(options => options.MinimumReminderPeriod = TimeSpan.FromSeconds(1))
                .UseCasPaxosReminders(options => Make.Databases(options, passive ? postgres.ConnectionStrings : [])),
        });

    private static Task UntilAsync(string name, int times) => Eventually.HoldsAsync(
        () => Task.FromResult(RemindedGrain.Reminded.GetValueOrDefault(name) >= times));
}
