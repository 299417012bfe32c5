namespace CasPaxos.Simulation;

/// <summary>Mutants of fences, sessions, locks and watches (rules 26 to 29).</summary>
internal static class CoordinationMutants
{
    public static readonly Mutant[] All =
    [
        new(
            "fence-admits-smaller",
            "A fence admits a smaller token.",
            new Patch("core/FencingToken.cs", " && token.Number >= Number", ""))
        {
            From = 257,
        },
        new(
            "fence-refuses-equal",
            "A fence refuses its own token.",
            new Patch("core/FencingToken.cs", "token.Number >= Number", "token.Number > Number")),
        new(
            "fence-admits-none",
            "A fence admits a change without a token.",
            new Patch("core/FencingToken.cs", "token is not null && token.Lock", "token is null || token.Lock"))
        {
            From = 695,
        },
        new(
            "tombstone-drops-fence",
            "A deletion removes the fence.",
            new Patch("core/Proposal.cs", "Payload = default }", "Payload = default, Fence = null }"))
        {
            From = 89,
        },
        new(
            "fence-is-erased",
            "A tombstone with a fence is erased.",
            new Patch("core/Eraser.cs", "!record.IsErasable", "!record.IsTombstone"))
        {
            From = 617,
        },
        new(
            "fence-before-id",
            "A retry meets the fence before it looks for its id.",
            new Patch(
                "core/Proposal.cs",
                "Age(id) is { } age",
                "Age(id) is { } age && _base.Fence?.Admits(pending.Operation.Token) != false")),
        new(
            "token-restarts",
            "The first holder of a free lock gets the token 1.",
            new Patch(
                "core/LockQueue.cs",
                "entries[i].GrantedAt ?? ThisVersion",
                "entries[i].GrantedAt ?? (entries.Count == 1 ? 1 : ThisVersion)")),
        new(
            "reader-beside-writer",
            "An entry ignores the limits of the holders before it.",
            new Patch("core/LockQueue.cs", "Math.Min(most, entries[i].HoldersMax)", "entries[i].HoldersMax")),
        new(
            "readers-first",
            "A reader passes a waiting writer.",
            new Patch(
                "core/LockQueue.cs",
                "var most = int.MaxValue;",
                "var most = int.MaxValue; entries = [.. entries.OrderBy(e => (e.GrantedAt is null, -e.HoldersMax))];")),
        new(
            "belief-from-answer",
            "The owner counts from the answer to its heartbeat.",
            new Patch("coordination/Session.cs", "(sentAt + record.Duration -", "(process.Now + record.Duration -"))
        {
            From = 89,
        },
        new(
            "owner-without-margin",
            "The owner does not allow for drift.",
            new Patch("coordination/Session.cs", "record.Duration - record.Margin", "record.Duration"))
        {
            From = 407,
        },
        new(
            "observer-without-margin",
            "The observer does not allow for drift.",
            new Patch("coordination/SessionObserver.cs", "record.Duration + record.Margin", "record.Duration"))
        {
            From = 407,
        },
        new(
            "observer-ignores-heartbeats",
            "The observer counts from the first heartbeat that it saw.",
            new Patch("coordination/SessionObserver.cs", " || sighting.Beat != beat", "")),
        new(
            "session-ended-blindly",
            "The observer ends a session without a condition.",
            new Patch("coordination/SessionObserver.cs", "Delete(state.ETag)", "Delete(null)"))
        {
            From = 129,
        },
        new(
            "heartbeat-is-blind",
            "A heartbeat has no condition.",
            new Patch("coordination/Session.cs", "CompareAndSwap(_etag, ", "Put(")),
        new(
            "unknown-is-renewed",
            "A heartbeat of unknown outcome counts.",
            new Patch(
                "coordination/Session.cs",
                "// Two attempts",
                "_validUntil = sentAt + record.Duration - record.Margin; //"))
        {
            From = 39,
        },
        new(
            "grant-without-heartbeat",
            "A waiter trusts its session.",
            new Patch("coordination/GrantWait.cs", "await _claim.Session.RenewAsync(stop);", ""))
        {
            From = 417,
        },
        new(
            "unknown-join-is-forgotten",
            "An entry that may still arrive is not withdrawn.",
            new Patch("coordination/Attempt.cs", "mayRemain: _joined == Joined.Unknown", "false")),
        new(
            "failed-release-is-forgotten",
            "An entry that may remain is not withdrawn.",
            new Patch("coordination/Attempt.cs", "refusal is not (null or RefusalReason.Absent)", "false"))
        {
            From = 141,
        },
        new(
            "replace-is-blind",
            "A release that carries the next entry has no condition.",
            new Patch("core/LockQueue.cs", "CompareAndSwap(state.ETag, ", "Put(")),
        new(
            "successor-keeps-token",
            "The next caller of a process inherits the token of the holder.",
            new Patch(
                "coordination/Attempt.cs",
                "successor?.Passed!",
                "next?.GrantedAtOnce = next.GrantedAtOnce is null ? null : GrantedAtOnce; successor?.Passed!")),
        new(
            "abandoned-entry-stays",
            "An entry stays although its caller has given up.",
            new Patch("coordination/Attempt.cs", "_process.CleanUpAsync(LeaveAsync)", "Task.CompletedTask")),
        new(
            "note-outlives-heartbeat",
            "The note of an observer still counts after a renewal.",
            new Patch("coordination/SessionRecord.cs", "Note?.Version == version", "Note is not null"))
        {
            From = 131,
        },
        new(
            "note-is-blind",
            "An observer writes its note without a condition.",
            new Patch("coordination/SessionObserver.cs", "CompareAndSwap(state.ETag, ", "Put("))
        {
            From = 361,
        },
        new(
            "note-counts-twice",
            "An observer adds a note to its own count.",
            new Patch("coordination/SessionObserver.cs", "process.Now - noted", "sighting.Since - noted")),
        new(
            "no-notes",
            "The count begins anew with each observer.",
            new Patch("coordination/SessionObserver.cs", "record.Duration >= NotedMin", "false")),
        new(
            "watch-trusts-its-process",
            "A resumed watch gets whatever its new process knows.",
            new Patch("coordination/KeyFollower.cs", "_lastRead > earlierReads", "_lastRead > 0")),
        new(
            "floor-proves-order",
            "A version floor counts as a version of the register.",
            new Patch("coordination/ChosenState.cs", "Record.CreationId == Guid.Empty ? 0 : ", ""))
        {
            From = 32,
        },
        new(
            "absence-repeats",
            "A rising version floor is an event.",
            new Patch("coordination/ChosenState.cs", "seen?.CreationId == Guid.Empty", "seen == Position")),
        new(
            "one-read-for-a-notice",
            "A watch does not read again while it is behind a notice.",
            new Patch("coordination/KeyFollower.cs", "Math.Min(++_misses, 24)", "24"))
        {
            From = 28,
        },
        new(
            "gap-is-ignored",
            "A gap in the notices causes no read.",
            new Patch("coordination/WatchHub.cs", "follower.TakeGap();", ""))
        {
            From = 40,
        },
        new(
            "read-before-subscription",
            "A watch does not read again after it has subscribed.",
            new Patch("coordination/Follower.cs", "TakeGap(); // Earlier", "//"))
        {
            From = 114,
        },
        new(
            "old-filter-skips-notices",
            "A subscription continues after the answer to an outdated filter.",
            new Patch("coordination/Subscriptions.cs", "isOutdated && !page.IsGap", "false"))
        {
            From = 1976,
        },
        new(
            "no-periodic-read",
            "Only notices cause reads.",
            new Patch(
                "coordination/KeyFollower.cs",
                "_due = Hub.Process.Now + Hub.Interval;",
                "_due = TimeSpan.MaxValue;")),
        new(
            "prefix-takes-any-state",
            "The watch of a prefix delivers old states.",
            new Patch("coordination/PrefixWatch.cs", "else if (newest.IsAfter(seen))", "else"))
        {
            From = 70,
        },
        .. RestoreMutants.All,
    ];
}
