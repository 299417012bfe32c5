using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using CasPaxos.Changes;
using CasPaxos.Erasing;

namespace CasPaxos.Registers;

public sealed partial class RegisterClient
{
    /// <summary>How many tombstones of single erasures are remembered. Forgetting one only delays its end.</summary>
    private const int SeenTombstonesMax = 100_000;

    private ConcurrentDictionary<RegisterKey, (Position Tombstone, long Since)>? _seenTombstones;

    /// <summary>
    /// Erases a deleted register from all acceptors, if its tombstone is old enough. A tombstone stores no time, so its
    /// age counts from the first of these calls that saw it.
    /// </summary>
    /// <param name="key">The register.</param>
    /// <param name="tombstoneAge">The minimum age; 0 or more.</param>
    /// <param name="cancellationToken">Stops the erasure. The next call repeats what was not finished.</param>
    [Obsolete("Use EraseDeletedAsync, or EraseAsync without an age.", DiagnosticId = "CASPAXOS001")]
    [OverloadResolutionPriority(-1)]
    public async Task<ErasureResult> EraseAsync(
        RegisterKey key, TimeSpan tombstoneAge, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(tombstoneAge, TimeSpan.Zero);
        if (tombstoneAge == TimeSpan.Zero)
        {
            return await EraseAsync(key, cancellationToken);
        }

        if (await ExecuteOwnAsync(key, NewOperation(new Change.Read()), timeout: null, cancellationToken)
            is not Outcome.Applied { Position: { } position } read)
        {
            return ErasureResult.Incomplete;
        }

        var seen = LazyInitializer.EnsureInitialized(ref _seenTombstones);
        var isTombstone = !read.Current.Exists && position.CreationId != Guid.Empty;
        if (isTombstone && SeenFor(seen, key, position) < tombstoneAge)
        {
            return ErasureResult.TooYoung;
        }

        var result = read.Current.Exists
            ? ErasureResult.Live
            : (await Sweeper.EraseOneAsync(key, position, cancellationToken)).Result;
        if (result is ErasureResult.Erased or ErasureResult.Live)
        {
            seen.TryRemove(key, out _);
        }

        return result;
    }

    private TimeSpan SeenFor(
        ConcurrentDictionary<RegisterKey, (Position Tombstone, long Since)> seen, RegisterKey key, Position tombstone)
    {
        if (seen.TryGetValue(key, out var first) && first.Tombstone == tombstone)
        {
            return _time.GetElapsedTime(first.Since);
        }

        if (seen.Count >= SeenTombstonesMax)
        {
            seen.Clear();
        }

        seen[key] = (tombstone, _time.GetTimestamp());
        return TimeSpan.Zero;
    }
}
