using System.Globalization;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>Reminders that are named by numbers: "add GRAIN NUMBER", "read GRAIN" and "clear GRAIN".</summary>
internal sealed class Reminding : IFeature
{
    public void Configure(ISiloBuilder silo)
    {
    }

    public async Task<string> AnswerAsync(IServiceProvider services, string[] words)
    {
        var grain = services.GetRequiredService<IGrainFactory>().GetGrain<IRemindedGrain>(Features.Parse(words[1]));
        return words[0] == "add"
            ? (await grain.AddAsync(words[2])).ToString("O", CultureInfo.InvariantCulture)
            : string.Join(' ', await grain.ListAsync(removes: words[0] == "clear"));
    }
}

public interface IRemindedGrain : IGrainWithIntegerKey
{
    /// <returns>The time on the clock of its silo, from which the first tick is counted.</returns>
    Task<DateTimeOffset> AddAsync(string name);

    Task<string[]> ListAsync(bool removes);
}

public sealed class RemindedGrain(Witness witness) : Grain, IRemindedGrain, IRemindable
{
    public async Task<DateTimeOffset> AddAsync(string name)
    {
        var before = DateTimeOffset.UtcNow;
        await this.RegisterOrUpdateReminder(name, Timeouts.ReminderPeriod, Timeouts.ReminderPeriod);
        return new[] { before, DateTimeOffset.UtcNow }.Max();
    }

    public async Task<string[]> ListAsync(bool removes)
    {
        var reminders = await this.GetReminders();
        await Task.WhenAll(reminders.Where(_ => removes).Select(this.UnregisterReminder));
        return [.. reminders.Select(static reminder => reminder.ReminderName)];
    }

    public Task ReceiveReminder(string reminderName, TickStatus status) =>
        witness.TellAsync(Features.Reminders, reminderName);
}
