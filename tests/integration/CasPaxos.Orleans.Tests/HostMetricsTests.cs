using CasPaxos.Coordination;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry;
using OpenTelemetry.Metrics;

namespace CasPaxos.Orleans.Tests;

/// <summary>Each silo and each client of a process has a meter of its own.</summary>
[Collection(StorageServer.Collection)]
public sealed class HostMetricsTests(StorageServer shared)
{
    private const string LockWaits = "caspaxos.lock.wait.duration";

    [Fact]
    public async Task Two_hosts_in_one_process_see_only_their_own_measurements()
    {
        StorageServer.Need();
        await using var one = await StartAsync();
        await using var other = await StartAsync();
        using var ofOne = HostMetrics.Of(one.Silo);
        using var ofOther = HostMetrics.Of(other.Silo);
        using var ofClient = HostMetrics.Of(one.Client.ServiceProvider);

        await AppendAsync(one);
        await one.Client.ServiceProvider.GetRequiredService<Coordinator>().AcquireAsync("lock");

        Assert.Single(ofOne.Recorded(Telemetry.OperationDuration), one => one["kind"] is "append");
        Assert.Equal(["grain", "store"], ofOne.Recorded(Telemetry.BatchSize).Select(HopOf).Distinct().Order());
        Assert.DoesNotContain(ofOther.Recorded(Telemetry.OperationDuration), one => one["kind"] is "append");
        Assert.Single(ofClient.Recorded(LockWaits));
        Assert.Empty(ofOne.Recorded(LockWaits));

        static string HopOf(Measured batch) => $"{batch["hop"]}";
    }

    [Fact]
    public async Task OpenTelemetry_exports_both_hosts_and_goes_on_when_one_is_disposed()
    {
        StorageServer.Need();
        var exporter = new AppendExporter();
        using var export = Sdk.CreateMeterProviderBuilder()
            .AddMeter("CasPaxos").AddReader(new BaseExportingMetricReader(exporter)).Build();
        await using var staying = await StartAsync();
        await using var leaving = await StartAsync();
        using var ofStaying = HostMetrics.Of(staying.Silo);
        await Task.WhenAll(AppendAsync(staying), AppendAsync(leaving));
        var both = Export();

        await leaving.DisposeAsync();
        Export();
        await AppendAsync(staying);

        Assert.Equal(2, ofStaying.Recorded(Telemetry.OperationDuration).Count(one => one["kind"] is "append"));
        Assert.InRange(both, 2, long.MaxValue); // Other tests of this process may append too.
        Assert.InRange(Export(), both + 1, long.MaxValue);

        long Export()
        {
            exporter.Appends = 0;
            export.ForceFlush();
            return exporter.Appends;
        }
    }

    [Fact]
    public async Task The_gauges_of_a_disposed_host_report_nothing_and_those_of_the_other_go_on()
    {
        StorageServer.Need();
        await using var staying = await StartAsync();
        await using var leaving = await StartAsync();
        using var ofStaying = HostMetrics.Of(staying.Silo);
        using var ofLeaving = HostMetrics.Of(leaving.Silo);
        await Task.WhenAll(AppendAsync(staying), AppendAsync(leaving));
        await Eventually.HoldsAsync(() => Task.FromResult(
            ofStaying.Observed(Telemetry.SlotSize).Count + ofLeaving.Observed(Telemetry.SlotSize).Count == 2));

        await leaving.DisposeAsync();

        Assert.Empty(ofLeaving.Observed(Telemetry.SlotSize));
        Assert.Single(ofStaying.Observed(Telemetry.SlotSize));
    }

    private static async Task AppendAsync(TestCluster cluster) => Assert.IsType<Outcome.Applied>(
        await cluster.Silo.GetRequiredService<IRegisterClient>().AppendAsync(new("key"), "1"u8.ToArray()));

    private async Task<TestCluster> StartAsync()
    {
        var database = await shared.NewDatabaseAsync();
        return await StorageSlotHost.DeployAsync(1, (silo, _) => silo.AddCasPaxos(options =>
        {
            options.VerifyInterval = TimeSpan.FromMilliseconds(100);
            options.Slots.Add(new() { ConnectionString = database });
        }));
    }

    private sealed class AppendExporter : BaseExporter<Metric>
    {
        public long Appends { get; set; }

        public override ExportResult Export(in Batch<Metric> batch)
        {
            foreach (var metric in batch)
            {
                foreach (ref readonly var point in metric.GetMetricPoints())
                {
                    foreach (var tag in point.Tags)
                    {
                        Appends += metric.Name == Telemetry.OperationDuration && tag is { Key: "kind", Value: "append" }
                            ? point.GetHistogramCount()
                            : 0;
                    }
                }
            }

            return ExportResult.Success;
        }
    }
}
