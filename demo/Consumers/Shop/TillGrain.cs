namespace Shop;

public interface ITillGrain : IGrainWithStringKey
{
    /// <summary>Counts a sale with one write.</summary>
    Task<Sale> SellAsync();

    /// <summary>Reads the number of sales from the storage.</summary>
    Task<long> CountAsync();
}

/// <param name="Number">The number of the sale, from 1.</param>
/// <param name="Zone">The zone in which the grain runs.</param>
[GenerateSerializer]
public sealed record Sale(long Number, string? Zone);

/// <summary>A grain with a persistent state, and nothing else.</summary>
public sealed class TillGrain([PersistentState("sales")] IPersistentState<long> sales, IConfiguration settings)
    : Grain, ITillGrain
{
    private readonly string? _zone = settings["CasPaxos:Cluster:Zone"];

    public async Task<Sale> SellAsync()
    {
        sales.State++;
        try
        {
            await sales.WriteStateAsync();
        }
        catch
        {
            DeactivateOnIdle(); // The next activation reads what is stored.
            throw;
        }

        return new(sales.State, _zone);
    }

    public async Task<long> CountAsync()
    {
        await sales.ReadStateAsync();
        return sales.State;
    }
}
