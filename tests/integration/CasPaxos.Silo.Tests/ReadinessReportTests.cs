using CasPaxos.Orleans.Health;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace CasPaxos.Silo.Tests;

/// <summary>The answer of <c>/health/ready</c> while the health of the replicas changes.</summary>
public sealed class ReadinessReportTests
{
    private const string Obstacle = "2 of 3 replicas serve without a warning, and a quorum needs 2.";

    [Fact]
    public async Task A_report_that_shows_a_lost_replica_allows_no_stop_although_the_replica_served_at_its_beginning()
    {
        var (time, source) = (new ManualClock(), new Source());
        using var looks = new HealthLooks(new HealthSources([source]), time);
        var readiness = new ReadinessCheck(looks, [], time);
        Assert.Null(await readiness.FindStopObstacleAsync(default));
        var checks = new Checks(readiness, before: () =>
        {
            source.HasLostReplica = true;
            time.Advance(TimeSpan.FromSeconds(1));
        });

        var report = await ReadinessReport.ReadAsync(checks, readiness, [], default, default);

        Assert.Equal([true, true, false], report.Slots!.Select(slot => slot.Reachable));
        Assert.Equal(("Degraded", false, Obstacle), (report.Status, report.MayStop, report.StopObstacle));
    }

    [Fact]
    public async Task Only_admins_see_the_name_of_a_silo_whose_eviction_is_refused()
    {
        var time = new ManualClock();
        using var looks = new HealthLooks(new HealthSources([new Source(), new RefusedEviction()]), time);
        var readiness = new ReadinessCheck(looks, [], time);

        var report = await ReadinessReport.ReadAsync(
            new Checks(readiness, before: static () => { }), readiness, [], default, default);

        Assert.Contains("web-1", Assert.Single(report.Warnings));
        Assert.StartsWith("An eviction is refused", Assert.Single(report.WithoutPlaces().Warnings));
        Assert.DoesNotContain("web-1", $"{report.WithoutPlaces().Problem}");
    }

    private sealed class RefusedEviction : IHealthSource
    {
        public string Name => RegisterHealth.EvictionsName;

        public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken) =>
            Task.FromResult(new RegisterHealth(true, []) { Evictions = "Silo web-1 is not evicted." });
    }

    private sealed class Source : IHealthSource
    {
        public string Name => "service";

        public bool HasLostReplica { get; set; }

        public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken) => Task.FromResult(
            new RegisterHealth(true, [new(0, true, null), new(1, true, null), new(2, !HasLostReplica, null)])
            {
                StopObstacle = HasLostReplica ? Obstacle : null,
            });
    }

    private sealed class Checks(ReadinessCheck readiness, Action before) : HealthCheckService
    {
        public override async Task<HealthReport> CheckHealthAsync(
            Func<HealthCheckRegistration, bool>? predicate, CancellationToken cancellationToken = default)
        {
            before();
            var result = await readiness.CheckHealthAsync(
                new() { Registration = new("ready", readiness, null, null) }, cancellationToken);
            var entry = new HealthReportEntry(result.Status, result.Description, TimeSpan.Zero, null, result.Data);
            return new(new Dictionary<string, HealthReportEntry> { ["ready"] = entry }, TimeSpan.Zero);
        }
    }
}
