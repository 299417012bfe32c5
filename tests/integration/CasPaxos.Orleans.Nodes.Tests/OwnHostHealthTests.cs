using System.Collections.Concurrent;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>The health checks of the packages, in the host of an application that is the only node.</summary>
public sealed class OwnHostHealthTests : ICertificateSource, ILoggerProvider, ILogger
{
    private readonly ConcurrentQueue<(int Id, LogLevel Level)> _events = new();

    IReadOnlyList<CertificateInUse> ICertificateSource.Certificates => Certificates;

    private IReadOnlyList<CertificateInUse> Certificates { get; set; } = [];

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Certificates_warn_and_then_degrade_and_a_node_without_its_log_is_not_ready()
    {
        await using var cluster = await TestCluster.StartAsync(new()
        {
            Store = new TestStore.Nodes(1),
            Log = this,
            Configure = silo => silo.Services.AddSingleton<ICertificateSource>(this)
                .AddHealthChecks().AddCasPaxos().AddCasPaxosMayStop(),
        });
        var checks = cluster.Silo.Get<HealthCheckService>();
        var alone = await UntilAsync(checks, HealthStatus.Healthy, "No node may stop. 1 of 1 replicas");

        Certificates = [new("node", DateTimeOffset.UtcNow.AddDays(3))];
        var soon = await UntilAsync(
            checks, HealthStatus.Healthy, "service: Replica 0: Its certificate expires in 3");
        await Eventually.HoldsAsync(() => Task.FromResult(_events.Contains((2140, LogLevel.Warning))));
        Certificates = [.. Certificates, new("authority", DateTimeOffset.UtcNow.AddSeconds(-1))];
        await UntilAsync(checks, HealthStatus.Degraded, "service: Replica 0: The certificate 'authority' expired");
        await Eventually.HoldsAsync(() => Task.FromResult(_events.Contains((2140, LogLevel.Error))));
        Certificates = [];
        await UntilAsync(checks, HealthStatus.Healthy, "All replicas serve.");
        File.Delete(Path.Combine(cluster.DataOf(0), "registers.db-wal"));
        var dead = await UntilAsync(checks, HealthStatus.Unhealthy, "store: Replica 0");

        var store = Data(soon, "service").Slots[0].Store!;
        Assert.Equal(HealthStatus.Unhealthy, alone.Entries["caspaxos-may-stop"].Status);
        Assert.True(store is { MemoryUsedBytes: > 0, MemoryFreeBytes: >= 0, FreeBytes: > 0 }, $"{store}");
        Assert.True(Data(dead, "store").OwnStoreFails);
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter) => _events.Enqueue((eventId.Id, logLevel));

    public void Dispose() => _events.Clear();

    private static RegisterHealth Data(HealthReport report, string name) =>
        (RegisterHealth)report.Entries["caspaxos-ready"].Data[name];

    private static async Task<HealthReport> UntilAsync(HealthCheckService checks, HealthStatus status, string text) =>
        (await Eventually.ReachedAsync(
            async () =>
            {
                var report = await checks.CheckHealthAsync();
                var ready = report.Entries["caspaxos-ready"];
                return (Report: report, ready.Status, Text: $"{ready.Description}");
            },
            seen => seen.Status == status && seen.Text.Contains(text, StringComparison.Ordinal))).Report;
}
