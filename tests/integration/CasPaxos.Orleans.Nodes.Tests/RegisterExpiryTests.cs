using CasPaxos.Coordination;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Registers with a time to live expire on real silos, with their default settings.</summary>
[Trait("Category", "Slow")]
public sealed class RegisterExpiryTests
{
    [Fact]
    public async Task On_two_shards_they_expire_for_listings_and_watches_and_a_backup_has_their_deadlines()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(6));
        cluster.Initialize = first => TeamErasingTests.MakeTwoTeamsAsync(cluster, first);
        await cluster.StartAsync(0, 1, 2, 3, 4, 5);

        await ExpireAsync(cluster);
    }

    [Fact]
    public async Task On_databases_they_do_the_same()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var databases = await PostgresTestCluster.ShareAsync();
        await using var cluster = await TestCluster.StartAsync(
            new() { Store = new TestStore.Postgres(databases), Silos = 2 });

        await ExpireAsync(cluster);
    }

    [Fact]
    public async Task A_silo_refuses_a_time_to_live_under_the_prefix_of_its_grain_storage()
    {
        await using var cluster = await TestCluster.StartAsync(new()
        {
            Configure = static silo => silo.AddCasPaxosGrainStorage(
                "other", static (CasPaxosGrainStorageOptions options) => options.KeyPrefix = "states"),
        });
        var writer = cluster[0].GetRequiredService<IRegisterClient>().WithTimeToLive(TimeSpan.FromDays(1));

        await Assert.ThrowsAsync<ArgumentException>(() => writer.PutAsync(new("states/a"), new byte[1]));

        Assert.DoesNotContain(JobRunner.Of(cluster[0]).Describe(), static job => job.Name.Contains("expiry clock"));
    }

    private static async Task ExpireAsync(TestCluster cluster)
    {
        var client = (await cluster.ConnectAsync(static client => client.AddCasPaxos(), 0)).GetRegisterClient();
        var (watched, lasting) = (new RegisterKey("rate/0"), new RegisterKey("rate/lasting"));
        await client.WithTimeToLive(TimeSpan.FromHours(1)).IncrementAsync(lasting);

        await Task.WhenAll(Enumerable.Range(0, 40).Select(
            number => client.WithTimeToLive(TimeSpan.FromSeconds(1)).IncrementAsync(new($"rate/{number}"))));

        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        await cluster[1].GetRequiredService<Coordinator>().WatchAsync(watched, cancellationToken: patience.Token)
            .FirstAsync(static change => !change.State.Exists);
        await Eventually.HoldsAsync(async () => await client.ListAllAsync("rate/").CountAsync() == 1);
        var left = Assert.IsType<Outcome.Applied>(await client.GetAsync(lasting)).TimeToLive;
        Assert.InRange(left!.Value.TotalSeconds, 3000, 3599);

        var registers = cluster[0].GetRequiredService<RegisterHost>().Registers.Client;
        using var file = new MemoryStream();
        using var tally = new ExportTally();
        var header = await Exporter.DescribeAsync(registers, ExportKind.Backup, prefix: "", default);
        await new Backup(registers, BackupMode.OneMoment, new Pace(registers.Time), static _ => { })
            .WriteAsync(new(file, tally), header, earlier: null, default);
        file.Position = 0;
        using var reader = new ExportReader(file);
        var line = reader.ReadAll().Single(one => one.Key == lasting.Text);
        Assert.Equal((reader.Header.Clock!.Id, 3600), (line.Lifetime!.Clock, line.Lifetime.Seconds));
        Assert.Equal(1, (await client.DeleteByPrefixAsync("rate/")).Deleted);
    }
}
