using CasPaxos.Orleans;
using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Shop;

/// <summary>Reads the view of its silo, after a barrier. Each activation serves one call.</summary>
public interface IViewReaderGrain : IGrainWithGuidKey
{
    Task<(long Total, bool HasDeposit)> FindAsync(string key, long amount);

    Task<(string Silo, int FailedKeys, string[] Rows)> ListAsync();
}

[global::Orleans.Placement.RandomPlacement]
public sealed class ViewReaderGrain(IGrainView<ShopDb> view) : Grain, IViewReaderGrain
{
    public async Task<(long Total, bool HasDeposit)> FindAsync(string key, long amount)
    {
        DeactivateOnIdle();
        await view.CatchUpAsync();
        await using var db = await view.OpenAsync();
        return (
            await db.Orders.Where(row => row.Id == key).Select(row => row.Total).SingleOrDefaultAsync(),
            await db.Deposits.AnyAsync(row => row.Account == key && row.Amount == amount));
    }

    public async Task<(string Silo, int FailedKeys, string[] Rows)> ListAsync()
    {
        DeactivateOnIdle();
        var failed = await view.CatchUpAsync();
        await using var db = await view.OpenAsync();
        return (RuntimeIdentity, failed, await TargetJudge.ListAsync(db));
    }
}
