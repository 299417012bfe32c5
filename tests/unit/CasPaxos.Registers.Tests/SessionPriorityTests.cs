using CasPaxos.Proposers;

namespace CasPaxos.Registers.Tests;

/// <summary>Rule 24: a flood of other operations neither delays nor refuses the heartbeat of a session.</summary>
public sealed class SessionPriorityTests
{
    private static readonly RegisterKey Session = new($"{SessionKeys.Prefix}own");

    private static readonly RegisterClientOptions OneAtATime = new()
    {
        AttemptsMax = 1,
        Timeout = TimeSpan.FromMinutes(3),
        Proposer = new ProposerSettings { PhaseTimeout = TimeSpan.FromMinutes(3) },
        Memory = new MemoryBudget(64 * 1024 * 1024),
    };

    private readonly Cluster _cluster = new();

    [Fact]
    public async Task A_heartbeat_passes_a_flood_that_has_filled_the_queue_and_the_memory()
    {
        var client = _cluster.Client(OneAtATime);
        var order = new System.Collections.Concurrent.ConcurrentQueue<RegisterKey>();
        client.Hosts.Chosen += (key, _) => order.Enqueue(key);
        var releases = Array.ConvertAll(_cluster.Acceptors, acceptor => acceptor.Hold());
        var value = new byte[3000];
        using var stop = new CancellationTokenSource();
        var flood = new List<Task<Outcome>>();
        while (flood is not [.., { IsCompleted: true }])
        {
            flood.Add(client.PutAsync(new($"flood/{flood.Count}"), value, stop.Token));
        }

        var beat = client.PutAsync(Session, value);
        Array.ForEach(releases, release => release());

        Assert.IsType<Outcome.Unavailable>(await flood[^1]);
        Assert.IsType<Outcome.Applied>(await beat);
        Assert.Equal(Session, order.ElementAt(1));
        await stop.CancelAsync();
    }
}
