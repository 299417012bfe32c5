using CasPaxos.Checker;
using CasPaxos.Increments;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;
using Microsoft.Extensions.DependencyInjection;
using static CasPaxos.Client.Tests.FailoverServers;

namespace CasPaxos.Client.Tests;

/// <summary>Standbys that lag take over under load, again and again, and nobody gives a command.</summary>
public abstract class PromotionCampaign(DatabaseProduct product)
{
    private const int Promotions = 20;

    [Fact]
    public async Task Twenty_promotions_lose_no_write_and_no_restore_point()
    {
        await using var cluster = await StartAsync(product);
        await using var scope = new TestScope();
        await PrepareAsync(cluster, scope);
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
        for (var promotions = 0; promotions < Promotions;)
        {
            promotions += await FailOverAsync(cluster, random);
            var rejoined = DateTimeOffset.UtcNow;
            points.Add((await Eventually.ReachedAsync(() => ListAsync(place), all => all.Max() > rejoined)).Max());
        }

        await stop.CancelAsync();
        await running;
        await load.ReadAllAsync();
        Assert.Equal(CheckResult.Linearizable.Instance, LinearizabilityChecker.Check(load.Meter.History));
        Assert.Empty(points.Except(await ListAsync(place)));
    }

    private protected virtual Task PrepareAsync(FailoverServers cluster, TestScope scope) => Task.CompletedTask;

    /// <summary>Promotes a standby, and sometimes another one after its fence. Waits until all serve.</summary>
    /// <returns>The number of promotions.</returns>
    private protected virtual async Task<int> FailOverAsync(FailoverServers cluster, Random random)
    {
        var before = cluster.Client.Configuration;
        var first = random.Next(3);
        var second = (first + random.Next(1, 3)) % 3;
        var isFollowed = random.Next(4) == 0 && product == DatabaseProduct.Postgres;
        await cluster.PutAsync("late", "in the standby");
        await Eventually.HoldsAsync(async () => await cluster[first].CountRegistersAsync(Database, "late") == 1);
        await cluster.PromoteAsync(await cluster[first].CopyFilesAsync());
        await cluster.PutAsync("late", "not in the standby");

        // The reconciliation waits for this row.
        await using (isFollowed ? await cluster[3].LockAsync(Database, "late") : null)
        {
            await SwitchAsync(first);
            if (isFollowed)
            {
                await Eventually.HoldsAsync(async () =>
                    (await cluster.Client.Configurations.ExchangeAsync(default)).Differed.Count == 0
                    && cluster.Client.Configuration.Epoch > before.Epoch);
                await cluster.PromoteAsync(await cluster[second].CopyFilesAsync());
                await SwitchAsync(second);
                await cluster.RejoinedAsync(second, before.Incarnations[second]);
            }
        }

        await cluster.RejoinedAsync(first, before.Incarnations[first]);
        return isFollowed ? 2 : 1;

        Task SwitchAsync(int slot)
        {
            cluster.Switch(slot);
            return random.Next(2) == 0 ? cluster[3].Server.KillAsync() : Task.CompletedTask;
        }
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
[Trait("Category", "Release")]
public sealed class PromotionCampaignOnMariaDb() : PromotionCampaign(DatabaseProduct.MariaDb);

[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class PromotionCampaignUnderPatroni() : PromotionCampaign(DatabaseProduct.Postgres)
{
    private PatroniPair[] _pairs = [];

    private protected override async Task PrepareAsync(FailoverServers cluster, TestScope scope)
    {
        Assert.SkipUnless(File.Exists(PatroniPair.Program) && File.Exists(PatroniPair.Etcd), "Patroni is missing.");
        var etcd = PatroniPair.StartEtcd(scope);
        _pairs = await Task.WhenAll(Enumerable.Range(0, 3).Select(
            slot => PatroniPair.StartAsync(scope, (PostgresServer)cluster[slot].Server, etcd)));
    }

    private protected override async Task<int> FailOverAsync(FailoverServers cluster, Random random)
    {
        var slot = random.Next(3);
        var former = cluster.Client.Configuration.Incarnations[slot];
        await _pairs[slot].CrashAsync();
        cluster.Point(slot, _pairs[slot].Port);
        await cluster.RejoinedAsync(slot, former);
        return 1;
    }
}
