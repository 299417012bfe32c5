using CasPaxos.Checker;
using CasPaxos.Increments;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Client.Tests;

/// <summary>Standbys that lag take over under load, again and again, and nobody gives a command.</summary>
public abstract class PromotionCampaign(DatabaseProduct product)
{
    private const int Promotions = 20;

    [Fact]
    public async Task Twenty_promotions_lose_no_write_and_no_restore_point()
    {
        await using var scope = new TestScope();
        await using var cluster = await FailoverServers.StartAsync(product);
        await cluster.SucceedAsync("cluster", "change-log", "on");
        var place = scope.NewFolder();
        var silo = await cluster.StartSiloAsync(configure: one => one.AddCasPaxos(options =>
        {
            options.ContinuousBackup = place;
            options.ContinuousBackupInterval = TimeSpan.FromSeconds(2);
        }));
        var load = new MixedLoad([silo.GetRequiredService<IRegisterClient>(), cluster.Client], 200, workers: 4, seed: 1)
        {
            Pause = TimeSpan.FromMilliseconds(40),
        };
        using var stop = new CancellationTokenSource();
        var running = load.RunAsync(stop.Token);
        List<DateTimeOffset> points = [];

        var random = new Random(1);
        while (points.Count < Promotions)
        {
            var slot = random.Next(3);
            var former = cluster.Client.Configuration.Incarnations[slot];
            await cluster.PromoteAsync(await cluster[slot].CopyFilesAsync());
            cluster.Switch(slot);
            await (random.Next(2) == 0 ? cluster[3].Server.KillAsync() : Task.CompletedTask);
            await cluster.RejoinedAsync(slot, former);
            var rejoined = DateTimeOffset.UtcNow;
            points.Add((await Eventually.ReachedAsync(() => ListAsync(place), all => all.Max() > rejoined)).Max());
        }

        await stop.CancelAsync();
        await running;
        await load.ReadAllAsync();
        Assert.Equal(CheckResult.Linearizable.Instance, LinearizabilityChecker.Check(load.Meter.History));
        Assert.Empty(points.Except(await ListAsync(place)));
    }

    private static async Task<List<DateTimeOffset>> ListAsync(string place)
    {
        using var store = new ChainStore(new FolderStorage(place));
        var files = new ChainFolder(await store.ListAsync("", default)).Restorable;
        return [default, .. files.Select(static file => file.Moment)];
    }
}

[Trait("Category", "Slow")]
public sealed class PromotionCampaignOnPostgres() : PromotionCampaign(DatabaseProduct.Postgres);

[Trait("Category", "Slow")]
public sealed class PromotionCampaignOnMariaDb() : PromotionCampaign(DatabaseProduct.MariaDb);
