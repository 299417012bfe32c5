#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Collections.Concurrent;
using Orleans.DurableJobs;
using Orleans.EventSourcing;
using Orleans.Journaling;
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
        .GetStream<string>("orders", this.GetPrimaryKeyString()).SubscribeAsync((order, _) => inbox.TakeAsync(order));

    public async Task WriteAsync(string text)
    {
        notes.State.Add(text);
        await notes.WriteStateAsync();
        await jobs.ScheduleJobAsync(
            new() { Target = this.GetGrainId(), JobName = "job", DueTime = DateTimeOffset.UtcNow }, default);
    }

    public Task<int> MeasureAsync() => Task.FromResult(notes.State.Sum(note => note.Length));

    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken) =>
        inbox.TakeAsync(context.Job.Name);
}
