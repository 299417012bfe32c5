using CasPaxos.Orleans.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>A silo stops on request, even if it cannot change the membership.</summary>
[Collection(SiloCollection.Name)]
[Trait("Category", "Slow")]
public sealed class StopWithoutQuorumTests(SiloFixture silo)
{
    [Fact]
    public async Task A_silo_stops_in_its_time_without_a_quorum_of_the_membership()
    {
        SiloFixture.Need();
        await using var silos = await SiloProcessCluster.StartAsync(silo.Postgres, new SiloProcessClusterOptions
        {
            Silos = 1,
            MembershipInRegisters = true,
            Settings = new Dictionary<string, string> { ["Silo:ShutdownTimeout"] = "00:00:01" },
        });
        var servers = silo.Postgres.Servers;
        await Task.WhenAll(servers[1].KillAsync(), servers[2].KillAsync());
        try
        {
            silos.Silos[0].Terminate();
            var exitCode = await silos.Silos[0].WaitForExitAsync(TimeSpan.FromMinutes(3));

            // Orleans itself gives up after two minutes, and then logs that it has stopped.
            Assert.Equal(0, exitCode);
            Assert.Contains("the membership cannot be changed", silos.Silos[0].ReadLog(), StringComparison.Ordinal);
            Assert.DoesNotContain("has stopped", silos.Silos[0].ReadLog(), StringComparison.Ordinal);
        }
        finally
        {
            await Task.WhenAll(servers[1].RestartAsync(), servers[2].RestartAsync());
            await silo.Silos.Silos[1].WaitUntilReadyAsync();
            await silo.Silos.Silos[0].WaitUntilReadyAsync();
        }
    }
}
