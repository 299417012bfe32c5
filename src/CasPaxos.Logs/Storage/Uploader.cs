using CasPaxos.Logs.Rules;
using CasPaxos.Roots;

namespace CasPaxos.Logs.Storage;

/// <summary>A change of a root that stores some bytes.</summary>
/// <param name="Bytes">The encoded entries of a batch, or a snapshot.</param>
/// <param name="IsBatch">False for a snapshot.</param>
/// <param name="Refuse">
/// Returns the step for a root that the change does not fit, and null for one that it fits.
/// </param>
/// <param name="Apply">Makes the new root.</param>
/// <param name="Recall">Null if the change may be applied twice.</param>
internal sealed record BlobChange(
    ReadOnlyMemory<byte> Bytes,
    bool IsBatch,
    Func<LogRoot?, Step?> Refuse,
    Func<LogRoot, Blob, LogRoot> Apply,
    Recall? Recall = null)
{
    /// <summary>An upload without chunks that the bytes go into, whatever their size; null for none.</summary>
    public Upload? Announced { get; init; }
}

/// <summary>Stores small bytes with their change, and large ones in three steps: announce, upload, commit.</summary>
internal sealed class Uploader(RootRegister register)
{
    /// <summary>Every append writes the root again, and with it an inline snapshot.</summary>
    private const int InlineSnapshotBytesMax = 1024;

    private const int UploadsMax = 3;

    private LogContext Context => register.Context;

    public async Task<(LogRoot? Root, bool Applied)> ChangeAsync(
        Attempt attempt, BlobChange change, CancellationToken cancellationToken)
    {
        var inlineMax = Math.Min(Context.InlineBytesMax, change.IsBatch ? int.MaxValue : InlineSnapshotBytesMax);
        if (change.Bytes.Length <= inlineMax && change.Announced is null)
        {
            return await register.ChangeAsync(
                attempt,
                root => change.Refuse(root) ?? new Step.Write(change.Apply(root!, new Blob(change.Bytes))),
                change.Recall,
                cancellationToken);
        }

        for (var i = 0; i < UploadsMax; i++, change = change with { Announced = null })
        {
            var id = change.Announced?.Id ?? Context.NewId();
            try
            {
                if (await TryUploadAsync(id, attempt, change, cancellationToken) is { } result)
                {
                    return result;
                }
            }
            finally
            {
                // A commit in doubt may still need the upload, when its caller repeats it.
                _ = attempt is { Made: null, InDoubt: null }
                    ? Context.Start(register.Name, _ => WithdrawAsync(id))
                    : null;
            }
        }

        throw new LogUnavailableException(
            register.Name, $"An upload was cancelled {UploadsMax} times. It is too slow, or too many run at once.");
    }

    /// <returns>Null if the upload was cancelled.</returns>
    private async Task<(LogRoot? Root, bool Applied)?> TryUploadAsync(
        Guid id, Attempt attempt, BlobChange change, CancellationToken cancellationToken)
    {
        var chunks = change.Announced?.Chunks;
        if (chunks is null)
        {
            var (announced, isPending) = await AnnounceAsync(id, change, cancellationToken);
            if (!isPending)
            {
                return (announced, false);
            }

            chunks = announced!.Uploads.First(upload => upload.Id == id).Chunks;
        }

        var isOfQueue = change.IsBatch && Context.Options.ReservesUploads;
        var manifest = await Context.RetryAsync(
            register.Name,
            () => Context.Parts.UploadAsync(
                register.Key, chunks?.Id ?? id, chunks?.First ?? 0, change.Bytes, cancellationToken, isOfQueue),
            cancellationToken);
        var (current, applied) = await register.ChangeAsync(attempt, Commit, change.Recall, cancellationToken);
        return applied || change.Refuse(current) is not null ? (current, applied) : null;

        Step Commit(LogRoot? root) => change.Refuse(root) ?? (ContentRules.IsPending(root!, id)
            ? new Step.Write(ContentRules.EndUpload(change.Apply(root!, new Blob(default, manifest)), id))
            : new Step.Keep());
    }

    private async Task<(LogRoot? Root, bool Applied)> AnnounceAsync(
        Guid id, BlobChange change, CancellationToken cancellationToken)
    {
        var (chunks, now) = (change.IsBatch ? Manifest.CountOf(change.Bytes.Length) : 0, Context.UtcNow);
        try
        {
            // If it is announced twice, the id must not stand for two reservations.
            return await register.ChangeAsync(
                root => change.Refuse(root)
                    ?? new Step.Write(ContentRules.Announce(ContentRules.EndUpload(root!, id), id, chunks, now)),
                cancellationToken);
        }
        catch (LogOutcomeUnknownException failure)
        {
            throw new LogUnavailableException(register.Name, "An upload could not be announced.", failure);
        }
    }

    private async Task WithdrawAsync(Guid id)
    {
        await register.ChangeAsync(
            root => root is not null && ContentRules.IsPending(root, id)
                ? new Step.Write(ContentRules.EndUpload(root, id))
                : new Step.Keep(),
            CancellationToken.None);
        Context.Parts.CollectSoon(register.Key);
    }
}
