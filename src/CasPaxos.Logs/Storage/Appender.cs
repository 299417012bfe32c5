using CasPaxos.Logs.Rules;
using Metadata = System.Collections.Immutable.ImmutableSortedDictionary<string, string>;

namespace CasPaxos.Logs.Storage;

/// <summary>What a log must be like for an append.</summary>
/// <param name="Index">Its next index; null for any.</param>
/// <param name="Claim">Its exclusive writer; null if it must have none.</param>
/// <param name="Seen">With an index: a root whose history it must have; null for any.</param>
internal readonly record struct Condition(long? Index, Claim? Claim = null, LogRoot? Seen = null);

/// <summary>Appends a batch at most once, however often it is asked to (rules 38 and 39).</summary>
internal sealed class Appender(RootRegister register, EntryReader reader, Uploader uploader)
{
    private readonly ReservingUploader _reserving = new(register.Context, uploader);

    private LogContext Context => register.Context;

    /// <remarks>With <paramref name="mark"/>, the same change sets the metadata.</remarks>
    public async Task<AppendResult> AppendAsync(
        LogBatch batch, Condition condition, CancellationToken cancellationToken, Func<Metadata, Metadata>? mark = null)
    {
        var (expectedIndex, claim, seen) = condition;
        if (batch.HasGivenId && expectedIndex is null)
        {
            throw new ArgumentException(
                "A batch with a given id needs an expected index, at which a repetition can look for it.",
                nameof(batch));
        }

        var attempt = batch.AttemptOn(register.Key);
        using var turn = await attempt.Turns.TakeAsync(cancellationToken);
        if (await SettleAsync(batch, attempt, cancellationToken) is { } earlier)
        {
            return earlier;
        }

        // Other logs may have readers outside of the silos, whose versions nobody knows.
        var isOfSilos = register.Name.StartsWith("orleans/", StringComparison.Ordinal);
        var change = new BlobChange(
            batch.ToStored(packs: isOfSilos && Context.Parts.Packs),
            IsBatch: true,
            root => WriterRules.FindConflict(root, claim) is { } conflict
                ? new Step.Fail(new LogConflictException(register.Name, conflict))
                : root is not null && (expectedIndex ?? root.Next) == root.Next
                    && (seen is null || WriterRules.Continues(seen, root, root.Next)) ? null
                : new Step.Keep(),
            (root, content) => ContentRules.Append(
                mark?.Invoke(root.Metadata) is { } marked && marked != root.Metadata
                    ? root with { Metadata = marked, MetadataTag = batch.Id }
                    : root,
                new Batch(batch.Id, default, batch.Count, batch.Bytes, Context.UtcNow, content),
                Context.Options.TailBytes),
            RecallOf(batch, cancellationToken));
        while (true)
        {
            var (root, applied) = await (claim is not null && Context.Options.ReservesUploads
                ? _reserving.ChangeAsync(attempt, change, cancellationToken)
                : uploader.ChangeAsync(attempt, change, cancellationToken));
            if (applied)
            {
                return Appended(batch, root!);
            }

            if (root is not null || expectedIndex > 0)
            {
                return await RefusedAsync(batch, expectedIndex!.Value, root, cancellationToken);
            }

            await CreateAsync(cancellationToken);
        }
    }

    /// <summary>Completes an earlier append of a batch, if there was one that is or can still be applied.</summary>
    public async Task<AppendResult?> SettleAsync(LogBatch batch, CancellationToken cancellationToken)
    {
        var attempt = batch.AttemptOn(register.Key);
        using var turn = await attempt.Turns.TakeAsync(cancellationToken);
        return await SettleAsync(batch, attempt, cancellationToken);
    }

    /// <summary>
    /// Gives up an earlier append of a batch. Any other change of the root ends a request that is still on its way.
    /// </summary>
    /// <returns>Null if the batch is not appended, and never will be.</returns>
    public async Task<AppendResult?> WithdrawAsync(LogBatch batch, CancellationToken cancellationToken)
    {
        if (batch.AttemptOn(register.Key).InDoubt is not null)
        {
            await register.ChangeAsync(
                static root => root is null ? new Step.Keep() : new Step.Write(root), cancellationToken);
        }

        return await SettleAsync(batch, cancellationToken);
    }

    private static AppendResult Appended(LogBatch batch, LogRoot made) =>
        new(Applied: true, made.Next - batch.Count, new LogState(made));

    private async ValueTask<AppendResult?> SettleAsync(
        LogBatch batch, Attempt attempt, CancellationToken cancellationToken)
    {
        if (attempt.InDoubt is not null)
        {
            await register.ChangeAsync(
                attempt, static _ => new Step.Keep(), RecallOf(batch, cancellationToken), cancellationToken);
        }

        return attempt.Made is { } made ? Appended(batch, made) : null;
    }

    /// <summary>The root is created empty. A late request cannot be stopped, because absence returns.</summary>
    private async Task CreateAsync(CancellationToken cancellationToken)
    {
        try
        {
            await register.ChangeAsync(
                root => root is null ? new Step.Write(new LogRoot(Context.NewId(), register.Name)) : new Step.Keep(),
                cancellationToken);
        }
        catch (LogOutcomeUnknownException failure)
        {
            throw new LogUnavailableException(register.Name, "It could not be created.", failure);
        }
    }

    private async Task<AppendResult> RefusedAsync(
        LogBatch batch, long index, LogRoot? root, CancellationToken cancellationToken)
    {
        var isThere = batch.HasGivenId && root?.Next > index
            && (await IsAtAsync(batch, index, root, cancellationToken) ?? (root.Recent.Contains(batch.Id)
                ? true
                : throw new LogOutcomeUnknownException(
                    register.Name, $"Entry {index} was trimmed, and with it the id of its batch.", isPermanent: true)));
        return new AppendResult(isThere, isThere ? index : root?.Next ?? 0, LogState.Of(root));
    }

    private Recall RecallOf(LogBatch batch, CancellationToken cancellationToken) => async (sent, now) =>
        now?.Id == sent.Id ? await IsAtAsync(batch, sent.Next - batch.Count, now, cancellationToken) : null;

    /// <returns>Null if the index was trimmed, or the log deleted.</returns>
    private async Task<bool?> IsAtAsync(LogBatch batch, long index, LogRoot root, CancellationToken cancellationToken)
    {
        try
        {
            return index < root.Next && await reader.BatchAtAsync(root, index, cancellationToken) is var found
                && found.Id == batch.Id && found.Start.Index == index;
        }
        catch (LogException failure) when (failure is LogTrimmedException or LogConflictException)
        {
            return null;
        }
    }
}
