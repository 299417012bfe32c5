using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Proposers;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Erasing;
using CasPaxos.Registers.Proposers;

namespace CasPaxos.Registers;

// Erases deleted registers, and rows that hold only a promise (rules 15, 16 and 20).
public sealed partial class RegisterClient
{
    private PromiseSweep? _lastSweep;
    private RepairSweep? _lastLaggards;
    private TombstoneSweep? _lastTombstones;
    private bool _wasDenied; // The last sweep was refused, so the next one begins with one register.

    /// <summary>
    /// The default time for which a tombstone is kept: 1 hour after the erasing process has first seen it (rule 12). If
    /// an operation is retried later than that, and its register was deleted, its outcome is unknown. It is never
    /// applied twice.
    /// </summary>
    public static readonly TimeSpan TombstoneAgeDefault = TimeSpan.FromHours(1);

    /// <summary>
    /// Erases a deleted register from all acceptors, however recently it was deleted. If an operation is retried after
    /// that, its outcome is unknown.
    /// </summary>
    /// <param name="key">The register.</param>
    /// <param name="cancellationToken">Stops the erasure. The next call repeats what was not finished.</param>
    public async Task<ErasureResult> EraseAsync(RegisterKey key, CancellationToken cancellationToken = default)
    {
        SystemKeys.Refuse(key);
        return (await EraseOneAsync(key, tombstone: null, cancellationToken)).Result;
    }

    private async Task<(ErasureResult Result, string? Denied)> EraseOneAsync(
        RegisterKey key, Position? tombstone, CancellationToken cancellationToken)
    {
        var eraser = new Eraser(
            key,
            new ProposerId(Guid.NewGuid()),
            Microseconds(),
            _configurations.Current,
            _options.Proposer,
            tombstone);
        using var host = new TaskHost(key, eraser, ShardOf(key), _time);
        return (((Effect.Erasure)await host.RunAsync().WaitAsync(cancellationToken)).Result, host.Denied);
    }

    /// <summary>
    /// Examines all registers with a prefix once. It erases registers that this client has seen deleted for long
    /// enough. It repairs acceptors that lag behind or hold damaged values, and erases rows that hold only a promise.
    /// It does the latter two only if the state is the same as in this client's previous sweep. Only sweeps with the
    /// same prefix can be compared.
    /// </summary>
    /// <param name="prefix">Empty for all.</param>
    /// <param name="tombstoneAge">The minimum age of a tombstone; see <see cref="TombstoneAgeDefault"/>.</param>
    /// <param name="cancellationToken">Stops the sweep.</param>
    /// <remarks>
    /// The rows of the acceptors show what to do. Other registers cost nothing but the scan. Erasing a register needs
    /// every acceptor: while one is down, deletes are still acknowledged, but erasing pauses. Rows that hold only a
    /// promise are erased at each acceptor separately, whether or not the others answer.
    /// </remarks>
    /// <exception cref="AcceptorUnavailableException">No quorum of acceptors answered.</exception>
    public async Task<ErasureCounts> EraseDeletedAsync(
        string prefix, TimeSpan tombstoneAge, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentOutOfRangeException.ThrowIfLessThan(tombstoneAge, TimeSpan.Zero);
        var counts = default(ErasureCounts);
        var sweep = new PromiseSweep(_lastSweep, Ballot.CounterLimit(_time.GetUtcNow()));
        var laggards = new RepairSweep(_lastLaggards);
        var tombstones = new TombstoneSweep(_lastTombstones, tombstoneAge, _time);
        var awaited = _configurations.Current.All;
        var erasing = new ErasingPace(
            _configurations.Shards.SelectMany(shard => shard.Queues).Select(queue => queue.Health),
            maySweep: !_wasDenied);
        var query = new ListQuery(prefix);
        do
        {
            var page = await ScanAsync(query, awaited, isPatient: false, cancellationToken);
            awaited = page.Answered; // A slot that does not answer delays only one page.
            var deleted = new List<(RegisterKey Key, Position Tombstone)>();
            foreach (var group in page.Rows)
            {
                var intact = Intact(group, isWhole: false);
                var latest = intact.Length == group.Count()
                    ? intact.MaxBy(found => found.Row.AcceptedBallot).Row
                    : default;
                if (latest.AcceptedBallot.IsZero && intact.Length == group.Count())
                {
                    sweep.Add(group.Select(found => (found.Slot, found.Row)));
                }
                else if (latest.AcceptedBallot.IsZero || Tombstone(latest) is not { } tombstone)
                {
                    laggards.Add(group.Key, intact, page.Answered.Count);
                }
                else if (!tombstones.IsOld(group.Key, tombstone))
                {
                    counts = counts with { TooYoung = counts.TooYoung + 1 };
                }
                else
                {
                    deleted.Add((group.Key, tombstone));
                }
            }

            erasing.AllListed(page.Answered == page.Configuration.All);
            counts = await EraseAllAsync(deleted, erasing, counts, cancellationToken);
            counts = counts with
            {
                Promises = counts.Promises + await sweep.SendAsync(
                    page.Configuration.Epoch,
                    (slot, key) => ShardOf(key).Find(page.Configuration, slot),
                    _options.Timeout,
                    _time,
                    cancellationToken),
                Repaired = counts.Repaired + await RepairAsync(laggards.TakeOld(), cancellationToken),
            };
            query = query with { After = page.Next };
        }
        while (query.After is not null);

        (_lastSweep, _lastLaggards, _lastTombstones) = (sweep, laggards, tombstones);
        counts = counts with { Denied = counts.Denied ?? sweep.Denied };
        _wasDenied = counts.Denied is not null;
        return counts;
    }

