using CasPaxos.Changes;
using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Rules;
using CasPaxos.Roots;

namespace CasPaxos.Logs.Storage;

/// <summary>
/// Reads and changes the root of one log. It remembers the last root, so that a change costs one round, and finds out
/// what became of requests without an answer (rule 39).
/// </summary>
internal sealed class RootRegister(LogContext context, string name, RegisterKey key)
{
    /// <summary>Close to its deadline, a request gets a timeout of its own in place of the register client's.</summary>
    private static readonly (TimeSpan Min, TimeSpan Max) OwnTimeout =
        (TimeSpan.FromSeconds(0.2), TimeSpan.FromSeconds(10));

    private static readonly TimeSpan CollectionDelay = TimeSpan.FromMilliseconds(250);

    private readonly Turns _turns = new();
    private readonly SegmentCopier _copier = new(context, name, key);
    private volatile Seen? _known;

    public LogContext Context => context;

    public string Name => name;

    public RegisterKey Key => key;

    private TimeSpan NewDeadline => context.Now + context.Options.Timeout;

    /// <summary>Reads the root, linearizably; null if there is none.</summary>
    public async Task<LogRoot?> ReadAsync(CancellationToken cancellationToken) =>
        (await ReadAsync(new Change.Read(), attempt: null, NewDeadline, cancellationToken)).Root;

    /// <summary>Reads the root so that no request on its way is applied afterwards (rule 20).</summary>
    public async Task<LogRoot?> ReadSealedAsync(CancellationToken cancellationToken) =>
        (await ReadAsync(new Change.SealedRead(), attempt: null, NewDeadline, cancellationToken)).Root;

    /// <summary>Reads the root of a log that must still have this id.</summary>
    public async Task<LogRoot> ReadAsync(Guid id, CancellationToken cancellationToken) =>
        await ReadAsync(cancellationToken) is { } root && root.Id == id ? root : throw Deleted();

    /// <summary>Takes a state of the register that was chosen, and returns its root.</summary>
    public LogRoot? Take(Snapshot state) => Remember(state).Root;

    public LogConflictException Deleted() => new(name, "was deleted, imported, or restored to an older state");

    /// <summary>Applies a change that does no harm if it is applied twice, and returns the root after it.</summary>
    public async Task<(LogRoot? Root, bool Applied)> ChangeAsync(
        Func<LogRoot?, Step> decide, CancellationToken cancellationToken) =>
        await ChangeAsync(new Attempt(context.NewId()), decide, recall: null, cancellationToken);

    /// <summary>Applies a change at most once.</summary>
    /// <param name="attempt">What is known about earlier requests of the change.</param>
    /// <param name="decide">Called with each root that the change meets; with null if there is none.</param>
    /// <param name="recall">Null if the change may be applied twice.</param>
    /// <param name="cancellationToken">Stops waiting. The attempt then shows whether a request is in doubt.</param>
    /// <returns>The root that the change made or deleted, or else the current one.</returns>
    public async Task<(LogRoot? Root, bool Applied)> ChangeAsync(
        Attempt attempt, Func<LogRoot?, Step> decide, Recall? recall, CancellationToken cancellationToken)
    {
        // The time in the queue counts. Otherwise each waiter would need a timeout of its own to fail.
        var deadline = NewDeadline;
        using var turn = await _turns.TakeAsync(cancellationToken);
        var (seen, isFresh) = (attempt.InDoubt is null ? _known : null, false);
        while (true)
        {
            if (seen is null)
            {
                (seen, isFresh) = (await ReadAsync(new Change.Read(), attempt, deadline, cancellationToken), true);
            }

            if (await WasAppliedAsync(attempt, seen, recall))
            {
                return (attempt.Made, true);
            }

            // Absence can return. So a creation is never sent twice, or its log id could return too.
            var (request, refusal) = attempt.InDoubt is { Expected.IsAbsent: false } again
                ? (again, null)
                : await PrepareAsync(attempt.Id, seen, decide, cancellationToken);
            if (request is null && isFresh)
            {
                return refusal is null ? (seen.Root, false) : throw refusal;
            }

            // Only a root that was just read may refuse a change. The remembered one can be old.
            (seen, isFresh) =
                (request is null ? null : await SendAsync(attempt, request, seen, deadline, cancellationToken), true);
            if (attempt.Made is { } made)
            {
                return (made, true);
            }
        }
    }

