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
        if (words[0] != "add")
        {
            return string.Join(' ', await grain.ListAsync(removes: words[0] == "clear"));
        }

        // Orleans takes the first tick from the clock of the silo that owns the reminder. The grain may be elsewhere.
        await grain.AddAsync(words[2]);
        var row = await services.GetRequiredService<IReminderTable>().ReadRow(grain.GetGrainId(), words[2]);
        return (row?.StartAt ?? DateTime.UnixEpoch).ToString("u", CultureInfo.InvariantCulture);
    }
}

public interface IRemindedGrain : IGrainWithIntegerKey
{
    Task AddAsync(string name);

    Task<string[]> ListAsync(bool removes);
}

public sealed class RemindedGrain(Reporter reporter) : Grain, IRemindedGrain, IRemindable
{
    public Task AddAsync(string name) =>
        this.RegisterOrUpdateReminder(name, Timeouts.ReminderPeriod, Timeouts.ReminderPeriod);

    public async Task<string[]> ListAsync(bool removes)
    {
        var reminders = await this.GetReminders();
        await Task.WhenAll(reminders.Where(_ => removes).Select(this.UnregisterReminder));
        return [.. reminders.Select(static reminder => reminder.ReminderName)];
    }

    public Task ReceiveReminder(string reminderName, TickStatus status) =>
        reporter.TellAsync(Features.Reminders, reminderName);
}
