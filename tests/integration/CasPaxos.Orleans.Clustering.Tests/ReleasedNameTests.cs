using CasPaxos.Orleans.Failover;

namespace CasPaxos.Orleans.Clustering.Tests;

/// <summary>The tags of the metric of evictions come from names in the code, which must not change them.</summary>
public sealed class ReleasedNameTests
{
    [Fact]
    public void The_causes_of_evictions_have_their_released_tags() => Assert.Equal(
        ["votes", "request", "witnesses", "roll_call", "successor", "restart", "silence", "unreachable"],
        Enum.GetValues<EvictionCause>().Select(static cause => EvictionTelemetry.TagOf(cause)));

    [Fact]
    public void The_obstacles_to_evictions_have_their_released_tags() => Assert.Equal(
        ["answers", "quorum", "mass_eviction", "roll_call", "pause_limit"],
        Enum.GetValues<EvictionObstacle>().Select(static obstacle => EvictionTelemetry.TagOf(obstacle)));
}
