using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Clustering.Tests;

/// <summary>Silos with default probes and their membership in databases are killed.</summary>
[Trait("Category", "Slow")]
public sealed class CrashTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "Timing")]
    public async Task A_second_crash_does_not_wait_for_the_heartbeats_of_Orleans()
    {
        RegisterDatabases.Need();
        await using var postgres = await RegisterDatabases.StartAsync();
        await using var silos = await SiloProcessCluster.StartAsync(
            postgres, new SiloProcessClusterOptions { MembershipInRegisters = true });
        await Task.Delay(TimeSpan.FromSeconds(3)); // The heartbeat connections open.

        await CrashAsync(2);
        var (evidence, time) = await CrashAsync(1);

        Assert.Contains("Its ports refuse connections from silo-0.", evidence);
        Timing.RequireBelow(time, TimeSpan.FromSeconds(7), "The eviction after the second crash");

        async Task<(string Evidence, TimeSpan Time)> CrashAsync(int silo)
        {
            await silos.Silos[silo].KillAsync();
            var clock = Stopwatch.StartNew();
            await Eventually.HoldsAsync(() => Task.FromResult(FindEviction(silo) is not null));
            output.WriteLine($"After {clock.Elapsed.TotalSeconds:F1} s: {FindEviction(silo)}");
            return (FindEviction(silo)!, clock.Elapsed);
        }

        string? FindEviction(int silo) => silos.Silos.SelectMany(static one => one.ReadLog().Split('\n'))
            .FirstOrDefault(line => line.Contains($"Silo silo-{silo} ") && line.Contains("is evicted."));
    }
}
