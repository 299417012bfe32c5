using System.Net;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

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
        var folder = Directory.CreateTempSubdirectory("caspaxos-mixed-");
        await using var server = await PostgresServer.StartAsync();
        string[] slots =
        [
            $"http://localhost:{FreePorts.Next()}", server.ConnectionString(), $"http://localhost:{FreePorts.Next()}",
        ];
        using var first = Build(slots, 0, folder);
        using var second = Build(slots, 2, folder);
        var waiting = second.StartAsync();
        await Task.Delay(500);
        Assert.False(waiting.IsCompleted); // It waits for the init, without a limit.

        await Eventually.HoldsAsync(async () =>
        {
            try
            {
                await first.Services.InitializeCasPaxosAsync();
                return true;
            }
            catch (SlotStoreException failure) when (failure.MayPass)
            {
                return false; // The second node does not listen yet.
            }
        });
        await Task.WhenAll(waiting, first.StartAsync());
        await server.KillAsync();
        var registers = first.Services.GetRequiredService<IRegisterClient>();
        var outcome = await registers.PutAsync(new RegisterKey("k"), "v"u8.ToArray());
        var read = await second.Services.GetRequiredService<IRegisterClient>().GetAsync(new RegisterKey("k"));

        var note = second.Services.GetRequiredService<IGrainFactory>().GetGrain<INoteGrain>("a");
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

        await Task.WhenAll(first.StopAsync(), second.StopAsync());
        first.Dispose();
        second.Dispose();
        folder.Delete(recursive: true);
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_node_a_database_and_a_grain_storage_hold_the_membership_too_and_either_server_may_be_down(
        int down)
    {
        Skip.For(PostgresBinaries.SkipReason);
        var folder = Directory.CreateTempSubdirectory("caspaxos-mixed-");
        await using var database = await PostgresServer.StartAsync();
        await using var storage = await PostgresServer.StartAsync();
        await storage.ExecuteAsync(
            await File.ReadAllTextAsync(Checkout.PathOf("sql", "orleans-storage", "postgresql.sql")));
        var (node, incarnation) = ($"http://localhost:{FreePorts.Next()}", Guid.NewGuid());
        IHost Mixed(int slot) => Build([node], slot, folder, silo => silo
            .AddCasPaxosAdoNetSlot("storage", options =>
                (options.Invariant, options.ConnectionString) = ("Npgsql", storage.ConnectionString()))
            .AddCasPaxos(options =>
            {
                options.Slots.Add(new CasPaxosSlotOptions { ConnectionString = database.ConnectionString() });
                options.Slots.Add(new CasPaxosSlotOptions { GrainStorage = "storage", Incarnation = incarnation });
                options.Slots.Add(new CasPaxosSlotOptions { Node = node });
            }));

        using var first = Mixed(0);
        await first.Services.InitializeCasPaxosAsync();
        await first.StartAsync();
        var note = first.Services.GetRequiredService<IGrainFactory>().GetGrain<INoteGrain>("a");
        await note.WriteAsync("before");
        await new[] { database, storage }[down].KillAsync();
        using var second = Mixed(1);
        await second.StartAsync();
        await second.Services.GetRequiredService<IGrainFactory>().GetGrain<INoteGrain>("a").WriteAsync("kept");

        Assert.Equal("kept", await note.ReadAsync());
        await second.StopAsync();
        await first.StopAsync();
        first.Dispose();
        second.Dispose();
        folder.Delete(recursive: true);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_node_is_a_quorum_with_MariaDB_and_then_with_PostgreSQL()
    {
        Skip.For(PostgresBinaries.SkipReason);
        Skip.For(MariaDbServer.SkipReason);
        await using var scope = new TestScope();
        await using var postgres = await PostgresServer.StartAsync();
        await using var maria = await MariaDbServer.StartAsync();
        var replica = await maria.CreateReplicaAsync("mixed");
        string[] slots = [$"http://localhost:{scope.NextPort()}", replica, postgres.ConnectionString()];
        using var silo = Build(slots, 0, Directory.CreateDirectory(scope.PathOf("nodes")));
        await silo.Services.InitializeCasPaxosAsync();
        await silo.StartAsync();
        var note = silo.Services.GetRequiredService<IGrainFactory>().GetGrain<INoteGrain>("a");
        var registers = silo.Services.GetRequiredService<IRegisterClient>();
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
        await silo.StopAsync();
    }

    private static IHost Build(
        string[] slots, int slot, DirectoryInfo folder, Action<ISiloBuilder>? configure = null)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.UseOrleans(silo =>
        {
            silo.UseCasPaxosCluster(options =>
            {
                options.GrainDirectory = GrainDirectoryKind.Registers;
                Array.ForEach(slots, options.Nodes.Add);
                if (slot < slots.Length)
                {
                    options.Node = slots[slot];
                    options.DataDirectory = Path.Combine(folder.FullName, $"{slot}");
                }

                options.ClusterSecrets.Add("a secret of nodes that are only tests");
                options.AllowSharedServer = options.AllowAnyFileSystem = true;
            });
            silo.ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), FreePorts.Next());
            silo.Configure<ReminderOptions>(options => options.MinimumReminderPeriod = TimeSpan.FromSeconds(1));
            silo.Configure<ClusterOptions>(cluster => cluster.ServiceId = cluster.ClusterId = "mixed");
            configure?.Invoke(silo);
        });
        return builder.Build();
    }
}
