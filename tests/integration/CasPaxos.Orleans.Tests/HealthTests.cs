using CasPaxos.Orleans.Health;
using CasPaxos.Testing;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Orleans.Tests;

/// <summary>The results of the health checks of silos and clients.</summary>
public sealed class HealthTests
{
    [Fact]
    public async Task Silos_and_clients_are_degraded_without_one_slot_and_not_ready_without_a_quorum_but_alive()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var cluster = new ServiceCluster();
        await cluster.InitializeAsync();
        HealthCheckService[] checks =
        [
            cluster.OneSilo.GetRequiredService<HealthCheckService>(),
            cluster.Cluster.Client.ServiceProvider.GetRequiredService<HealthCheckService>(),
        ];
        var servers = cluster.Postgres.Servers;

        await Task.WhenAll(checks.Select(check => UntilAsync(check, HealthStatus.Healthy, reachable: 3)));
        await servers[2].KillAsync();
        await Task.WhenAll(checks.Select(check => UntilAsync(check, HealthStatus.Degraded, reachable: 2)));
        await servers[1].KillAsync();
        var unhealthy = await Task.WhenAll(
            checks.Select(check => UntilAsync(check, HealthStatus.Unhealthy, reachable: 1)));
        await Task.WhenAll(servers[1].RestartAsync(), servers[2].RestartAsync());
        await Task.WhenAll(checks.Select(check => UntilAsync(check, HealthStatus.Healthy, reachable: 3)));

