using System.Collections.Concurrent;
using Orleans.Concurrency;
using Orleans.Placement;
using Orleans.Streams;
using Orleans.Streams.Core;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Bench;

internal interface ITallyGrain : IGrainWithIntegerKey
{
    Task<int> AddAsync();
}

internal interface IPurseGrain : IGrainWithIntegerKey
{
    [Transaction(TransactionOption.CreateOrJoin)]
    Task AddAsync(int amount, IPurseGrain? payer);
}

internal interface IAlarmGrain : IGrainWithIntegerKey
{
    Task SetAsync();
}

[GenerateSerializer]
internal sealed class TallyState
{
    [Id(0)]
    public int Value { get; set; }
}

[RandomPlacement]
internal sealed class TallyGrain([PersistentState("tally")] IPersistentState<TallyState> tally) : Grain, ITallyGrain
{
    public async Task<int> AddAsync()
    {
        tally.State.Value++;
        await tally.WriteStateAsync();
        return tally.State.Value;
    }
}

[RandomPlacement, Reentrant]
internal sealed class PurseGrain([TransactionalState("purse")] ITransactionalState<TallyState> purse)
    : Grain, IPurseGrain
{
    /// <summary>The purses that have been active in this process.</summary>
    public static ConcurrentDictionary<GrainId, bool> Activated { get; } = [];

    public async Task AddAsync(int amount, IPurseGrain? payer)
    {
        Activated[this.GetGrainId()] = true;
        await purse.PerformUpdate(state => state.Value += amount);
        await (payer?.AddAsync(-amount, payer: null) ?? Task.CompletedTask);
    }
}

[RandomPlacement]
internal sealed class AlarmGrain : Grain, IAlarmGrain, IRemindable
{
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    public Task SetAsync() => this.RegisterOrUpdateReminder("alarm", Period, Period);

    public Task ReceiveReminder(string reminderName, TickStatus status) =>
        Console.Out.WriteLineAsync($"{TimedCall.Moment(TimedCall.Reminders, this.GetPrimaryKeyLong())}");
}

[RandomPlacement, ImplicitStreamSubscription(Namespace)]
internal sealed class ArrivalGrain : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public const string Namespace = "arrivals";

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>().ResumeAsync(
        static (int number, StreamSequenceToken? _) =>
            Console.Out.WriteLineAsync($"{TimedCall.Moment(TimedCall.Arrivals, number)}"));
}
