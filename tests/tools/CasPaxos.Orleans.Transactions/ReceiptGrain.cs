using Orleans.EventSourcing;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace CasPaxos.Orleans.Transactions;

/// <summary>The receipts of the bank: in a journal, and through a stream in an archive.</summary>
public interface IReceiptGrain : IGrainWithIntegerKey
{
    /// <summary>Returns when the journal and the stream have the receipt.</summary>
    Task AddAsync(int number);

    /// <summary>Returns the numbers in the journal.</summary>
    Task<int[]> ListAsync();
}

/// <summary>Consumes the stream of receipts.</summary>
public interface IArchiveGrain : IGrainWithIntegerKey
{
    /// <summary>Returns the numbers that have arrived.</summary>
    Task<int[]> ListAsync();
}

/// <inheritdoc cref="IReceiptGrain"/>
public sealed class ReceiptGrain : JournaledGrain<List<int>, string>, IReceiptGrain
{
    /// <summary>The name of the stream provider, and the namespace of its stream.</summary>
    public const string Receipts = "receipts";

    /// <inheritdoc/>
    public async Task AddAsync(int number)
    {
        RaiseEvent($"{number}");
        await ConfirmEvents();
        await this.GetStreamProvider(Receipts).GetStream<int>(StreamId.Create(Receipts, 0L)).OnNextAsync(number);
    }

    /// <inheritdoc/>
    public Task<int[]> ListAsync() => Task.FromResult(State.ToArray());

    /// <inheritdoc/>
    protected override void TransitionState(List<int> state, string @event) =>
        state.Add(int.Parse(@event, System.Globalization.CultureInfo.InvariantCulture));
}

/// <inheritdoc cref="IArchiveGrain"/>
[ImplicitStreamSubscription(ReceiptGrain.Receipts)]
public sealed class ArchiveGrain([PersistentState("archive")] IPersistentState<List<int>> archive)
    : Grain, IArchiveGrain, IStreamSubscriptionObserver
{
    /// <inheritdoc/>
    public Task<int[]> ListAsync() => Task.FromResult(archive.State.ToArray());

    /// <inheritdoc/>
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<int>().ResumeAsync((number, _) =>
        {
            archive.State.Add(number);
            return archive.WriteStateAsync();
        });
}
