using CasPaxos.Orleans.Health;

namespace CasPaxos.Orleans.Service;

/// <summary>Says what degrades the health of this silo, also if the application has added no health check.</summary>
internal sealed class OwnHealth(HealthSources sources)
{
    /// <summary>Leaves out the slots of the service, because each report checks them itself.</summary>
    /// <returns>A sentence for each cause; null if a source does not answer in time.</returns>
    public async Task<List<string>?> ListAsync(TimeSpan timeout)
    {
        using var limit = new CancellationTokenSource(timeout);
        try
        {
            var causes = await Task.WhenAll(sources.All.Where(static one => one.Name != ServiceHealth.ServiceName)
                .Select(source => AskAsync(source, limit.Token))).WaitAsync(limit.Token);
            return [.. causes.OfType<string>()];
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    private static async Task<string?> AskAsync(IHealthSource source, CancellationToken stop)
    {
        try
        {
            var health = await source.AskAsync(stop);
            return health is { IsUsable: true, OwnStoreFails: false, IsDegraded: false }
                ? null
                : $"{source.Name}: {health}";
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            return $"{source.Name}: {failure.Message}";
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            throw new OperationCanceledException(stop);
        }
    }
}
