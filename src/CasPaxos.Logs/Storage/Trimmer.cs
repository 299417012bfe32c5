using CasPaxos.Logs.Rules;

namespace CasPaxos.Logs.Storage;

/// <summary>Trims, snapshots and deletes. The root changes first, and parts are deleted afterwards (rule 40).</summary>
internal sealed class Trimmer(RootRegister register, EntryReader reader, Uploader uploader)
{
    private LogContext Context => register.Context;

    public async Task<LogRoot> TrimAsync(Guid log, long before, CancellationToken cancellationToken)
    {
        var current = await register.ReadAsync(log, cancellationToken);
        if (await FindBoundaryAsync(current, before, cancellationToken) is not { } boundary)
        {
            return before <= current.First ? current : await register.ReadAsync(log, cancellationToken);
        }

        return Collected(await register.ChangeAsync(Decide, cancellationToken))!;

        Step Decide(LogRoot? root) => Refuse(root, log, before) is { } refusal ? refusal
            : before <= root!.First ? new Step.Keep()
            : before > root.Snapshot?.Index ? new Step.Fail(new ArgumentOutOfRangeException(
                nameof(before),
                $"Log '{root.Name}' has a snapshot at index {root.Snapshot.Value.Index}, which needs the entries " +
                $"from there on. Save a newer snapshot to trim before {before}."))
            : new Step.Write(ContentRules.Trim(root, boundary));
    }

    public async Task<LogRoot> SaveSnapshotAsync(
        LogRoot seen, long index, ReadOnlyMemory<byte> data, bool trim, CancellationToken cancellationToken)
    {
        var (log, version) = (seen.Id, seen.Version);
        var boundary = trim
            ? await FindBoundaryAsync(await register.ReadAsync(log, cancellationToken), index, cancellationToken)
            : null;
        var change = new BlobChange(
            Own(data),
            IsBatch: false,
            root => (Step?)Refuse(root, log, index)
                ?? (ContentRules.TakesSnapshot(root!, index, version) ? null : new Step.Keep()),
            (root, content) => ContentRules.SetSnapshot(root, new(index, version, content), boundary));
        return Collected(await uploader.ChangeAsync(new Attempt(Context.NewId()), change, cancellationToken))!;
    }

    public async Task<LogRoot> ReplaceAsync(Claim claim, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        // While the writer is the same, only its own change can have raised the version.
        var change = new BlobChange(
            Own(data),
            IsBatch: false,
            root => Refuse(root, claim),
            ContentRules.Replace,
            (sent, now) => Task.FromResult<bool?>(Refuse(now, claim) is null ? now!.Version >= sent.Version : null));
        return Collected(await uploader.ChangeAsync(new Attempt(Context.NewId()), change, cancellationToken))!;
    }

    /// <param name="refuse">Returns the step for a root that must not be deleted, and otherwise null.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>False if there was no log.</returns>
    public async Task<bool> DeleteAsync(Func<LogRoot?, Step?> refuse, CancellationToken cancellationToken)
    {
        var result = await register.ChangeAsync(
            root => refuse(root) ?? (root is null ? new Step.Keep() : new Step.Delete()), cancellationToken);
        Collected(result);
        return result.Applied;
    }

    public Step? Refuse(LogRoot? root, Claim claim) => WriterRules.FindConflict(root, claim) is { } conflict
        ? new Step.Fail(new LogConflictException(register.Name, conflict))
        : null;

    private static byte[] Own(ReadOnlyMemory<byte> data) => data.Length <= LogBatch.BytesMax
        ? data.ToArray()
        : throw new ArgumentException(
            $"A snapshot has at most {LogBatch.BytesMax} bytes; this one has {data.Length}.", nameof(data));

    private Step.Fail? Refuse(LogRoot? root, Guid log, long index) =>
        root?.Id != log ? new(register.Deleted())
        : index > root.Next ? new(BeyondEnd(root, index))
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

    private LogRoot? Collected((LogRoot? Root, bool Applied) result)
    {
        if (result.Applied)
        {
            Context.Parts.CollectSoon(register.Key);
        }

        return result.Root;
    }
}
