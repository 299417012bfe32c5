using Orleans.Streams;

namespace CasPaxos.Client.Tests;

/// <summary>A grain of an application that leaves ADO.NET.</summary>
public interface IMovedGrain : IGrain
{
    Task<string?> GetAsync();

    Task SetAsync(string text);
}

/// <summary>Has the same name of its state and the same kind of keys as a buyer.</summary>
public interface IPurchaseGrain : IMovedGrain, IGrainWithGuidKey;

/// <summary>Has reminders, and subscribes to a stream.</summary>
public interface IBuyerGrain : IMovedGrain, IGrainWithGuidKey
{
    Task FollowAsync();

    Task<string[]> ListFollowedAsync();
}

/// <summary>Its storage has changed its hasher.</summary>
public interface ITariffGrain : IMovedGrain, IGrainWithIntegerKey;

/// <summary>Its storage still has the hasher of Orleans 3, and its keys have leading zeros.</summary>
public interface IPostcodeGrain : IMovedGrain, IGrainWithStringKey;

/// <summary>The state of a purchase.</summary>
[GenerateSerializer]
public sealed record Purchase
{
    [Id(0)]
    public string? Text { get; set; }
}

internal sealed class PurchaseGrain : Grain<Purchase>, IPurchaseGrain
{
    public Task<string?> GetAsync() => Task.FromResult(State.Text);

    public Task SetAsync(string text)
    {
        State.Text = text;
        return WriteStateAsync();
    }
}

internal sealed class BuyerGrain : Grain<List<string>>, IBuyerGrain, IRemindable
{
    public const string Streams = "news";

    private IAsyncStream<int> News => this.GetStreamProvider(Streams).GetStream<int>("offers", this.GetPrimaryKey());

    public Task<string?> GetAsync() => Task.FromResult(State.FirstOrDefault());

    public Task SetAsync(string text)
    {
        State = [text];
        return WriteStateAsync();
    }

    public async Task FollowAsync()
    {
        await News.SubscribeAsync(static (int _, StreamSequenceToken? _) => Task.CompletedTask);
        await this.RegisterOrUpdateReminder("it's/due", TimeSpan.FromDays(1), TimeSpan.FromDays(40));
    }

    public async Task<string[]> ListFollowedAsync() =>
    [
        .. (await News.GetAllSubscriptionHandles()).Select(static handle => $"{handle.HandleId}"),
        .. (await this.GetReminders()).Select(static reminder => reminder.ReminderName),
    ];

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;
}

internal abstract class MovedGrain(IPersistentState<Purchase> state) : Grain, IMovedGrain
{
    public Task<string?> GetAsync() => Task.FromResult(state.State.Text);

    public Task SetAsync(string text)
    {
        state.State.Text = text;
        return state.WriteStateAsync();
    }
}

internal sealed class TariffGrain([PersistentState("tariff")] IPersistentState<Purchase> state)
    : MovedGrain(state), ITariffGrain;

internal sealed class PostcodeGrain([PersistentState("town", "towns")] IPersistentState<Purchase> state)
    : MovedGrain(state), IPostcodeGrain;
