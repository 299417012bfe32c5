namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Lets the next cluster deliver at once when the last silo of this one stops. At this stage, the silo's agents have
/// ended and it is no longer active.
/// </summary>
internal sealed class TurnRelease(StreamHost host) : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    public void Participate(ISiloLifecycle observer) => observer.Subscribe<TurnRelease>(
        ServiceLifecycleStage.ApplicationServices, static _ => Task.CompletedTask, ReleaseAsync);

    private async Task ReleaseAsync(CancellationToken cancellationToken)
    {
        if (!cancellationToken.IsCancellationRequested && host.Map.Assign(host.Provider.Name).Length == 0)
        {
            // Without it, the next cluster only waits longer.
            var release = new ClusterTurn(host, new QueueName(host.Provider, 0)).ReleaseAsync();
            release.Ignore();
            await release.WaitAsync(Patience, host.Time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
