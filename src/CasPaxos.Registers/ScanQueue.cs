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

    /// <summary>Why the latest scan has failed; null if it has succeeded.</summary>
    private volatile AcceptorUnavailableException? _failure;

    /// <summary>Runs a scan when its turn has come.</summary>
    /// <param name="scanAsync">The scan. It has a time limit of its own.</param>
    /// <param name="patience">
    /// A scan that has waited longer fails with the one before it. Otherwise, without a quorum, the last of many would
    /// wait for the time limits of all others.
    /// </param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<FoundPage> RunAsync(
        Func<Task<FoundPage>> scanAsync, TimeSpan patience, CancellationToken cancellationToken)
    {
        var began = time.GetTimestamp();
        await _turns.WaitAsync(cancellationToken);
        try
        {
            if (_failure is { } before && time.GetElapsedTime(began) >= patience)
            {
                throw new AcceptorUnavailableException(
                    before.Message, mayHaveTakenEffect: false, before.InnerException);
            }

            var page = await scanAsync();
            _failure = null;
            return page;
        }
        catch (AcceptorUnavailableException failure)
        {
            _failure = failure;
            throw;
        }
        finally
        {
            _turns.Release();
        }
    }
}
