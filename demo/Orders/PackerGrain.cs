using Orleans.Streams;

namespace CasPaxos.Demo;

/// <summary>Consumes the stream of one cart.</summary>
public interface IPackerGrain : IGrainWithStringKey
{
    /// <summary>Returns how many different orders have arrived.</summary>
    Task<int> CountAsync();
}

/// <summary>Stores the places of the orders that it gets. A stream may repeat an event.</summary>
[ImplicitStreamSubscription(CartGrain.Streams)]
public sealed class PackerGrain([PersistentState("packed")] IPersistentState<HashSet<int>> packed) : Grain, IPackerGrain
{
    public override Task OnActivateAsync(CancellationToken cancellationToken) =>
        this.GetStreamProvider(CartGrain.Streams).GetStream<int>(CartGrain.Streams, this.GetPrimaryKeyString())
            .SubscribeAsync((place, _) =>
            {
                packed.State.Add(place);
                return packed.WriteStateAsync();
            });

    public Task<int> CountAsync() => Task.FromResult(packed.State.Count);
}
