using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>A cluster with several kinds of slots. Its silos are in this process.</summary>
[Collection(ClusterTests.Collection)]
public sealed class MixedSlotsTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Two_nodes_and_a_database_keep_all_that_Orleans_has_once_they_are_initialised_and_not_before()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var server = await PostgresServer.StartAsync();
        await using var cluster = new TestCluster(new TestStore.Custom());
        string[] slots = [cluster.AddressOf(0), server.ConnectionString(), cluster.AddressOf(2)];
        var second = cluster.Build(2, silo => Place(silo, cluster, slots, 2));
        var waiting = second.StartAsync();
        await Task.Delay(500);
        Assert.False(waiting.IsCompleted); // It waits for the init, without a limit.

        cluster.Initialize = static silo => silo.InitializeCasPaxosAsync();
        cluster.Configure = silo => Place(silo, cluster, slots, 0);
        await Task.WhenAll(waiting, cluster.StartAsync(0));
        var first = cluster.Silo;
        await server.KillAsync();
        var registers = first.Get<IRegisterClient>();
        var outcome = await registers.PutAsync(new RegisterKey("k"), "v"u8.ToArray());
        var read = await second.Get<IRegisterClient>().GetAsync(new RegisterKey("k"));

        var note = second.Client.GetGrain<INoteGrain>("a");
        await note.WriteAsync("kept");
        await note.RemindAsync("later");

        Assert.IsType<Outcome.Applied>(outcome);
        Assert.Equal("v"u8.ToArray(), Assert.IsType<Outcome.Applied>(read).Current.Payload.ToArray());
        string[] unused = [ReservedKeys.Locks, ReservedKeys.Sessions, ReservedKeys.Logs];
        foreach (var prefix in ReservedKeys.Prefixes.Except(unused))
        {
            var kept = await registers.ListAsync(new ListQuery(prefix));
            Assert.True(kept.Registers.Count > 0, $"Nothing is kept below {prefix}");
        }
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_node_a_database_and_a_grain_storage_hold_the_membership_too_and_either_server_may_be_down(
        int down)
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var database = await PostgresServer.StartAsync();
        await using var storage = await PostgresServer.StartAsync();
        await storage.ExecuteAsync(
            await File.ReadAllTextAsync(Checkout.PathOf("sql", "orleans-storage", "postgresql.sql")));
        await using var cluster = new TestCluster(new TestStore.Custom { NeedsInit = true });
        var (node, incarnation) = (cluster.AddressOf(0), Guid.NewGuid());
        Action<ISiloBuilder> Mixed(int slot) => silo => Place(silo, cluster, [node], slot)
            .AddCasPaxosAdoNetSlot("storage", options =>
                (options.Invariant, options.ConnectionString) = ("Npgsql", storage.ConnectionString()))
            .AddCasPaxos(options =>
            {
                options.Slots.Add(new CasPaxosSlotOptions { ConnectionString = database.ConnectionString() });
                options.Slots.Add(new CasPaxosSlotOptions { GrainStorage = "storage", Incarnation = incarnation });
                options.Slots.Add(new CasPaxosSlotOptions { Node = node });
            });

        cluster.Configure = Mixed(0);
        await cluster.StartAsync(0);
        var first = cluster.Silo;
        var note = first.Client.GetGrain<INoteGrain>("a");
        await note.WriteAsync("before");
        await new[] { database, storage }[down].KillAsync();
        await using var second = await cluster.AddSiloAsync(Mixed(1));
        await second.Client.GetGrain<INoteGrain>("a").WriteAsync("kept");

        Assert.Equal("kept", await note.ReadAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_node_is_a_quorum_with_MariaDB_and_then_with_PostgreSQL()
    {
        Skip.For(PostgresBinaries.SkipReason);
        Skip.For(MariaDbServer.SkipReason);
        await using var postgres = await PostgresServer.StartAsync();
        await using var maria = await MariaDbServer.StartAsync();
        var replica = await maria.CreateReplicaAsync("mixed");
        await using var cluster = new TestCluster(new TestStore.Custom { NeedsInit = true });
        string[] slots = [cluster.AddressOf(0), replica, postgres.ConnectionString()];
        cluster.Configure = builder => Place(builder, cluster, slots, 0);
        await cluster.StartAsync(0);
        var silo = cluster.Silo;
        var note = silo.Client.GetGrain<INoteGrain>("a");
        var registers = silo.Get<IRegisterClient>();
        var key = new RegisterKey("k");

        await postgres.KillAsync();
        await note.WriteAsync("kept");
        await note.RemindAsync("later");
        await Eventually.HoldsAsync(async () => await registers.PutAsync(key, "v"u8.ToArray()) is Outcome.Applied);
        await postgres.RestartAsync();
        await maria.KillAsync();

        var read = await Eventually.ReachedAsync(() => registers.GetAsync(key), found => found is Outcome.Applied);
        Assert.Equal("v"u8.ToArray(), ((Outcome.Applied)read).Current.Payload.ToArray());
        Assert.NotEmpty((await registers.ListAsync(new ListQuery(ReservedKeys.Reminders))).Registers);
    }

    private static ISiloBuilder Place(ISiloBuilder silo, TestCluster cluster, string[] slots, int slot) => silo
        .Configure<ReminderOptions>(options => options.MinimumReminderPeriod = TimeSpan.FromSeconds(1))
        .UseCasPaxosCluster(options =>
        {
            options.GrainDirectory = GrainDirectoryKind.Registers;
            Array.ForEach(slots, options.Nodes.Add);
            options.Node = slots.ElementAtOrDefault(slot);
            options.DataDirectory = slot < slots.Length ? cluster.DataOf(slot) : null;
            options.ClusterSecrets.Add(TestNodes.ClusterSecret);
            options.AllowSharedServer = options.AllowAnyFileSystem = true;
        });
}
