namespace CasPaxos.Parity.Tests;

[GenerateSerializer]
public sealed class Ticks
{
    [Id(0)]
    public List<string> Names { get; set; } = [];
}

public interface IClock : IResident
{
    Task RemindAsync(string name, TimeSpan due, TimeSpan period);

    Task ForgetAsync(string name);

    Task<string[]> RemindersAsync();

    /// <summary>Starts a timer that ends itself after so many ticks.</summary>
    Task StartTimerAsync(int ticks);

    /// <summary>Returns the name of the reminder or timer for each stored tick.</summary>
    Task<string[]> TicksAsync();
}

public interface IClockGrain : IClock, IGrainWithStringKey;

public interface IFrontOfficeGrain : IClock, IGrainWithStringKey;

public interface IBackOfficeGrain : IClock, IGrainWithStringKey;

/// <summary>Stores every tick of its reminders and timers.</summary>
public abstract class Clock(IPersistentState<Ticks> stored) : Resident, IClock, IRemindable
{
    private IGrainTimer? _timer;

    public Task RemindAsync(string name, TimeSpan due, TimeSpan period) =>
        this.RegisterOrUpdateReminder(name, due, period);

    public async Task ForgetAsync(string name) => await this.UnregisterReminder((await this.GetReminder(name))!);

    public async Task<string[]> RemindersAsync() =>
        [.. (await this.GetReminders()).Select(reminder => reminder.ReminderName).Order(StringComparer.Ordinal)];

    public Task StartTimerAsync(int ticks)
    {
        _timer = this.RegisterGrainTimer(
            async () =>
            {
                await StoreAsync("timer");
                if (--ticks == 0)
                {
                    _timer!.Dispose();
                }
            },
            TimeSpan.Zero,
            TimeSpan.FromMilliseconds(10));
        return Task.CompletedTask;
    }

    public Task<string[]> TicksAsync() => Task.FromResult(stored.State.Names.ToArray());

    public Task ReceiveReminder(string reminderName, TickStatus status) => StoreAsync(reminderName);

    private Task StoreAsync(string name)
    {
        stored.State.Names.Add(name);
        return stored.WriteStateAsync();
    }
}

public sealed class ClockGrain([PersistentState("ticks")] IPersistentState<Ticks> stored) : Clock(stored), IClockGrain;

/// <summary>Exists on every silo except that of the back office.</summary>
public sealed class FrontOfficeGrain([PersistentState("ticks")] IPersistentState<Ticks> stored)
    : Clock(stored), IFrontOfficeGrain;

/// <summary>Exists only on the silo of the back office.</summary>
public sealed class BackOfficeGrain([PersistentState("ticks")] IPersistentState<Ticks> stored)
    : Clock(stored), IBackOfficeGrain;

public interface IDraftGrain : IResident, IGrainWithStringKey
{
    /// <summary>Changes the text in memory only.</summary>
    Task EditAsync(string text);

    Task<string?> ReadAsync();

    Task<string[]> RemindersAsync();
}

/// <summary>Stores its text only when it is deactivated, and then registers a reminder with this name.</summary>
public sealed class DraftGrain([PersistentState("draft")] IPersistentState<Note> draft)
    : Resident, IDraftGrain, IRemindable
{
    private bool _isEdited;

    public Task EditAsync(string text)
    {
        (draft.State.Text, _isEdited) = (text, true);
        return Task.CompletedTask;
    }

    public Task<string?> ReadAsync() => Task.FromResult(draft.State.Text);

    public async Task<string[]> RemindersAsync() =>
        [.. (await this.GetReminders()).Select(reminder => reminder.ReminderName)];

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        if (_isEdited)
        {
            await Task.Delay(100, cancellationToken); // Grains that have nothing to do are gone after this.
            await draft.WriteStateAsync(cancellationToken);
            await this.RegisterOrUpdateReminder(draft.State.Text!, TimeSpan.FromHours(1), TimeSpan.FromHours(1));
        }
    }
}
