#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Collections.Concurrent;
using CasPaxos.Orleans;
using Orleans.DurableJobs;
using Orleans.EventSourcing;
using Orleans.Journaling;
using Orleans.Providers;
using Orleans.Streams;

namespace Shop;

public interface IAccount : IGrainWithStringKey
{
    Task<int> AddAsync(int amount);
}

public interface IShelf : IGrainWithStringKey
{
    Task<string> PutAsync(string item);
}

public interface IClerk : IGrainWithStringKey
{
    Task WriteAsync(string text);

    Task<int> MeasureAsync();
}

/// <summary>While it is closed, events and jobs fail, and so stay pending.</summary>
public sealed record Inbox(bool IsOpen)
{
    public ConcurrentQueue<string> Items { get; } = [];

    public bool Lacks(params string[] items) => items.Except(Items).Any();

    public Task TakeAsync(string item)
    {
        Items.Enqueue(IsOpen ? item : throw new InvalidOperationException("Closed."));
        return Task.CompletedTask;
    }
}

[GenerateSerializer]
public sealed record Deposit(int Amount);

[GenerateSerializer]
public sealed class Balance
{
    [Id(0)]
    public int Sum { get; set; }

    public void Apply(Deposit deposit) => Sum += deposit.Amount;
}

public sealed class Account : JournaledGrain<Balance, Deposit>, IAccount
{
    public async Task<int> AddAsync(int amount)
    {
        RaiseEvent(new Deposit(amount));
        await ConfirmEvents();
        return State.Sum;
    }
}

public sealed class Shelf([FromKeyedServices("items")] IDurableList<string> items) : DurableGrain, IShelf
{
    public async Task<string> PutAsync(string item)
    {
        items.Add(item);
        await WriteStateAsync();
        return string.Join('+', items);
    }
}

[ImplicitStreamSubscription("orders")]
public sealed class Clerk(
    [PersistentState("notes")] IPersistentState<List<string>> notes, ILocalDurableJobManager jobs, Inbox inbox)
    : Grain, IClerk, IDurableJobHandler
{
    public override Task OnActivateAsync(CancellationToken cancellationToken) => this.GetStreamProvider("events")
        .GetStream<string>("orders", this.GetPrimaryKeyString())
        .SubscribeAsync((order, _) => inbox.TakeAsync(order.Split(' ')[0]));

    public async Task WriteAsync(string text)
    {
        notes.State.Add(text);
        await notes.WriteStateAsync();
        foreach (var name in new[] { "job", "failed job" })
        {
            await jobs.ScheduleJobAsync(
                new() { Target = this.GetGrainId(), JobName = name, DueTime = DateTimeOffset.UtcNow }, default);
        }
    }

    public Task<int> MeasureAsync() => Task.FromResult(notes.State.Sum(note => note.Length));

    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken) =>
        inbox.TakeAsync(context.Job.Name);
}

public interface IBasket : IGrainWithStringKey
{
    Task<decimal> AddAsync(int lines);
}

[GenerateSerializer]
public record Line(string Article, decimal Price);

[GenerateSerializer]
public sealed record Gift(string Article, decimal Price, [property: Id(0)] string Card) : Line(Article, Price);

[GenerateSerializer]
public sealed class Cart
{
    [Id(0)]
    public List<Line> Lines { get; set; } = [];

    [Id(1)]
    public Dictionary<string, DateTimeOffset> Visits { get; set; } = [];
}

/// <summary>Its state is binary, and expires.</summary>
public sealed class Basket([PersistentState("cart")] IPersistentState<Cart> cart) : Grain, IBasket
{
    public async Task<decimal> AddAsync(int lines)
    {
        cart.State.Lines.AddRange(Enumerable.Range(0, lines)
            .Select(number => number % 2 == 0 ? new Line($"article {number}", 2) : new Gift("rose", 3, "For you")));
        cart.State.Visits[$"{lines}"] = DateTimeOffset.UnixEpoch;
        await cart.WriteStateAsync();
        return cart.State.Lines.Sum(line => line.Price);
    }
}

public interface ILedger : IGrainWithStringKey
{
    Task<int> AddAsync(int events);

    Task<bool> IsTrimmedAsync();
}

/// <summary>Its batches of events are large enough to be compressed.</summary>
[LogConsistencyProvider(ProviderName = "trimmed")]
public sealed class Ledger : JournaledGrain<Balance, Deposit>, ILedger
{
    public async Task<int> AddAsync(int events)
    {
        RaiseEvents(Enumerable.Repeat(new Deposit(2), events));
        await ConfirmEvents();
        return State.Sum;
    }

    public async Task<bool> IsTrimmedAsync()
    {
        try
        {
            await RetrieveConfirmedEvents(0, 1);
            return false;
        }
        catch (EventsTrimmedException trimmed)
        {
            return (await RetrieveConfirmedEvents(trimmed.FirstVersion, Version)).All(one => one.Amount == 2);
        }
    }
}
