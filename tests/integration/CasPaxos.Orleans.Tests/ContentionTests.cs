using System.Diagnostics;
using System.Globalization;
using System.Text;
using CasPaxos.Orleans.Service;
using CasPaxos.Registers;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Tests;

/// <summary>Silos that compete for one register all make progress (trap T-P13).</summary>
[Trait("Category", "Slow")]
[Trait("Category", "Timing")]
public sealed class ContentionTests(ServiceCluster service, ITestOutputHelper output) : IClassFixture<ServiceCluster>
{
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(2);

    /// <summary>The longest average time of an operation, on a machine that is not busy.</summary>
    private static readonly TimeSpan Ordinary = TimeSpan.FromMilliseconds(100);

    [Fact]
    public async Task Three_silos_with_eight_writers_each_change_one_register_and_nobody_waits_two_seconds()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var key = new RegisterKey("contended");
        var silos = service.Cluster.Silos;
        var longest = new long[24];
        var acknowledged = 0;
        var unknown = 0;
        await using var stalls = new MachineStalls();
        var clock = Stopwatch.StartNew();
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(6));

        await Task.WhenAll(Enumerable.Range(0, 24).Select(writer => Task.Run(async () =>
        {
            var registers = silos[writer % 3].GetRequiredService<IRegisterClient>();
            while (!stop.IsCancellationRequested)
            {
                var began = Stopwatch.GetTimestamp();
                var outcome = await registers.IncrementAsync(key);
                longest[writer] = Math.Max(longest[writer], Stopwatch.GetTimestamp() - began);
                Interlocked.Add(ref acknowledged, outcome is Outcome.Applied ? 1 : 0);
                Interlocked.Add(ref unknown, outcome is Outcome.Unknown ? 1 : 0);
                Assert.True(outcome is Outcome.Applied or Outcome.Unknown, outcome.ToString());
            }
        })));
        var lasted = clock.Elapsed;

        var sum = Assert.IsType<Outcome.Applied>(
            await silos[0].GetRequiredService<IRegisterClient>().GetAsync(key)).Current;
        var total = int.Parse(Encoding.UTF8.GetString(sum.Payload.Span), CultureInfo.InvariantCulture);
        var slowest = TimeSpan.FromSeconds((double)longest.Max() / Stopwatch.Frequency);
        var statistics = silos
            .Select(silo => silo.GetRequiredService<SiloRegisters>().Client.Statistics(key)!).ToList();
        var rounds = statistics.Sum(one => one.PrepareRounds + one.AcceptRounds + one.ReadRounds);
        output.WriteLine(
            $"{acknowledged} acknowledged, {unknown} unknown, slowest {slowest.TotalMilliseconds:N0} ms, " +
            $"{(double)rounds / acknowledged:N3} rounds an operation, " +
            $"{statistics.Sum(one => one.Conflicts)} conflicts, " +
            $"{statistics.Sum(one => one.FailedAttempts)} failed attempts");

        Assert.InRange(total, acknowledged, acknowledged + unknown);
        // On a busy machine, every operation takes longer.
        var limit = Longest * Math.Max(1, lasted * longest.Length / acknowledged / Ordinary);
        Timing.RequireBelow(slowest, limit + stalls.Excess, "An operation");
        Timing.Require(unknown <= acknowledged / 20, $"{unknown} of {acknowledged} unknown");
    }
}
