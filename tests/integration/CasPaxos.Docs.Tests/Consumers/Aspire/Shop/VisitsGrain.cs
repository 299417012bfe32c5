namespace Shop;

public interface IVisitsGrain : IGrainWithStringKey
{
    Task<int> AddAsync();
}

public sealed class VisitsGrain([PersistentState("visits")] IPersistentState<int> visits) : Grain, IVisitsGrain
{
    public async Task<int> AddAsync()
    {
        visits.State++;
        await visits.WriteStateAsync();
        return visits.State;
    }
}
