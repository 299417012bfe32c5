namespace CasPaxos.Registers.Roots;

/// <summary>
/// Limits the chunks that all transfers of a client have in flight. Other operations share queues and disks with them,
/// and so wait behind at most these. Transfers take turns, chunk by chunk.
/// </summary>
#pragma warning disable CA1001 // The semaphore needs no disposal, because its wait handle is never used.
internal sealed class ChunkWindow(int size)
#pragma warning restore CA1001
{
    private readonly SemaphoreSlim _room = new(size);
    private volatile Outcome.Unavailable? _outage;

    /// <summary>Transfers the chunks of one blob. Stops at the first failure, and returns it; null for none.</summary>
    /// <param name="count">The number of chunks.</param>
    /// <param name="transferAsync">Transfers the chunk with a number, and returns its failure.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<Outcome.Unavailable?> RunAsync(
        int count, Func<int, Task<Outcome.Unavailable?>> transferAsync, CancellationToken cancellationToken)
    {
        var next = -1;
        var failures = await Task.WhenAll(Enumerable.Range(0, Math.Min(size, count)).Select(_ => WorkAsync()));
        return Array.Find(failures, static failure => failure is not null);

        async Task<Outcome.Unavailable?> WorkAsync()
        {
            try
            {
                while (Interlocked.Increment(ref next) is var number && number < count)
                {
                    if (await InTurnAsync(() => transferAsync(number), cancellationToken) is { } failure)
                    {
                        return failure;
                    }
                }

                return null;
            }
            finally
            {
                Volatile.Write(ref next, count); // After a failure, the other workers stop too.
            }
        }
    }

    private async Task<Outcome.Unavailable?> InTurnAsync(
        Func<Task<Outcome.Unavailable?>> transferAsync, CancellationToken cancellationToken)
    {
        var before = _outage;
        await Surroundings.EnterAsync(_room, cancellationToken);
        try
        {
            // Without a quorum, the waiting transfers would otherwise wait for their timeouts one after the other.
            if (_outage is { } outage && !ReferenceEquals(outage, before))
            {
                return outage;
            }

            var failure = await transferAsync();
            _outage = failure is { Unreadable: false } ? failure : null;
            return failure;
        }
        finally
        {
            _room.Release();
        }
    }
}
