using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>
/// A shop whose baskets expire. The requests are "add BASKET NUMBER", "look BASKET", "hold BASKET", "read BASKET" and
/// "list". A listing is no use of a basket, and all others are.
/// </summary>
public sealed class Baskets : IFeature
{
    /// <summary>The answer of a use that has found no stored basket.</summary>
    public const string New = "new";

    public static readonly TimeSpan Age = TimeSpan.FromSeconds(15);

    public void Configure(ISiloBuilder silo) =>
        ExpiringStorage.Add(silo, Features.Baskets, nameof(BasketGrain), "cart", Age);

    public async Task<string> AnswerAsync(IServiceProvider services, string[] words)
    {
        if (words is not [var verb, var id, .. var numbers])
        {
            var query = new GrainStateQuery(typeof(IBasketGrain), "cart") { StorageName = Features.Baskets };
            return string.Join(' ', await services.GetRequiredService<IGrainStateLister>().ListIdsAsync(query)
                .Select(static one => one.GrainId.GetIntegerKey()).ToListAsync());
        }

        var basket = services.GetRequiredService<IGrainFactory>().GetGrain<IBasketGrain>(Features.Parse(id));
        return verb == "read" ? string.Join(' ', await basket.ReadAndLeaveAsync())
            : await basket.UseAsync(Array.ConvertAll(numbers, Features.Parse), stays: verb == "hold") ? ""
            : New;
    }
}

public interface IBasketGrain : IGrainWithIntegerKey
{
    /// <summary>Adds the numbers. Without any, it writes only if the basket is missing.</summary>
    /// <returns>True if the basket was stored before.</returns>
    Task<bool> UseAsync(long[] numbers, bool stays);

    Task<long[]> ReadAndLeaveAsync();
}

public sealed class BasketGrain([PersistentState("cart", Features.Baskets)] IPersistentState<AddedNumbers> cart)
    : Grain, IBasketGrain
{
    public async Task<bool> UseAsync(long[] numbers, bool stays)
    {
        var existed = cart.RecordExists;
        if (!stays || !existed)
        {
            DeactivateOnIdle();
        }

        cart.State.All.AddRange(numbers);
        await (existed && numbers is [] ? Task.CompletedTask : cart.WriteStateAsync());
        return existed;
    }

    public Task<long[]> ReadAndLeaveAsync()
    {
        DeactivateOnIdle();
        return Task.FromResult<long[]>([.. cart.State.All]);
    }
}
