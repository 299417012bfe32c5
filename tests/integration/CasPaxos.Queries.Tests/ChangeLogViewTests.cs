using CasPaxos.Testing;
using CasPaxos.Testing.Databases;
using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Queries.Tests;

/// <summary>A view on replicas in databases, while their owner turns the change log on and off.</summary>
[Trait("Category", "Slow")]
public sealed class ChangeLogViewTests
{
    [Theory]
    [InlineData(DatabaseProduct.Postgres)]
    [InlineData(DatabaseProduct.MariaDb)]
    public async Task A_view_names_the_command_once_and_misses_no_write(DatabaseProduct product)
    {
        Skip.For(DatabaseAdmin.SkipReasonOf(product));
        await using var shop = new DatabaseShop();
        await shop.CreateAsync(product);
        await shop.DeployAsync(hasView: true);
        var orders = 0;

        await AddAndSeeAsync();
        await AddAndSeeAsync();
        Assert.Single(shop.Log.Messages, static text => text.Contains("'caspaxos cluster change-log on'"));

        // A new silo asks for the logs at once.
        await shop.SetLogAsync(isWanted: true);
        shop.Log.Clear();
        await shop.DeployAsync(hasView: true);
        await AddAndSeeAsync();
        await shop.Servers[0].Server.RestartAsync();
        await AddAndSeeAsync();
        Assert.DoesNotContain(2790, shop.Log.Ids);

        await shop.SetLogAsync(isWanted: false);
        await AddAndSeeAsync();
        await Eventually.HoldsAsync(() => Task.FromResult(shop.Log.Ids.Contains(2790)));

        async Task AddAndSeeAsync()
        {
            await shop.Order($"{++orders}").SetAsync("Oslo", 1);
            await shop.View.CatchUpAsync(ShopFixture.Limit);
            await using var db = await shop.View.OpenAsync(ShopFixture.Limit);
            Assert.Equal(orders, await db.Orders.CountAsync());
        }
    }
}
