using Orleans.Streams;

namespace CasPaxos.Demo;

/// <summary>The cart of one customer.</summary>
public interface ICartGrain : IGrainWithStringKey
{
    /// <summary>Adds an order, and returns its place in the cart, from 1 on. A repeated order counts once.</summary>
    Task<int> OrderAsync(Guid order);

    /// <summary>Returns the number of orders, and how often the reminder has fired.</summary>
    Task<(int Orders, int Reminders)> CountAsync();
}

/// <summary>What a cart stores.</summary>
[GenerateSerializer]
public sealed class Cart
{
    [Id(0)]
    public List<Guid> Orders { get; } = [];

    [Id(1)]
    public int Reminders { get; set; }
}

/// <summary>Stores each order, announces it on a stream, and has a reminder.</summary>
public sealed class CartGrain([PersistentState("cart")] IPersistentState<Cart> cart) : Grain, ICartGrain, IRemindable
{
    public const string Streams = "orders";

    public static readonly TimeSpan ReminderPeriod = TimeSpan.FromSeconds(2);

    public async Task<int> OrderAsync(Guid order)
    {
        if (!cart.RecordExists)
        {
            await this.RegisterOrUpdateReminder("open cart", ReminderPeriod, ReminderPeriod);
        }

        if (!cart.State.Orders.Contains(order))
        {
            await ChangeAsync(state => state.Orders.Add(order));
        }

        var place = cart.State.Orders.IndexOf(order) + 1;
        await this.GetStreamProvider(Streams).GetStream<int>(Streams, this.GetPrimaryKeyString()).OnNextAsync(place);
        return place;
    }

    public Task<(int Orders, int Reminders)> CountAsync() =>
        Task.FromResult((cart.State.Orders.Count, cart.State.Reminders));

    public Task ReceiveReminder(string reminderName, TickStatus status) => ChangeAsync(state => state.Reminders++);

    /// <summary>After a failed write, the memory has what the storage may lack. So the activation must end.</summary>
    private async Task ChangeAsync(Action<Cart> change)
    {
        change(cart.State);
        try
        {
            await cart.WriteStateAsync();
        }
        catch
        {
            DeactivateOnIdle();
            throw;
        }
    }
}
