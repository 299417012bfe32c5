using System.Text;
using CasPaxos.Grpc;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>A grain that makes its own large state, so that no message has to carry it.</summary>
public interface IBulkGrain : IGrainWithStringKey
{
    Task FillAsync(char letter, int length);

    /// <summary>Writes states of one letter each, until its silo dies.</summary>
    Task RewriteAsync(int length);

    /// <summary>Reads the state from the storage. Returns its distinct letters and its length.</summary>
    Task<(string Letters, int Length)> ReloadAsync();
}

/// <summary>Large states on real nodes.</summary>
[Collection(ClusterTests.Collection)]
[Trait("Category", "Slow")]
public sealed class LargeStateTests
{
    private const int Mebibyte = 1024 * 1024;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task States_of_64_MiB_are_stored_with_default_settings(bool compresses)
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(3));
        cluster.Configure = silo => silo.Configure<CasPaxosOptions>(one => one.Compress = compresses);
        await cluster.StartAsync(0, 1, 2);
        var plain = Bulk(cluster[0].Client);

        await plain.FillAsync('a', 64 * Mebibyte);
        var failure = await Assert.ThrowsAnyAsync<Exception>(() => plain.FillAsync('b', 65 * Mebibyte));

        Assert.Matches(@"681\d{5} bytes is over the limit of 64 MiB.*ValueBytesMax", failure.Message);
        Assert.Equal(("a", 64 * Mebibyte), await plain.ReloadAsync());
        await plain.FillAsync('e', 1);
        await Eventually.HoldsAsync(async () =>
        {
            try
            {
                return await CountPartsAsync(cluster[0]) == 0;
            }
            catch (RegisterGrainUnavailableException)
            {
                return false; // A listing fails at once if slots are slow.
            }
        });
    }

    [Fact]
    public async Task A_large_state_that_is_stored_in_one_piece_opens_after_the_limit_is_removed()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(2));
        cluster.Configure = static silo => silo.Configure<CasPaxosOptions>(one => one.ValueBytesMax = 24 * Mebibyte);
        await cluster.StartAsync(0, 1);
        await Bulk(cluster[0].Client).FillAsync('a', 100);
        var failure = await Assert.ThrowsAnyAsync<Exception>(
            () => Bulk(cluster[0].Client).FillAsync('b', 25 * Mebibyte));

        // Releases without parts have stored such states.
        var registers = cluster[0].GetRequiredService<IRegisterClient>();
        var key = new RegisterKey($"grains/{cluster.ServiceId}/bulk/bulk/note");
        var small = Encoding.Latin1.GetString(((Outcome.Applied)await registers.GetAsync(key)).Current.Payload.Span);
        var large = small.Replace(new string('a', 100), new string('a', 20 * Mebibyte), StringComparison.Ordinal);
        Assert.IsType<Outcome.Applied>(await registers.PutAsync(key, Encoding.Latin1.GetBytes(large)));
        Assert.Equal(0, await CountPartsAsync(cluster[0]));
        await cluster.StopAsync(0, 1);

        // A packed text of one letter would need no parts.
        cluster.Configure = static silo => silo.Configure<CasPaxosOptions>(one => one.Compress = false);
        await cluster.StartAsync(0, 1);

        Assert.Matches($"over the limit of {24 * Mebibyte} bytes.*ValueBytesMax", failure.Message);
        Assert.Equal(("a", 20 * Mebibyte), await Bulk(cluster[0].Client).ReloadAsync());
        await Bulk(cluster[0].Client).FillAsync('c', 2 * Mebibyte);
        Assert.Equal(9, await CountPartsAsync(cluster[0]));
    }

    [Fact]
    public async Task A_writer_that_is_killed_leaves_a_whole_state_and_no_garbage()
    {
        const int Length = 4 * Mebibyte;
        await using var cluster =
            new NodeCluster(silos: 1, nodes: 1, _ => new() { ["CasPaxos__Compress"] = "false" });
        cluster.Start(0);
        await cluster.InitializeAsync();
        var ended = 0L;
        for (var kills = 0; kills < 12 && ended == 0; kills++)
        {
            await cluster.WaitUntilReadyAsync(0);
            using var client = (await cluster.ConnectToEachAsync(0))[0];
            var grain = Bulk(client.Services.GetRequiredService<IGrainFactory>());
            using var nodes = await GrpcCluster.OpenAsync(
                cluster.Nodes, new() { Security = new() { Secrets = static () => [TestNodes.ClusterSecret] } });
            var direct = new RegisterClient(
                nodes.Configuration, nodes.Acceptors, options: new() { Timeout = TimeSpan.FromMinutes(1) });
            ended += (await direct.Parts.Collector.SweepAsync("", TimeSpan.Zero, default)).Cancelled;
            await (kills == 0 ? grain.FillAsync('a', Length) : Task.CompletedTask);

            var (letters, length) = await grain.ReloadAsync();
            Assert.Equal((1, Length, 17), (letters.Length, length, await CountPartsAsync(direct)));
            if (ended == 0)
            {
                grain.RewriteAsync(Length).Ignore();
                await Eventually.HoldsAsync(async () => await CountPartsAsync(direct) % 17 != 0);
                await cluster.Silos[0].KillAsync();
                cluster.Start(0);
            }
        }

        Assert.True(ended > 0, "No kill has hit an upload.");
    }

    private static IBulkGrain Bulk(IGrainFactory grains) => grains.GetGrain<IBulkGrain>("bulk");

    private static Task<int> CountPartsAsync(IServiceProvider silo) =>
        CountPartsAsync(silo.GetRequiredService<IRegisterClient>());

    private static async Task<int> CountPartsAsync(IRegisterClient registers) =>
        await PartStore.Of(registers).Registers.ListAllAsync(new ListQuery(PartKeys.Prefix)).CountAsync();
}

/// <summary>Stores a text of one letter.</summary>
public sealed class BulkGrain([PersistentState("note")] IPersistentState<Note> note) : Grain, IBulkGrain
{
    public Task FillAsync(char letter, int length)
    {
        note.State.Text = new string(letter, length);
        return note.WriteStateAsync();
    }

    public async Task RewriteAsync(int length)
    {
        for (var i = 0; ; i++)
        {
            await FillAsync((char)('a' + (i % 26)), length);
        }
    }

    public async Task<(string Letters, int Length)> ReloadAsync()
    {
        await note.ReadStateAsync();
        var text = note.State.Text;
        return (text.AsSpan().ContainsAnyExcept(text[0]) ? "mixed" : text[..1], text.Length);
    }
}
