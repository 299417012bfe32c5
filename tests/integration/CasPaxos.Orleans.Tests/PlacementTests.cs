using System.Diagnostics;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Tests;

/// <summary>
/// Acceptors are on the silos of their slots. They move if their silo is lost, and return later (trap T-O6).
/// </summary>
public sealed class PlacementTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Every_acceptor_is_on_a_silo_of_its_slot()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var service = new ServiceCluster
        {
            Configure = options =>
            {
                options.Shards = 4;
                foreach (var slot in options.Slot == 1 ? options.Slots : [])
                {
                    // One silo knows the databases by other addresses than the others do.
                    slot.ConnectionString = slot.ConnectionString!.Replace("127.0.0.1", "localhost");
                }
            },
        };
        await service.InitializeAsync();
        for (var i = 0; i < 50; i++)
        {
            await service.Registers.PutAsync(new RegisterKey($"placed/{i}"), new byte[1]);
        }

        var status = await UntilAsync(
            service, status => status.Slots.SelectMany(slot => slot.Acceptors).All(acceptor => acceptor.AtHome));

        Assert.Equal([0, 1, 2], status.Silos.Select(silo => silo.Slot).Order());
        Assert.True(status.HasQuorum);
        Assert.All(status.Slots, slot => Assert.Equal(4, slot.Acceptors.Count));
        Assert.All(status.Slots.SelectMany(slot => slot.Acceptors), acceptor => Assert.True(acceptor.AtHome));
        Assert.Equal(3, status.Slots.Select(slot => slot.Acceptors[0].Silo).Distinct().Count());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_acceptor_whose_silo_is_stopped_moves_and_returns_with_it()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var service = new ServiceCluster();
        await service.InitializeAsync();
        var key = new RegisterKey("moving");
        await service.Registers.PutAsync(key, new byte[1]);
        var begun = await UntilAsync(service, status => status.Silos.Count(silo => silo.Slot is not null) == 3);
        var labelled = begun.Silos.Single(silo => silo.Slot == 2);
        var third = service.Cluster.Silos.Single(silo => silo.Address.ToString() == labelled.Address);

        await third.DisposeAsync();
        var away = await UntilAsync(service, status => status.Slots[2].Acceptors[0] is { Reachable: true });
        await service.Registers.PutAsync(key, new byte[2]);
        await service.Cluster.StartAsync(third.Number);
        var back = await UntilAsync(
            service, status => status.Slots[2].Acceptors[0] is { Reachable: true, AtHome: true });
        await service.Registers.PutAsync(key, new byte[3]);

        Assert.False(away.Slots[2].Acceptors[0].AtHome);
        Assert.Equal(2, away.Silos.Count(silo => silo.State == "Active"));
        Assert.Equal(2, back.Silos.Single(silo => silo.Address == back.Slots[2].Acceptors[0].Silo).Slot);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task With_strict_placement_a_slot_without_a_silo_is_down_and_the_others_go_on()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var service = new ServiceCluster
        {
            Silos = 2,
            Configure = options => options.Placement = AcceptorPlacementPolicy.Strict,
        };
        await service.InitializeAsync();
        var written = await service.Registers.PutAsync(new RegisterKey("strict"), new byte[1]);
        var status = await UntilAsync(service, seen => seen.HasQuorum);

        Assert.IsType<Outcome.Applied>(written);
        Assert.True(status.HasQuorum);
        Assert.False(status.Slots[2].Serves);
        Assert.Null(status.Slots[2].Acceptors[0].Silo);
        Assert.Contains("strict", status.Slots[2].Problem, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Timing")]
    public async Task With_a_majority_of_databases_down_operations_end_in_time_and_nothing_is_applied_later()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var service = new ServiceCluster
        {
            IsPatient = false,
            Configure = options => options.Timeout = TimeSpan.FromSeconds(2),
        };
        await service.InitializeAsync();
        var key = new RegisterKey("majority");
        await Eventually.HoldsAsync(
            async () => await service.Registers.PutAsync(key, "before"u8.ToArray()) is Outcome.Applied);
        await service.Postgres.Servers[0].KillAsync();
        await service.Postgres.Servers[1].KillAsync();

        var clock = Stopwatch.StartNew();
        var outcome = await service.Registers.PutAsync(new RegisterKey("majority/new"), "x"u8.ToArray());
        var took = clock.Elapsed;
        var thrown = await Assert.ThrowsAnyAsync<RegisterGrainException>(
            () => service.Registers.Register<string>(key).ReadAsync());
        await service.Postgres.Servers[0].RestartAsync();
        await service.Postgres.Servers[1].RestartAsync();

        Timing.RequireBelow(took, TimeSpan.FromSeconds(20), "Giving up");
        Assert.IsType<RegisterGrainUnavailableException>(thrown);
        var later = await ReadWhenBackAsync(service, new RegisterKey("majority/new"));
        output.WriteLine($"{outcome} -> {later}");
        if (outcome is Outcome.Unavailable)
        {
            Assert.False(later.Current.Exists);
        }

        Assert.Equal("before", System.Text.Encoding.UTF8.GetString(
            (await ReadWhenBackAsync(service, key)).Current.Payload.Span));
    }

    private static async Task<Outcome.Applied> ReadWhenBackAsync(ServiceCluster service, RegisterKey key)
    {
        for (var i = 0; i < 20; i++)
        {
            if (await service.Registers.GetAsync(key) is Outcome.Applied applied)
            {
                return applied;
            }
        }

        throw new TimeoutException("the register did not come back");
    }

    private static Task<ServiceStatus> StatusAsync(ServiceCluster service) => new GrainRegisterClient(
        service.OneSilo.GetRequiredService<IGrainFactory>(), new() { Timeout = TimeSpan.FromMinutes(1) }).StatusAsync();

    private static Task<ServiceStatus> UntilAsync(ServiceCluster service, Func<ServiceStatus, bool> reached) =>
        Eventually.ReachedAsync(() => StatusAsync(service), reached);
}
