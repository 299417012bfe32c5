using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>A grain that stores its text only when it is deactivated.</summary>
public interface ILazyGrain : IGrainWithIntegerKey
{
    /// <summary>Replaces the text in memory, and returns the one before.</summary>
    Task<string> ExchangeAsync(string text);
}

/// <summary>Stores its text after some other work, when the acceptor grains have long ended.</summary>
public sealed class LazyGrain([PersistentState("lazy")] IPersistentState<Note> note) : Grain, ILazyGrain
{
    public Task<string> ExchangeAsync(string text)
    {
        (var before, note.State.Text) = (note.State.Text, text);
        return Task.FromResult(before);
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        await Task.Delay(200, cancellationToken);
        await note.WriteStateAsync();
    }
}

/// <summary>The providers work until the last grain has ended, with every kind of slot.</summary>
[Collection(ClusterTests.Collection)]
public sealed class StopTests
{
    private const int Grains = 100;

    [Fact]
    public async Task States_that_are_written_while_the_only_node_stops_are_kept()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1));

        await AssertStatesSurviveAsync(cluster, 0);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task States_that_are_written_while_three_nodes_and_another_silo_stop_together_are_kept()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(3));

        await AssertStatesSurviveAsync(cluster, 0, 1, 2, 3);
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(false, AcceptorPlacementPolicy.Preferred)]
    [InlineData(false, AcceptorPlacementPolicy.Strict)]
    [InlineData(true, AcceptorPlacementPolicy.Preferred)]
    public async Task States_that_are_written_while_the_last_silo_of_a_database_stops_are_kept(
        bool inGrainStorage, AcceptorPlacementPolicy placement)
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var server = await PostgresServer.StartAsync();
        await server.ExecuteAsync(
            await File.ReadAllTextAsync(Checkout.PathOf("sql", "orleans-storage", "postgresql.sql")));
        var slot = inGrainStorage
            ? new CasPaxosSlotOptions { GrainStorage = "storage", Incarnation = Guid.NewGuid() }
            : new CasPaxosSlotOptions { ConnectionString = server.ConnectionString() };
        await using var cluster = new TestCluster(new TestStore.Given { NeedsInit = true });
        cluster.Configure = silo => silo.AddCasPaxosGrainStorageAsDefault()
            .AddCasPaxosAdoNetSlot("storage", options =>
                (options.Invariant, options.ConnectionString) = ("Npgsql", server.ConnectionString()))
            .AddCasPaxos(options =>
            {
                options.Slots.Add(slot);
                (options.Slot, options.Placement) = (0, placement);
            });

        await AssertStatesSurviveAsync(cluster, 0);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task No_silo_stands_in_for_a_node_that_has_stopped()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(3));
        await cluster.StartAsync(0, 1, 2);

        await cluster.StopAsync(2);

        var written = await cluster[0].GetRequiredService<IRegisterClient>().IncrementAsync(new RegisterKey("after"));
        var status = await Eventually.ReachedAsync(
            () => new GrainRegisterClient(cluster[0].Client, new() { Timeout = TimeSpan.FromMinutes(1) })
                .StatusAsync(),
            status => status.Silos.Count == 2 && status.Slots.Count(slot => slot.Serves) == 2);
        Assert.IsType<Outcome.Applied>(written);
        Assert.Equal(
            new AcceptorStatusInfo(Shard: 0, Silo: null, Reachable: false, AtHome: false),
            status.Slots.Single(slot => !slot.Serves).Acceptors[0]);
    }

    private static async Task AssertStatesSurviveAsync(TestCluster cluster, params int[] silos)
    {
        await cluster.StartAsync(silos);
        await ExchangeAsync(cluster[0], "last words");

        await cluster.StopAsync(silos);

        await cluster.StartAsync(silos);
        Assert.Equal(Enumerable.Repeat("last words", Grains), await ExchangeAsync(cluster[0], ""));
    }

    private static Task<string[]> ExchangeAsync(IServiceProvider silo, string text) => Task.WhenAll(
        Enumerable.Range(0, Grains).Select(
            key => silo.GetRequiredService<IGrainFactory>().GetGrain<ILazyGrain>(key).ExchangeAsync(text)));
}
