namespace CasPaxos.Simulation;

/// <summary>Mutants of logs (rules 37 to 40).</summary>
internal static class LogMutants
{
    private const string Register = "logs/RootRegister.cs";
    private const string Content = "logs/ContentRules.cs";
    private const string Writer = "logs/WriterRules.cs";
    private const string Reserving = "logs/ReservingUploader.cs";
    private const string Reader = "logs/EntryReader.cs";

    public static readonly Mutant[] All =
    [
        new(
            "log-drops-after-failed-copy",
            "A segment leaves the root although its copy has failed.",
            new Patch("logs/SegmentCopier.cs", "?.IsCompletedSuccessfully", "?.IsCompleted"))
        {
            From = 84,
        },
        new(
            "log-copies-before-closing",
            "A segment is copied before its closing is known to be applied.",
            new Patch(
                Register,
                "var earlier = attempt.InDoubt;",
                "var earlier = attempt.InDoubt; _copier.Start(request.Root);")),
        new(
            "log-never-waits",
            "Appends go on while copies fail, so that the root grows.",
            new Patch(Content, "root.Closed.Length >= ClosedMax || root.Closed.Sum(", "false && root.Closed.Sum("))
        {
            From = 927,
        },
        new(
            "log-keeps-era",
            "A restored root writes its segments under the old id.",
            new Patch(Register, "WriterRules.NeedsEra(seen.Root, seen.ETag)", "seen.Root.Eras.IsEmpty")),
        new(
            "log-ignores-takeover",
            "A former writer can still append.",
            new Patch(Writer, "when root!.Writer != writer", "when writer == Guid.Empty")),
        new(
            "log-every-change-conflicts",
            "A trim, a snapshot or new metadata ends the exclusive writer.",
            new Patch(Writer, "root!.Version < version", "root!.Changes != version"),
            new Patch("logs/LogWriter.cs", "root.Id, root.Version)", "root.Id, root.Changes)")),
        new(
            "log-old-root-refuses",
            "The remembered root may refuse a change.",
            new Patch(Register, "request is null && isFresh", "request is null"))
        {
            From = 289,
        },
        new(
            "log-unknown-is-failure",
            "A request without an answer counts as not applied.",
            new Patch(Register, "{ Overtaken: false } ? earlier : request", "or Outcome.Unknown ? earlier : request")),
        new(
            "log-read-ends-doubt",
            "A request counts as not applied while its expected ETag is still the current one.",
            new Patch(Register, " || sent.Expected == now.ETag)", ")"))
        {
            From = 313,
        },
        new(
            "log-forgotten-is-unapplied",
            "A change counts as not applied when the root no longer lists its id.",
            new Patch(Writer, "now.Changes - sent.Changes < RecentMax ? false", "now.Changes > 0 ? false")),
        new(
            "log-trimmed-is-unapplied",
            "A batch counts as not appended when its index is trimmed.",
            new Patch("logs/Appender.cs", "            return null;", "            return false;")),
        new(
            "log-creation-repeats",
            "A creation is sent again with the same log id.",
            new Patch(Register, "is { Expected.IsAbsent: false } again", "is { } again"))
        {
            From = 2959,
        },
        new(
            "log-id-from-name",
            "A log that is created again gets the same id.",
            new Patch("logs/Appender.cs", "new LogRoot(Context.NewId(),", "new LogRoot(Guid.AllBitsSet,")),
        new(
            "log-trim-takes-segment",
            "A trim into a closed segment removes all of it.",
            new Patch(Content, "segment.Last < to.Index", "segment.Batches[0].Start.Index < to.Index"))
        {
            From = 263,
        },
        new(
            "log-trim-forgets-uploads",
            "A trim releases the chunks of uploads that are committed later.",
            new Patch("logs/LogRoot.cs", "Math.Min(least, upload.Chunks?.First ?? least)", "least")),
        new(
            "log-replace-keeps-entries",
            "A replacement sets its snapshot without the trim.",
            new Patch(Content, "snapshot), root.End)", "snapshot), null)")),
        new(
            "log-late-snapshot-wins",
            "A slow snapshot replaces a newer one.",
            new Patch(Content, "root.Snapshot is not { } kept", "root.Snapshot is not { Index: < 0 } kept")),
        new(
            "log-upload-unnamed",
            "The root does not name the chunks of a pending batch.",
            new Patch("logs/LogRoot.cs", ".. Uploads.Select(static upload => upload.Chunks).OfType<PartRange>(),", "")),
        new(
            "log-commits-cancelled-upload",
            "An upload is committed after the collector has cancelled it.",
            new Patch("logs/Uploader.cs", "(ContentRules.IsPending(root!, id)", "(true")),
        new(
            "log-reservation-used-twice",
            "A writer keeps a reservation into which it has uploaded.",
            new Patch(Reserving, "Interlocked.Exchange(ref _reserved, null)", "_reserved")),
        new(
            "log-reserves-before-commit",
            "A writer uses a reservation whose announcement is not known to be applied.",
            new Patch(
                Reserving,
                "ContentRules.Announce(after, next, chunks, context.UtcNow)",
                "(after = ContentRules.Announce(after, next, chunks, context.UtcNow), " +
                "_reserved = after.Uploads[^1]).Item1")),
        new(
            "log-reservation-ends-early",
            "A reservation ends before its batch is appended, so a trim to that batch releases its chunks.",
            new Patch(
                Reserving,
                "change.Apply(before, content)",
                "change.Apply(ContentRules.EndReservation(before, reserved?.Id ?? default), content)")),
        new(
            "log-gap-is-end",
            "A reader takes missing segments for the end of the log.",
            new Patch(Reader, "if (listed.Count == 0)", "if (listed.Count == 0) { yield break; } if (from < 0)")),
        new(
            "log-gap-is-skipped",
            "A reader does not check that indexes are consecutive.",
            new Patch(Reader, "if (batch.Start.Index > from)", "if (from < 0)")),
        new(
            "log-gap-is-damage",
            "A reader does not read the root again at a gap.",
            new Patch(Reader, "now.First > index ?", "root.First > index ?")),
    ];
}