    /// <summary>Ends the doubt about a request, unless its expected ETag is still the current one.</summary>
    private async ValueTask<bool> WasAppliedAsync(Attempt attempt, Seen now, Recall? recall)
    {
        if (attempt.InDoubt is not { } sent || sent.Expected == now.ETag)
        {
            return false;
        }

        var applied = sent.Deletes ? now.Root?.Id != sent.Root.Id : WriterRules.WasApplied(sent.Root, now.Root);
        try
        {
            applied ??= recall is null ? false : await recall(sent.Root, now.Root);
        }
        catch (LogUnavailableException failure)
        {
            throw Failure(attempt, failure.InnerException?.Message ?? failure.Message);
        }

        if (applied is null)
        {
            throw new LogOutcomeUnknownException(
                name, "An answer was lost, and others have changed, trimmed or deleted it since.", isPermanent: true);
        }

        (attempt.InDoubt, attempt.Made) = (null, applied.Value ? sent.Root : null);
        return applied.Value;
    }

    private async ValueTask<(Attempt.Request? Request, Exception? Refusal)> PrepareAsync(
        Guid change, Seen seen, Func<LogRoot?, Step> decide, CancellationToken cancellationToken)
    {
        while (true)
        {
            var beginsEra = seen.Root is not null && WriterRules.NeedsEra(seen.Root, seen.ETag);
            var root = seen.Root is null ? null
                : beginsEra ? WriterRules.BeginEra(seen.Root, context.NewId(), context.NewId())
                : ContentRules.EndOldUploads(ContentRules.Drop(seen.Root, _copier.IsCopied), context.UtcNow);
            switch (decide(root))
            {
                case Step.Write { Root: var next } when next.Next > root?.Next && !beginsEra
                    && ContentRules.IsFull(root, context.InlineBytesMax):
                    await _copier.WaitAsync(seen.Root!, root.Closed[0], cancellationToken);
                    break;
                case Step.Write { Root: var next }:
                    await (root is null ? RequirePartsAsync(cancellationToken) : Task.CompletedTask);
                    return (new(seen.ETag, WriterRules.Stamp(next, change, seen.ETag)), null);
                case Step.Delete:
                    return (new(seen.ETag, seen.Root!, Deletes: true), null);
                case var other:
                    return (null, (other as Step.Fail)?.Failure);
            }
        }
    }

    private async Task RequirePartsAsync(CancellationToken cancellationToken)
    {
        var refusal = await context.RetryAsync(
            name, () => context.Parts.FindRefusalAsync(cancellationToken).AsTask(), cancellationToken);
        if (refusal is not null)
        {
            throw new LogUnavailableException(name, refusal) { IsLasting = context.Parts.IsRefusalLasting() };
        }
    }

    /// <returns>The current root, if the answer shows it.</returns>
    private async Task<Seen?> SendAsync(
        Attempt attempt, Attempt.Request request, Seen before, TimeSpan deadline, CancellationToken cancellationToken)
    {
        Change change = request.Deletes
            ? new Change.Delete(request.Expected)
            : new Change.CompareAndSwap(request.Expected, LogRootFormat.Encode(request.Root));
        var earlier = attempt.InDoubt;
        attempt.InDoubt = request;
        var outcome = await ExecuteAsync(change, deadline, cancellationToken);
        if (outcome is Outcome.Applied applied)
        {
            (attempt.InDoubt, attempt.Made) = (null, request.Root);
            return _known = Applied(request, before.Root, applied.ETag);
        }

        attempt.InDoubt = outcome is Outcome.Refused or Outcome.Unavailable { Overtaken: false } ? earlier : request;
        if (outcome is not Outcome.Refused refused)
        {
            await PauseAsync(attempt, outcome, deadline, cancellationToken);
            return null;
        }

        if (refused.Reason is not (RefusalReason.ETagMismatch or RefusalReason.Absent))
        {
            throw new LogDamagedException(name, $"Its register '{key}' refuses changes: {refused.Reason}.");
        }

        // A request in doubt is decided by this root, so that is worth one more step.
        var current = Remember(refused.Current);
        return context.Now < deadline || earlier is not null
            ? current
            : throw Failure(attempt, "Another writer changed it first, and no time was left to try again.");
    }

