using CasPaxos.Orleans.Storage;
using Orleans.EventSourcing;
using Orleans.Providers;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Journals.Tests.Rehearsing;

public interface IRehearsedGrain : IGrainWithStringKey
{
    /// <summary>Writes the state as it is, or raises as many events.</summary>
    Task SaveAsync(int events = 0);
}

#pragma warning disable ORLEANS0004 // The member without an id is the point.
[GenerateSerializer]
#pragma warning restore ORLEANS0004
public sealed class Basket
{
    [Id(0)]
    public int Count { get; set; }

    [Id(1)]
    public string? Note { get; set; }

    [Id(2)]
    public IRehearsedGrain? Friend { get; set; }

    /// <summary>Only JSON keeps it.</summary>
    public string? Coupon { get; set; }
}

[GenerateSerializer]
public sealed class WiderBasket
{
    [Id(0)]
    public int Count { get; set; }

    [Id(7)]
    public int Points { get; set; }
}

[GenerateSerializer]
public sealed class TextBasket
{
    [Id(0)]
    public string? Count { get; set; }
}

[GenerateSerializer, StateVersion(2)]
public sealed record BasketV2(int Share);

[GenerateSerializer]
public sealed class Purse
{
    [Id(0)]
    public int Sum { get; set; }

    public void Apply(Counted counted) =>
        Sum += counted.Number >= 0 ? counted.Number : throw new ArgumentException("The secret is negative.");
}

/// <summary>A service that a transition needs.</summary>
public sealed record Tariff(int Factor);

public abstract class SavingGrain<T>(IPersistentState<T> state) : Grain, IRehearsedGrain
{
    public Task SaveAsync(int events = 0) => state.WriteStateAsync();
}

public sealed class BasketGrain([PersistentState("state")] IPersistentState<Basket> state) : SavingGrain<Basket>(state);

public sealed class UpgradedGrain([PersistentState("state")] IPersistentState<BasketV2> state)
    : SavingGrain<BasketV2>(state);

public sealed class BoxGrain<T>([PersistentState("state")] IPersistentState<T> state) : SavingGrain<T>(state);

[StorageProvider(ProviderName = "packed")]
public sealed class PackedGrain : Grain<Basket>, IRehearsedGrain
{
    public Task SaveAsync(int events = 0) => WriteStateAsync();
}

public sealed class TradeGrain([TransactionalState("state")] ITransactionalState<Basket> state) : Grain, IRehearsedGrain
{
    public Task SaveAsync(int events = 0) => state.PerformUpdate(basket => basket.Count++);
}

public class PurseGrain : JournaledGrain<Purse, Counted>, IRehearsedGrain
{
    public async Task SaveAsync(int events = 0)
    {
        await RefreshNow();
        RaiseEvents(Enumerable.Range(1, events).Select(number => new Counted { Number = number }));
        await ConfirmEvents();
    }
}

public sealed class TariffGrain(Tariff tariff) : PurseGrain
{
    protected override void TransitionState(Purse state, Counted @event) => state.Sum += tariff.Factor / @event.Number;
}

public sealed class KeyedGrain : PurseGrain
{
    protected override void TransitionState(Purse state, Counted @event) =>
        state.Sum += this.GetPrimaryKeyString().Length;
}
