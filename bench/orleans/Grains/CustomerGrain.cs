namespace CasPaxos.Bench;

/// <summary>A grain with a state as applications have it: many similar objects, of which a call changes one.</summary>
[Alias("bench.ICustomerGrain")]
public interface ICustomerGrain : IGrainWithStringKey
{
    /// <summary>Replaces one of so many orders, and may then end the activation.</summary>
    [Alias("Edit")]
    Task EditAsync(int orders, bool leaves);
}

/// <summary>An order of a customer.</summary>
[GenerateSerializer, Alias("bench.Order")]
public sealed record Order(Guid Id, DateTime PlacedAt, string Product, int Quantity, decimal Price, string Status);

/// <summary>The state of a customer.</summary>
[GenerateSerializer, Alias("bench.CustomerState")]
public sealed class CustomerState
{
    /// <summary>Counts the calls.</summary>
    [Id(0)]
    public long Edits { get; set; }

    /// <summary>The orders.</summary>
    [Id(1)]
    public List<Order> Orders { get; init; } = [];
}

internal sealed class CustomerGrain([PersistentState("s")] IPersistentState<CustomerState> state)
    : Grain, ICustomerGrain
{
    private static readonly string[] Statuses = ["Placed", "Paid", "Shipped", "Delivered", "Returned"];

    public async Task EditAsync(int orders, bool leaves)
    {
        while (state.State.Orders.Count < orders)
        {
            state.State.Orders.Add(NewOrder());
        }

        state.State.Orders[Random.Shared.Next(orders)] = NewOrder();
        state.State.Edits++;
        await state.WriteStateAsync();
        if (leaves)
        {
            DeactivateOnIdle();
        }
    }

    private static Order NewOrder() => new(
        Guid.NewGuid(),
        DateTime.UtcNow.AddSeconds(-Random.Shared.Next(30_000_000)),
        $"product-{Random.Shared.Next(5000)}",
        Random.Shared.Next(1, 9),
        Random.Shared.Next(100, 99_999) / 100m,
        Statuses[Random.Shared.Next(Statuses.Length)]);
}
