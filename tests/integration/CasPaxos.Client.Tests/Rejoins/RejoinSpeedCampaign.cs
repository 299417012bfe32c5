using System.Diagnostics;
using System.Globalization;
using CasPaxos.Registers;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;
using Microsoft.Extensions.DependencyInjection;
using static CasPaxos.Client.Tests.FailoverServers;

namespace CasPaxos.Client.Tests;

/// <summary>Measures a rejoin beside a refill, and what users notice of each. See docs/benchmarks.md.</summary>
[Trait("Category", "Slow")]
[Trait("Category", "Campaign")]
public sealed class RejoinSpeedCampaign(ITestOutputHelper output)
{
    private const int States = 200_000;
    private const int Changed = 1000;

    private static readonly TimeSpan Sample = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task A_rejoin_is_faster_than_a_refill()
    {
        await using var cluster = await StartAsync(DatabaseProduct.Postgres);
        await PutAsync(cluster, States, 'a');
        var silo = await cluster.StartSiloAsync();
        var load = new MixedLoad([silo.GetRequiredService<IRegisterClient>()], 200, workers: 4, seed: 1)
        {
            Pause = TimeSpan.FromMilliseconds(20),
        };
        using var stop = new CancellationTokenSource();
        var running = load.RunAsync(stop.Token);
        await cluster.SucceedAsync("cluster", "auto", "off");
        await cluster[2].PromoteAsync();
        await Task.Delay(Sample);
        var refill = await MeasureAsync("refill", () => cluster.SucceedAsync("cluster", "refill", "--slot", "2"));

        await cluster.SucceedAsync("cluster", "auto", "on");
        await cluster.PromoteAsync(await cluster[1].CopyFilesAsync());
        await PutAsync(cluster, Changed, 'b');
        await MeasureAsync("all replicas serve", () => Task.Delay(Sample));
        var former = cluster.Client.Configuration.Incarnations[1];
        cluster.Switch(1);
        await cluster[3].Server.KillAsync();
        var rejoin = await MeasureAsync("until the fence", () => Eventually.HoldsAsync(async () =>
            (await cluster.ReadRecordAsync()).Configuration.Incarnations[1] != former));
        rejoin += await MeasureAsync("until the vote", () => cluster.RejoinedAsync(1, former));
        await MeasureAsync("start of the repair", () => Task.Delay(Sample));

        await stop.CancelAsync();
        await running;
        Assert.InRange(rejoin, TimeSpan.Zero, refill);

        async Task<TimeSpan> MeasureAsync(string phase, Func<Task> work)
        {
            _ = (load.Meter.TakeLatencies(), load.Meter.TakeFailures());
            var watch = Stopwatch.StartNew();
            await work();
            var calls = load.Meter.TakeLatencies();
            output.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{phase}: {watch.Elapsed.TotalSeconds:F1} s, p99 {LoadMeter.Percentile(calls, 0.99):F0} ms of " +
                $"{calls.Length} calls, {load.Meter.TakeFailures().Count} failed"));
            return watch.Elapsed;
        }
    }

    private static Task PutAsync(FailoverServers cluster, int count, char filler) => Parallel.ForAsync(
        0,
        count,
        new ParallelOptions { MaxDegreeOfParallelism = 512 },
        async (i, _) => await cluster.PutAsync($"state/{(long)i * States / count}", new(filler, 128)));
}
