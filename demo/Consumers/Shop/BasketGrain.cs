namespace Shop;

public interface IBasketGrain : IGrainWithIntegerKey
{
    /// <summary>Stores the item, and registers a reminder of it. A caller may repeat this.</summary>
    Task AddAsync(string item);

    /// <summary>Keeps the wish in memory. It is stored when the grain is deactivated.</summary>
    Task WishAsync(string wish);

    Task<BasketView> ReadAsync();
}

/// <param name="Reminded">True if a reminder has reached this activation.</param>
[GenerateSerializer]
public sealed record BasketView(string[] Items, string? Wish, string[] Reminders, bool Reminded);

[GenerateSerializer]
public sealed class Basket
{
    [Id(0)]
    public HashSet<string> Items { get; set; } = [];

    [Id(1)]
    public string? Wish { get; set; }
}

/// <summary>An ordinary grain with a persistent state and reminders.</summary>
public sealed class BasketGrain([PersistentState("basket")] IPersistentState<Basket> basket)
    : Grain, IBasketGrain, IRemindable
{
    /// <summary>Shorter than Orleans allows by default, so that nobody must wait a minute to see a tick.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    private string? _wish;
    private bool _reminded;

    public async Task AddAsync(string item)
    {
        basket.State.Items.Add(item);
        try
        {
            await basket.WriteStateAsync();
        }
        catch
        {
            DeactivateOnIdle(); // The next activation reads what is stored.
            throw;
        }

        await this.RegisterOrUpdateReminder(item, Period, Period);
    }

    public Task WishAsync(string wish)
    {
        _wish = wish;
        return Task.CompletedTask;
    }

    public async Task<BasketView> ReadAsync() => new(
        [.. basket.State.Items.Order()],
        basket.State.Wish,
        [.. (await this.GetReminders()).Select(reminder => reminder.ReminderName).Order()],
        _reminded);

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        _reminded = true;
        return Task.CompletedTask;
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        if (_wish is not null)
        {
            await Task.Delay(100, cancellationToken); // Stands for other work, such as a call of another service.
            basket.State.Wish = _wish;
            await basket.WriteStateAsync(cancellationToken);
        }
    }
}