    /// <summary>
    /// Erases registers in batches. The tombstone of one slot is enough to try it, unless another slot has accepted
    /// something since. The eraser asks all slots.
    /// </summary>
    private async Task<ErasureCounts> EraseAllAsync(
        List<(RegisterKey Key, Position Tombstone)> deleted,
        ErasingPace pace,
        ErasureCounts counts,
        CancellationToken cancellationToken)
    {
        for (var done = 0; done < deleted.Count;)
        {
            var size = pace.Next();
            if (size == 0)
            {
                return counts with { Incomplete = counts.Incomplete + deleted.Count - done };
            }

            var erasures = await Task.WhenAll(
                deleted.Skip(done).Take(size).Select(one => EraseOneAsync(one.Key, one.Tombstone, cancellationToken)));
            var results = Array.ConvertAll(erasures, erasure => erasure.Result);
            pace.Ended(results);
            counts = results.Aggregate(counts, Count) with
            {
                Denied = counts.Denied ?? Array.Find(erasures, one => one.Result == ErasureResult.Denied).Denied,
            };
            done += results.Length;
        }

        return counts;
    }

    /// <summary>Repairs registers by sealed reads, which bring all answering acceptors to the same value.</summary>
    private async Task<int> RepairAsync(List<RegisterKey> keys, CancellationToken cancellationToken)
    {
        var repaired = 0;
        foreach (var batch in keys.Chunk(ErasingPace.Batch))
        {
            var outcomes = await Task.WhenAll(batch.Select(key => ExecuteAnyAsync(
                key, NewOperation(new Change.SealedRead()), timeout: null, cancellationToken)));
            repaired += outcomes.Count(outcome => outcome is Outcome.Applied);
        }

        return repaired;
    }

    /// <summary>
    /// Erases deleted registers repeatedly, until it is cancelled. After a failure, the next sweep tries again.
    /// </summary>
    /// <param name="tombstoneAge">The minimum age of a tombstone; see <see cref="TombstoneAgeDefault"/>.</param>
    /// <param name="interval">The time from the end of one sweep to the start of the next; above 0.</param>
    /// <param name="swept">Called after each completed sweep; may be null.</param>
    /// <param name="cancellationToken">Ends the sweeps.</param>
    /// <param name="failed">
    /// Called with the exception of each sweep that failed, usually because no quorum answered. The next sweep starts
    /// from the beginning. May be null.
    /// </param>
    public async Task EraseInBackgroundAsync(
        TimeSpan tombstoneAge,
        TimeSpan interval,
        Action<ErasureCounts>? swept,
        CancellationToken cancellationToken,
        Action<Exception>? failed = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(tombstoneAge, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(interval, TimeSpan.Zero);
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                swept?.Invoke(await EraseDeletedAsync("", tombstoneAge, cancellationToken));
            }
            catch (Exception) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
#pragma warning disable CA1031 // The tombstones stay after any failure, so the next sweep must run.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                failed?.Invoke(failure);
            }

            await Task.Delay(interval, _time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Returns the position of a deleted register. Null for a live one, and for a record of a newer version: this
    /// version must not erase it, but can still erase others.
    /// </summary>
    private static Position? Tombstone(ScannedRow row)
    {
        try
        {
            return RecordCodec.DecodeHead(row.Value.Span) is { IsTombstone: true, IsFenced: false } head
                ? head.Position
                : null;
        }
        catch (RecordFormatException)
        {
            return null;
        }
    }

    private static ErasureCounts Count(ErasureCounts counts, ErasureResult result) => result switch
    {
        ErasureResult.Erased => counts with { Erased = counts.Erased + 1 },
        ErasureResult.TooYoung => counts with { TooYoung = counts.TooYoung + 1 },
        ErasureResult.Incomplete or ErasureResult.Denied => counts with { Incomplete = counts.Incomplete + 1 },
        _ => counts,
    };
}
