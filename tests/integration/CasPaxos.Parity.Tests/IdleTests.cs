using CasPaxos.Testing;

namespace CasPaxos.Parity.Tests;

/// <summary>
/// Debuggers and dashboards show every exception, also those that are caught. They are counted for the whole process,
/// so these tests run alone.
/// </summary>
[CollectionDefinition(nameof(IdleTests), DisableParallelization = true)]
[Collection(nameof(IdleTests))]
[Trait("Category", "Slow")]
public sealed class IdleTests
{
    /// <summary>Longer than the period of most background jobs.</summary>
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(32);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_healthy_idle_cluster_throws_no_exception(bool inDatabases)
    {
        var providers = inDatabases ? await DatabaseProviders.StartAsync() : new NodeProviders(3);
        await using var cluster = await Cluster.StartAsync(providers, silos: 3);
        using var thrown = new ThrownExceptions();

        // The start and a stall of the machine may cause some, so one quiet period is enough.
        await Eventually.ReachedAsync(WatchAsync, static kinds => kinds is "");

        async Task<string> WatchAsync()
        {
            for (var seconds = 0; seconds < Quiet.TotalSeconds; seconds++)
            {
                await Task.Delay(TimeSpan.FromSeconds(1));
                if (thrown.Take() is { Count: > 0 } kinds)
                {
                    return string.Join('\n', kinds.Keys);
                }
            }

            return "";
        }
    }
}
