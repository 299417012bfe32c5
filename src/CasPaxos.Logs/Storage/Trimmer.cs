using CasPaxos.Logs.Rules;

namespace CasPaxos.Logs.Storage;

/// <summary>Trims, snapshots and deletes. The root changes first, and parts are deleted afterwards (rule 40).</summary>
internal sealed class Trimmer(RootRegister register, EntryReader reader, Uploader uploader)
{
    private LogContext Context => register.Context;

    public async Task<LogRoot> TrimAsync(LogRoot seen, long before, CancellationToken cancellationToken)
    {
        var log = seen.Id;
        var current = await register.ReadAsync(log, cancellationToken);
        if (await FindBoundaryAsync(current, before, cancellationToken) is not { } boundary)
        {
            return before <= current.First ? current : await register.ReadAsync(log, cancellationToken);
        }

        return (await register.ChangeAsync(Decide, cancellationToken)).Root!;

        Step Decide(LogRoot? root) => Refuse(root, seen, before) is { } refusal ? refusal
            : before <= root!.First ? new Step.Keep()
            : before > root.Snapshot?.Index ? new Step.Fail(new ArgumentOutOfRangeException(
                nameof(before),
                $"Log '{root.Name}' has a snapshot at index {root.Snapshot.Value.Index}, which needs the entries " +
                $"from there on. Save a newer snapshot to trim before {before}."))
            : new Step.Write(ContentRules.Trim(root, boundary));
    }

    /// <remarks>With <paramref name="fits"/>, nothing happens to a root for which it is false.</remarks>
    public async Task<LogRoot> SaveSnapshotAsync(
        LogRoot seen,
        long index,
        ReadOnlyMemory<byte> data,
        long? trimBefore,
        CancellationToken cancellationToken,
        Func<LogRoot, bool>? fits = null)
    {
        var (log, version) = (seen.Id, seen.Version);
        var boundary = trimBefore is { } before
            ? await FindBoundaryAsync(await register.ReadAsync(log, cancellationToken), before, cancellationToken)
            : null;
        var change = new BlobChange(
            Own(data),
            IsBatch: false,
            root => (Step?)Refuse(root, seen, index)
                ?? (fits?.Invoke(root!) == false ? new Step.Keep() : null)
                ?? (ContentRules.TakesSnapshot(root!, index, version) ? null : new Step.Keep()),
            (root, content) => ContentRules.SetSnapshot(root, new(index, version, content), boundary));
        return (await uploader.ChangeAsync(new Attempt(Context.NewId()), change, cancellationToken)).Root!;
    }

    public async Task<LogRoot> ReplaceAsync(Claim claim, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        var change = new BlobChange(
            Own(data),
            IsBatch: false,
            root => Refuse(root, claim),
            ContentRules.Replace,
            (sent, now) => Task.FromResult(Refuse(now, claim) is null ? WriterRules.WasReplaced(sent, now!) : null));
        return (await uploader.ChangeAsync(new Attempt(Context.NewId()), change, cancellationToken)).Root!;
    }

    /// <param name="refuse">Returns the step for a root that must not be deleted, and otherwise null.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>False if there was no log.</returns>
    public async Task<bool> DeleteAsync(Func<LogRoot?, Step?> refuse, CancellationToken cancellationToken)
    {
        var (_, deleted) = await register.ChangeAsync(
            root => refuse(root) ?? (root is null ? new Step.Keep() : new Step.Delete()), cancellationToken);
        return deleted;
    }

    public Step? Refuse(LogRoot? root, Claim claim) => WriterRules.FindConflict(root, claim) is { } conflict
        ? new Step.Fail(new LogConflictException(register.Name, conflict))
        : null;

    private static byte[] Own(ReadOnlyMemory<byte> data) => data.Length <= LogBatch.BytesMax
        ? data.ToArray()
        : throw new ArgumentException(
            $"A snapshot has at most {LogBatch.BytesMax} bytes; this one has {data.Length}.", nameof(data));

    private Step.Fail? Refuse(LogRoot? root, LogRoot seen, long index) =>
        !WriterRules.Continues(seen, root, index) ? new(register.Deleted())
        : index > root!.Next ? new(BeyondEnd(root, index))
        : null;

    private static ArgumentOutOfRangeException BeyondEnd(LogRoot root, long index) =>
        new(nameof(index), $"Index {index} is beyond the end of log '{root.Name}', whose next index is {root.Next}.");

    /// <returns>Null if the log is already trimmed so far.</returns>
    private async Task<Boundary?> FindBoundaryAsync(LogRoot root, long index, CancellationToken cancellationToken)
    {
        try
        {
            return index > root.Next ? throw BeyondEnd(root, index)
                : index <= root.First ? null
                : index == root.Next ? root.End
                : (await reader.BatchAtAsync(root, index, cancellationToken)).Start with { Index = index };
        }
        catch (LogTrimmedException)
        {
            return null;
        }
    }
}
