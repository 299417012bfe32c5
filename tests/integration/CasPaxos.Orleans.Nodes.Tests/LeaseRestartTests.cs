using CasPaxos.Coordination;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Orleans.LeaseProviders;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Rule 27: the count of a session's silence outlasts the silos that have begun it.</summary>
public sealed class LeaseRestartTests
{
    /// <summary>The shortest one that gets notes. It ends after 22 s.</summary>
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(20);

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_lease_ends_although_no_silo_that_watches_it_lives_as_long_as_its_duration()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1))
        {
            Configure = static silo => silo.UseCasPaxosLeaseProvider().Configure<CasPaxosOptions>(
                static options => options.SessionCheckInterval = TimeSpan.Zero),
        };
        await cluster.StartAsync(0); // It keeps the registers, and does not look at sessions.
        var granted = await cluster[0].GetRequiredService<ILeaseProvider>().Acquire("test", [new("job", Duration)]);
        var session = new RegisterKey(CoordinationKeys.Sessions + granted.Single().AcquiredLease!.Token);
        cluster.Configure = static silo => silo.Configure<CasPaxosOptions>(
            static options => options.SessionCheckInterval = TimeSpan.FromMilliseconds(100));

        var silos = 0;
        while (await LivesAsync() && silos < 20)
        {
            await cluster.StartAsync(++silos);
            await Task.Delay(Duration / 4);
            await cluster.StopAsync(silos);
        }

        Assert.False(await LivesAsync());
        Assert.InRange(silos, 2, 20);

        async Task<bool> LivesAsync() => Assert.IsType<Outcome.Applied>(
            await cluster[0].GetRequiredService<IRegisterClient>().GetAsync(session)).Current.Exists;
    }
}
