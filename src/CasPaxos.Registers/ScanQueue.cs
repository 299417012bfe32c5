using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers;

/// <summary>
/// Lets a limited number of scans run at a time. The others wait for their turn, however many they are. Safe for
/// concurrent use.
/// </summary>
/// <param name="scansMax">How many scans may run.</param>
/// <param name="time">The clock.</param>
#pragma warning disable CA1001 // A semaphore needs no disposal unless its wait handle is used.
internal sealed class ScanQueue(int scansMax, TimeProvider time)
#pragma warning restore CA1001
{
    private readonly SemaphoreSlim _turns = new(scansMax);

    /// <summary>The failures since the last scan that has succeeded; null if there are none.</summary>
    private volatile Outage? _outage;

    /// <summary>Runs a scan when its turn has come.</summary>
    /// <param name="scanAsync">The scan. It has a time limit of its own.</param>
    /// <param name="patience">
    /// If scans have only failed for so long while this one has waited, it fails with them. Otherwise, without a
    /// quorum, the last of many would wait for the time limits of all others.
    /// </param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<FoundPage> RunAsync(
        Func<Task<FoundPage>> scanAsync, TimeSpan patience, CancellationToken cancellationToken)
    {
        var began = time.GetTimestamp();
        await Surroundings.EnterAsync(_turns, cancellationToken);
        try
        {
            if (_outage is { } outage && time.GetElapsedTime(Math.Max(began, outage.First), outage.Last) >= patience)
            {
                throw new AcceptorUnavailableException(outage.Reason, mayHaveTakenEffect: false);
            }

            return await ScanAsync(scanAsync);
        }
        finally
        {
            _turns.Release();
        }
    }

    private async Task<FoundPage> ScanAsync(Func<Task<FoundPage>> scanAsync)
    {
        try
        {
            var page = await scanAsync();
            _outage = null;
            return page;
        }
        catch (AcceptorUnavailableException failure)
        {
            var now = time.GetTimestamp();
            _outage = new Outage(_outage?.First ?? now, now, failure.Message);
            throw;
        }
    }

    /// <summary>When the first and the last of the failures happened, and why the last one did.</summary>
    private sealed record Outage(long First, long Last, string Reason);
}