    /// <summary>Starts the background work that an applied change needs.</summary>
    private Seen? Applied(Attempt.Request request, LogRoot? before, ETag etag)
    {
        var root = request.Deletes ? null : request.Root;
        if (root?.Segments > before?.Segments)
        {
            _copier.Start(root!);
        }

        // A root that is absent names nothing, so its pass covers all parts, also those of abandoned uploads.
        if (root is null)
        {
            context.Parts.CollectSoon(key);
        }
        else if (before is not null && (root.First, root.Snapshot) != (before.First, before.Snapshot))
        {
            _ = context.Start(name, stop => CollectAsync(ContentRules.Released(before, root), stop));
        }

        return root is null || etag.IsAbsent ? null : new Seen(etag, root);
    }

    /// <summary>What this leaves, as after a lost answer or a crash, the collector's sweeps find.</summary>
    private async Task CollectAsync(IEnumerable<PartRange> released, CancellationToken stop)
    {
        // Readers of the released parts can finish meanwhile, and so can their copies.
        await Task.Delay(CollectionDelay, context.Registers.Time, stop);
        foreach (var range in released)
        {
            await context.RetryAsync(name, () => context.Parts.Collector.CollectAsync(key, range, stop), stop);
        }
    }

    private async Task<Seen> ReadAsync(
        Change read, Attempt? attempt, TimeSpan deadline, CancellationToken cancellationToken)
    {
        while (true)
        {
            var outcome = await ExecuteAsync(read, deadline, cancellationToken);
            if (outcome is Outcome.Applied applied)
            {
                return Remember(applied.Current);
            }

            await PauseAsync(attempt, outcome, deadline, cancellationToken);
        }
    }

    private Task<Outcome> ExecuteAsync(Change change, TimeSpan deadline, CancellationToken cancellationToken)
    {
        context.ThrowIfDisposed();
        var left = deadline - context.Now;
        TimeSpan? timeout = left > OwnTimeout.Max ? null : left < OwnTimeout.Min ? OwnTimeout.Min : left;

        // The root has the ids of its changes, so the record need not keep many.
        var operation = new Operation(new OperationId(context.NewId()), change) { IsSoleWriter = !change.IsRead };
        return context.Registers.ExecuteAsync(key, operation, timeout, cancellationToken);
    }

    /// <summary>Waits after a request without a result, or throws if another one is of no use.</summary>
    private Task PauseAsync(Attempt? attempt, Outcome outcome, TimeSpan deadline, CancellationToken cancellationToken)
    {
        var reason = outcome switch
        {
            Outcome.Unavailable { Unreadable: true } damage => throw new LogDamagedException(name, damage.Reason),
            Outcome.Unavailable unavailable => unavailable.Reason,
            Outcome.Unknown unknown => unknown.Reason,
            _ => throw context.Registers.ToException(key, outcome),
        };
        return context.Now < deadline ? context.PauseAsync(cancellationToken) : throw Failure(attempt, reason);
    }

    private LogException Failure(Attempt? attempt, string reason) => attempt?.InDoubt is null
        ? new LogUnavailableException(name, reason)
        : new LogOutcomeUnknownException(name, reason, isPermanent: false);

    private Seen Remember(Snapshot state)
    {
        var known = _known;
        if (known?.ETag == state.ETag)
        {
            return known;
        }

        var seen = new Seen(
            state.ETag, state.Exists ? LogContext.Parse(name, () => LogRootFormat.Decode(state.Payload)) : null);

        // A slow read must not replace a newer root. If it does in a race, that costs one refused request.
        if (known is null || known.ETag.CreationId != state.ETag.CreationId || known.ETag.Version < state.ETag.Version)
        {
            _known = seen;
        }

        return seen;
    }

    /// <summary>A state that was chosen for the register.</summary>
    private sealed record Seen(ETag ETag, LogRoot? Root);
}
