namespace CasPaxos.Orleans.Chaos;

/// <summary>A grain of an application, with a state and a reminder.</summary>
internal interface ITallyGrain : IGrainWithIntegerKey
{
    /// <summary>Adds one to the stored number, and returns it.</summary>
    Task<long> AddAsync();

    /// <summary>Registers the reminder.</summary>
    Task RemindAsync();

    /// <summary>True if the reminder has fired in this activation.</summary>
    Task<bool> WasRemindedAsync();
}

/// <summary>The state of a <see cref="TallyGrain"/>.</summary>
[GenerateSerializer]
internal sealed class Tally
{
    [Id(0)]
    public long Count { get; set; }
}

/// <summary>Counts. It is often activated again, so that it uses the directory and reads its state.</summary>
internal sealed class TallyGrain([PersistentState("tally")] IPersistentState<Tally> tally)
    : Grain, ITallyGrain, IRemindable
{
    public static readonly TimeSpan Period = Application.Defaults.ReminderPeriodOr(seconds: 3);

    private bool _wasReminded;

    public async Task<long> AddAsync()
    {
        tally.State.Count++;
        await tally.WriteStateAsync();
        if (tally.State.Count % 5 == 0)
        {
            DeactivateOnIdle();
        }

        return tally.State.Count;
    }

    public Task RemindAsync() => this.RegisterOrUpdateReminder("tally", Period, Period);

    public Task<bool> WasRemindedAsync() => Task.FromResult(_wasReminded);

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        _wasReminded = true;
        return Task.CompletedTask;
    }
}
