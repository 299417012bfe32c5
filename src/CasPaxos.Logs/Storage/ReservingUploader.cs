using CasPaxos.Logs.Rules;

namespace CasPaxos.Logs.Storage;

/// <summary>Stores the batches of a busy writer. The commit of one upload announces the next (rule 40).</summary>
internal sealed class ReservingUploader(LogContext context, Uploader uploader)
{
    /// <summary>An <see cref="Upload"/> whose announcement is applied, and which has no chunks yet.</summary>
    private object? _reserved;

    public async Task<(LogRoot? Root, bool Applied)> ChangeAsync(
        Attempt attempt, BlobChange change, CancellationToken cancellationToken)
    {
        // Parts never change. So a reservation serves one attempt, even if that fails.
        var reserved = (Upload?)Interlocked.Exchange(ref _reserved, null);
        var (bytes, inlineMax, next) = (change.Bytes.Length, context.InlineBytesMax, context.NewId());
        var isTaken = reserved is { } own && ReservationRules.Takes(own, bytes, inlineMax, context.UtcNow);
        var (root, applied) = await uploader.ChangeAsync(
            attempt, change with { Announced = isTaken ? reserved : null, Apply = Apply }, cancellationToken);
        if (applied && root!.Uploads is [.., var last] && last.Id == next)
        {
            Volatile.Write(ref _reserved, last);
        }

        return (root, applied);

        LogRoot Apply(LogRoot before, Blob content)
        {
            var after = change.Apply(before, content);
            after = reserved is { Id: var id } ? ContentRules.EndReservation(after, id) : after;
            var chunks = content.Manifest is null ? 0 : ReservationRules.CountNext(reserved, bytes, inlineMax);
            return chunks > 0 ? ContentRules.Announce(after, next, chunks, context.UtcNow) : after;
        }
    }
}
