namespace CasPaxos.Orleans.Chaos;

/// <summary>A grain of the application that moves in.</summary>
internal interface IDiaryGrain : IGrainWithStringKey
{
    /// <summary>Does what <see cref="Diary.ApplyAsync"/> does, with the state that this activation has.</summary>
    Task<string> ApplyAsync(string verb, string text);

    Task RemindAsync(string name, bool isWanted);

    /// <summary>The names of the stored reminders, in order.</summary>
    Task<string> ListRemindersAsync();

    Task<bool> WasRemindedAsync();
}

/// <summary>The state of a <see cref="DiaryGrain"/>.</summary>
[GenerateSerializer]
internal sealed class Diary
{
    public const string Name = "diary";
    public const string Absent = "absent";
    public const string Cleared = "cleared";

    [Id(0)]
    public string Text { get; set; } = "";

    /// <summary>Appends a text, clears the state or reads it. A state that seems absent is read, not cleared.</summary>
    /// <returns>The text afterwards, <see cref="Absent"/> or <see cref="Cleared"/>.</returns>
    public static async Task<string> ApplyAsync(
        string verb, string text, Func<(Diary State, bool Exists)> held, Func<string, Task> storage)
    {
        if (verb == "append")
        {
            held().State.Text += text;
            await storage("write");
        }
        else if (verb == "clear" && held().Exists)
        {
            await storage("clear");
            return Cleared;
        }
        else
        {
            await storage("read");
        }

        return held() is (var state, true) ? state.Text : Absent;
    }
}

/// <summary>It keeps its state and its reminder handles in memory, also while the registers take over.</summary>
internal sealed class DiaryGrain([PersistentState(Diary.Name)] IPersistentState<Diary> diary)
    : Grain, IDiaryGrain, IRemindable
{
    public static readonly TimeSpan Period = Application.Defaults.ReminderPeriodOr(seconds: 10);

    private readonly Dictionary<string, IGrainReminder> _handles = [];
    private bool _wasReminded;

    public async Task<string> ApplyAsync(string verb, string text)
    {
        try
        {
            return await Diary.ApplyAsync(verb, text, () => (diary.State, diary.RecordExists), step => step switch
            {
                "write" => diary.WriteStateAsync(),
                "clear" => diary.ClearStateAsync(),
                _ => diary.ReadStateAsync(),
            });
        }
        catch
        {
            DeactivateOnIdle(); // The state in memory has a text that may not be stored.
            throw;
        }
    }

    public async Task RemindAsync(string name, bool isWanted)
    {
        _handles.Remove(name, out var handle);
        if (isWanted)
        {
            _handles[name] = await this.RegisterOrUpdateReminder(name, Period, Period);
        }
        else if ((handle ?? await this.GetReminder(name)) is { } reminder)
        {
            await this.UnregisterReminder(reminder);
        }
    }

    public async Task<string> ListRemindersAsync() =>
        string.Join(' ', (await this.GetReminders()).Select(static one => one.ReminderName).Order());

    public Task<bool> WasRemindedAsync() => Task.FromResult(_wasReminded);

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        _wasReminded = true;
        return Task.CompletedTask;
    }
}
