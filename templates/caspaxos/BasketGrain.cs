namespace Shop;

public interface IBasketGrain : IGrainWithStringKey
{
    Task AddAsync(string item);

    Task<string[]> ListAsync();
}

public sealed class BasketGrain([PersistentState("basket")] IPersistentState<List<string>> basket)
    : Grain, IBasketGrain
{
    public async Task AddAsync(string item)
    {
        basket.State.Add(item);
        try
        {
            await basket.WriteStateAsync();
        }
        catch
        {
            DeactivateOnIdle(); // The next activation reads what is stored.
            throw;
        }
    }

    public Task<string[]> ListAsync() => Task.FromResult(basket.State.ToArray());
}
