using CasPaxos.Orleans.Service;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Tests;

public sealed class BackgroundVerifierTests : IAsyncLifetime
{
    private readonly ServiceCluster _service = new() { Silos = 1 };

    private RegisterClient Registers => _service.OneSilo.GetRequiredService<SiloRegisters>().Client;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Fact]
    public async Task A_silo_repairs_cold_registers_and_stores_its_results()
    {
        await StartWithLagAsync(repairs: true);

        await Eventually.HoldsAsync(async () =>
            (await VerificationRecord.ReadAsync(Registers, default)).Last?.Slots[1] is { Rows: 7, Behind: 0 });
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Without_repairs_the_lag_stays_and_is_a_metric()
    {
        await StartWithLagAsync(repairs: false);

        await Eventually.HoldsAsync(() => Task.FromResult(ReadLag() == "0:0 1:7 2:0"));
        await WriteWithoutSlot1Async(8); // Only a later verification sees it, so the first one has ended by then.
        await Eventually.HoldsAsync(() => Task.FromResult(ReadLag() == "0:0 1:8 2:0"));
    }

    private string ReadLag() => string.Join(
        ' ', HostMetrics.Observe(Telemetry.SlotBehind, _service.AllSilos).Select(one => $"{one["slot"]}:{one.Value}"));

    private async Task StartWithLagAsync(bool repairs)
    {
        Skip.For(PostgresBinaries.SkipReason);
        _service.Configure = options => (options.VerifyInterval, options.VerifyRepairs, options.EraseInterval) =
            (TimeSpan.FromMilliseconds(100), repairs, TimeSpan.Zero);
        await _service.InitializeAsync();
        await WriteWithoutSlot1Async(7);
    }

    private async Task WriteWithoutSlot1Async(int registers)
    {
        var cluster = _service.Postgres.Cluster;
        var client = new RegisterClient(
            cluster.Configuration,
            [cluster.Acceptors[0], new Registers.Slots.MissingAcceptor("away"), cluster.Acceptors[2]],
            options: PatientOptions.Client);
        await Task.WhenAll(
            Enumerable.Range(0, registers).Select(i => client.Register<int>(new RegisterKey($"{i}")).WriteAsync(i)));
    }
}