        Assert.All(unhealthy, report => Assert.Contains(
            "Replica 1", report.Entries["caspaxos-ready"].Description, StringComparison.Ordinal));
        Assert.All(unhealthy, report =>
            Assert.Equal(HealthStatus.Healthy, report.Entries["caspaxos-live"].Status));
    }

    [Theory]
    [InlineData(HealthStatus.Healthy, 3, true)]
    [InlineData(HealthStatus.Degraded, 2, true)]
    [InlineData(HealthStatus.Unhealthy, 1, false)]
    public async Task The_worst_use_of_registers_counts(HealthStatus expected, int serving, bool hasQuorum)
    {
        var all = new Source("first") { Health = Healthy(3, true) };
        var some = new Source("second") { Health = Healthy(serving, hasQuorum) };

        var result = await Check([all, some]);

        Assert.Equal(expected, result.Status);
        Assert.Equal([all.Health, some.Health], result.Data.OrderBy(pair => pair.Key).Select(pair => pair.Value));
    }

    [Fact]
    public async Task A_use_that_fails_or_never_answers_is_unhealthy_and_says_why()
    {
        var time = new ManualClock();
        var failed = await Check([new Source("first") { Failure = new InvalidOperationException("no gateway") }]);

        var check = Make([new Source("first") { IsSilent = true }], time);
        var early = AskAsync(check);
        time.Advance(HealthLooks.CallerPatience);
        await early;
        var silent = await Eventually.ReachedAsync(
            () =>
            {
                var asked = AskAsync(check);
                time.Advance(TimeSpan.FromSeconds(3));
                return asked;
            },
            result => result.Data.Count > 0);

        Assert.Equal((HealthStatus.Unhealthy, "first: no gateway"), (failed.Status, failed.Description));
        Assert.Equal((HealthStatus.Unhealthy, "The first check of the replicas is under way."), Of(await early));
        Assert.Equal((HealthStatus.Unhealthy, "first: No answer within 3 s."), Of(silent));
    }

    [Fact]
    public async Task While_a_look_hangs_probes_get_the_previous_one_and_no_node_may_stop()
    {
        var time = new ManualClock();
        var source = new Source("first") { Health = Healthy(3, true) };
        var check = Make([source], time);
        var before = await AskAsync(check);
        source.IsSilent = true;
        time.Advance(TimeSpan.FromSeconds(1));

        var asked = AskAsync(check);
        time.Advance(TimeSpan.FromSeconds(0.5));

        Assert.Equal((HealthStatus.Healthy, "All replicas serve. One more node may stop."), Of(before));
        Assert.Equal(HealthStatus.Healthy, (await asked).Status);
        Assert.Equal("A replica is slow to answer.", await check.FindStopObstacleAsync(default));
    }

    [Fact]
    public async Task The_previous_look_is_kept_recent_without_any_probe()
    {
        var time = new ManualClock();
        var source = new Source("first") { Health = Healthy(3, true) };
        using var looks = new HealthLooks(new HealthSources([source]), time);

        await looks.StartAsync(default);

        await Eventually.HoldsAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(10));
            return Task.FromResult(source.Asked >= 2);
        });
        await looks.StopAsync(default);
    }

    [Fact]
    public async Task A_node_whose_own_store_fails_is_not_ready_although_the_others_are_a_quorum()
    {
        var service = new Source("service") { Health = Healthy(2, true) };
        var store = new Source("store") { Health = Healthy(0, true) with { OwnStoreFails = true } };

        Assert.Equal(HealthStatus.Degraded, (await Check([service])).Status);
        Assert.Equal(HealthStatus.Unhealthy, (await Check([service, store])).Status);
    }

    [Fact]
    public async Task It_asks_once_a_second_however_many_ask()
    {
        var time = new ManualClock();
        var source = new Source("first") { Health = Healthy(3, true) };
        var check = Make([source], time);

        await AskAsync(check);
        await AskAsync(check);
        Assert.Equal(1, source.Asked);

        time.Advance(TimeSpan.FromSeconds(1));
        await AskAsync(check);
        Assert.Equal(2, source.Asked);
    }

    [Fact]
    public async Task Without_any_use_of_registers_and_in_a_process_that_stops_it_is_not_ready()
    {
        using var stopping = new CancellationTokenSource();
        var lifetime = new Lifetime(stopping.Token);
        var check = Make([new Source("first") { Health = Healthy(3, true) }], new ManualClock(), lifetime);

        var none = await Check([]);
        var before = await AskAsync(check);
        await stopping.CancelAsync();
        var after = await AskAsync(check);

        Assert.Equal(HealthStatus.Unhealthy, none.Status);
        Assert.Contains("AddCasPaxos", none.Description, StringComparison.Ordinal);
        Assert.Equal((HealthStatus.Healthy, HealthStatus.Unhealthy), (before.Status, after.Status));
    }

    private static (HealthStatus Status, string? Text) Of(HealthCheckResult result) =>
        (result.Status, result.Description);

    private static RegisterHealth Healthy(int serving, bool hasQuorum) => new(
        hasQuorum,
        [
            .. Enumerable.Range(0, 3).Select(
                slot => new SlotHealth(slot, slot < serving, slot < serving ? null : "away")),
        ]);

    private static Task<HealthCheckResult> Check(Source[] sources) => AskAsync(Make(sources, new ManualClock()));

    private static ReadinessCheck Make(Source[] sources, TimeProvider time, Lifetime? lifetime = null) =>
        new(new HealthLooks(new HealthSources(sources), time, lifetime), [], time);

    private static Task<HealthCheckResult> AskAsync(ReadinessCheck check) => check.CheckHealthAsync(
        new HealthCheckContext { Registration = new HealthCheckRegistration("ready", check, null, null) });

    private static IEnumerable<bool> Reachable(HealthReport report) =>
        ((RegisterHealth)report.Entries["caspaxos-ready"].Data["service"]).Slots.Select(slot => slot.Reachable);

    /// <summary>Also waits until just the first slots are reachable. A slow one can cause the same status.</summary>
    private static Task<HealthReport> UntilAsync(HealthCheckService checks, HealthStatus status, int reachable) =>
        Eventually.ReachedAsync(
            () => checks.CheckHealthAsync(),
            report => report.Status == status
                && report.Entries["caspaxos-ready"].Data.ContainsKey("service")
                && Reachable(report).SequenceEqual(Enumerable.Range(0, 3).Select(slot => slot < reachable)));

    private sealed class Source(string name) : IHealthSource
    {
        public string Name => name;

        public RegisterHealth Health { get; init; } = new(false, []);

        public Exception? Failure { get; init; }

        public bool IsSilent { get; set; }

        public int Asked { get; private set; }

        public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken)
        {
            Asked++;
            return IsSilent ? new TaskCompletionSource<RegisterHealth>().Task
                : Failure is null ? Task.FromResult(Health) : Task.FromException<RegisterHealth>(Failure);
        }
    }

    private sealed class Lifetime(CancellationToken stopping) : IHostApplicationLifetime
    {
        public CancellationToken ApplicationStarted => default;

        public CancellationToken ApplicationStopping => stopping;

        public CancellationToken ApplicationStopped => default;

        public void StopApplication() => throw new NotSupportedException();
    }
}
