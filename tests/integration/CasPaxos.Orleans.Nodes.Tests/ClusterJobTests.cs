using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Background jobs on real silos.</summary>
[Trait("Category", "Slow")]
public sealed class ClusterJobTests
{
    private static readonly TimeSpan Often = TimeSpan.FromMilliseconds(200);

    [Fact]
    public async Task The_status_shows_one_caretaker_the_backups_and_the_error_of_another_silo()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(3));
        cluster.Configure = silo => silo.Services
            .ConfigureAll<CasPaxosGrainStorageOptions>(static storage => storage.ExpireAfter = TimeSpan.FromMinutes(1))
            .Configure<CasPaxosOptions>(options =>
            {
                options.EraseInterval = TimeSpan.FromSeconds(1);
                options.BackupDirectory = cluster.DataOf(8);
                options.BackupInterval = TimeSpan.FromSeconds(10);
            });
        await cluster.StartAsync(0, 1, 2);
        JobRunner.Of(cluster[2]).Add(new("broken", Often, static _ => throw new IOException("No db1."))).Start();

        ServiceStatus status = null!;
        await Eventually.HoldsAsync(async () =>
        {
            status = await new GrainRegisterClient(cluster[0].Client, new() { Timeout = TimeSpan.FromMinutes(1) })
                .StatusAsync();
            return SilosOf("heartbeat").Count == 3 && SilosOf("backup").Count > 0 && ErrorsOf(status).Any()
                && SilosOf("erasing (service)") is [var caretaker]
                && SilosOf("expiry sweep (Default)").SequenceEqual([caretaker])
                && SilosOf("self-healing").SequenceEqual([caretaker]);
        });

        Assert.Equal(["No db1."], ErrorsOf(status));
        Assert.Equal([null], ErrorsOf(status.WithoutPlaces()));

        List<string?> SilosOf(string name) =>
        [
            .. from silo in status.Silos
               from job in silo.Jobs ?? []
               where job.Name == name && job.LastSuccess is not null
               select silo.Address,
        ];

        static IEnumerable<string?> ErrorsOf(ServiceStatus status) =>
            from silo in status.Silos
            from job in silo.Jobs ?? []
            where job is { Name: "broken", LastFailure: not null }
            select job.LastError;
    }

    [Fact]
    public async Task One_silo_wins_a_lease_and_its_work_ends_when_another_takes_over()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        await cluster.StartAsync(0);
        var registers = cluster[0].GetRequiredService<RegisterHost>().Registers.Client;
        var (first, second) = (NewLease(), NewLease());
        await Task.WhenAll(first.ReadAsync(default), second.ReadAsync(default));

        Assert.True(await first.TryClaimAsync("first", default));
        Assert.False(await second.TryClaimAsync("second", default));
        var holding = first.HoldAsync(static stop => Task.Delay(Timeout.Infinite, stop), static _ => "free", default);
        await Eventually.HoldsAsync(async () =>
            await second.ReadAsync(default) is ("first", _) && await second.TryClaimAsync("second", default));
        await holding;
        Assert.Equal("second", (await first.ReadAsync(default)).Record);

        await Assert.ThrowsAsync<IOException>(
            () => second.HoldAsync(static _ => throw new IOException(), static _ => "free", default));
        Assert.Equal("free", (await first.ReadAsync(default)).Record);

        JobLease<string> NewLease() => new(registers, "test", Often)
        {
            Renew = static (stored, own) => stored == own ? stored : null,
            OnWritten = static _ => { },
        };
    }
}
