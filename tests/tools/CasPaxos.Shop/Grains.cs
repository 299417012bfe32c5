using CasPaxos.Orleans.Storage;
using Orleans.EventSourcing;

namespace CasPaxos.Shop;

[GenerateSerializer]
public sealed record Order
{
    [Id(0)]
    public string? City { get; init; }

    [Id(1)]
    public long Total { get; init; }

    [Id(2)]
    public string? Note { get; init; }
}

public interface IOrderGrain : IGrainWithStringKey
{
    Task SetAsync(string? city, long total, string? note = null);

    Task<Order?> GetAsync();

    Task ClearAsync();
}

public sealed class OrderGrain([PersistentState("order")] IPersistentState<Order> order) : Grain, IOrderGrain
{
    public Task SetAsync(string? city, long total, string? note)
    {
        order.State = new() { City = city, Total = total, Note = note };
        return order.WriteStateAsync();
    }

    public async Task<Order?> GetAsync()
    {
        await order.ReadStateAsync();
        return order.RecordExists ? order.State : null;
    }

    public Task ClearAsync() => order.ClearStateAsync();
}

[GenerateSerializer]
public sealed class FirstBasket
{
    [Id(0)]
    public string Items { get; set; } = "";
}

[GenerateSerializer]
[StateVersion(2)]
public sealed class Basket
{
    [Id(0)]
    public List<string> Items { get; set; } = [];
}

public interface IBasketGrain : IGrainWithIntegerKey
{
    Task FillAsync(List<string> items);
}

public sealed class BasketGrain : Grain<Basket>, IBasketGrain
{
    public Task FillAsync(List<string> items)
    {
        State.Items = items;
        DeactivateOnIdle(); // An activation would keep its state from expiring.
        return WriteStateAsync();
    }
}

public interface IWishListGrain : IGrainWithIntegerKey;

/// <summary>Its state has the same name as a basket's, so a mirror must warn of the two.</summary>
public sealed class WishListGrain : Grain<List<string>>, IWishListGrain;

[GenerateSerializer]
public record AccountEvent;

[GenerateSerializer]
public sealed record Deposited([property: Id(0)] long Amount) : AccountEvent;

[GenerateSerializer]
public sealed class Account
{
    [Id(0)]
    public long Balance { get; set; }

    public void Apply(AccountEvent raised) => Balance += (raised as Deposited)?.Amount ?? 0;
}

public interface IAccount : IGrainWithStringKey
{
    /// <summary>An amount of 0 raises an event that is no deposit.</summary>
    Task DepositAsync(params long[] amounts);

    Task<long[]> ListAsync();

    Task ClearAsync();
}

public sealed class AccountGrain : JournaledGrain<Account, AccountEvent>, IAccount
{
    public Task DepositAsync(long[] amounts)
    {
        RaiseEvents(amounts.Select(static amount => amount == 0 ? new AccountEvent() : new Deposited(amount)));
        return ConfirmEvents();
    }

    public async Task<long[]> ListAsync()
    {
        await RefreshNow();
        return [.. (await RetrieveConfirmedEvents(0, Version)).OfType<Deposited>().Select(static one => one.Amount)];
    }

    public Task ClearAsync() => ClearLogAsync();
}
