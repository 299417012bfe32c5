using CasPaxos.Simulation.Queues;

namespace CasPaxos.Simulation;

/// <summary>Mutants of the queues of streams.</summary>
internal static class QueueMutants
{
    private const string Cache = "streams/QueueCache.cs";
    private const string Cursor = "streams/StreamCursor.cs";
    private const string Keeper = "streams/QueueKeeper.cs";
    private const string Calls = "streams/ConsumerCalls.cs";
    private const string Watched = "streams/WatchedConsumers.cs";

    public static readonly Mutant[] All =
    [
        new(
            "stream-dropped-cursor-is-delivered",
            "The events of a cursor count as delivered when the agent drops it.",
            new Patch(Cursor, "Stream.Owe(Subscription, pending);", "")),
        new(
            "stream-failed-lookup-is-delivered",
            "A stream counts as one without subscribers when their lookup has failed.",
            new Patch(Cursor, "Stream.Owe(Guid.Empty, _next.Index);", "")),
        new(
            "stream-dropped-lookup-is-delivered",
            "A stream counts as one without subscribers when the agent has dropped it during their lookup.",
            new Patch(Cursor, "!Cache.IsRegistered(Stream.Id)", "false")),
        new(
            "stream-ignores-imported-subscriber",
            "An agent does not read the subscriptions again when an import has ended.",
            new Patch("streams/ImportWatch.cs", "end is not null && end != _import", "false")),
        new(
            "stream-imported-subscriber-begins-late",
            "An imported subscription begins where the queue is when the agent finds it.",
            new Patch("streams/ImportWatch.cs", "OweToUnknown(_marks.Older)", "OweToUnknown(cache.Next)")),
        new(
            "stream-passes-new-subscriber",
            "A new subscriber begins where the queue is when its cursor is made.",
            new Patch(Cache, "Math.Min(handshake.Began.Index, _next)", "_next"))
        {
            From = 141,
        },
        new(
            "stream-absent-client-is-delivered",
            "An absent client's event is skipped although its subscription could not be ended.",
            new Patch(Cursor, "? new Position(first.Index, first.First) : _next);", "? _next : _next);")),
        new(
            "stream-passes-unstored-letter",
            "The checkpoint passes a failed event before its dead letter is stored.",
            new Patch(Cursor, "Unburied.Add(batch.Index);", ""),
            new Patch(Cache, "Burials.Min(static burial => (long?)burial.Index) ?? _next", "_next")),
        new(
            "stream-forgets-who-is-behind",
            "An agent begins at the second checkpoint, without the streams that it has passed.",
            new Patch(Cache, ".Concat(Progress.Behind)", "")),
        new(
            "stream-token-skips-backlog",
            "A consumer's token skips to the second checkpoint although its stream is behind.",
            new Patch("streams/Checkpoint.cs", "one => one.Stream == stream", "one => false")),
        new(
            "stream-never-passes",
            "A broken consumer keeps the progress of all streams of its queue back.",
            new Patch(Cache, "isOvertaken || index < _checkpoint.Aged", "false"))
        {
            From = 138,
        },
        new(
            "stream-cache-outlives-import",
            "An agent keeps its positions after the log was replaced.",
            new Patch(Cache, "page.Numbering == Numbering.Text", "true")),
        new(
            "stream-reuses-numbers",
            "After an import, new events get the tokens of undone ones.",
            new Patch("streams/Numbering.cs", "Math.Max(numberMin, NumberOf(next) + 1)", "NumberOf(next)")),
        new(
            "stream-takes-stale-report",
            "A queue takes its checkpoint from an agent that has read the replaced log.",
            new Patch(Keeper, "progress.Numbering == log.Numbering.Text", "true")),
        new(
            "stream-writer-outlives-import",
            "A queue reads from a replaced log, and stores its checkpoint there.",
            new Patch("streams/QueueLog.cs", "state?.Continues(known) == true", "state is not null")),
        new(
            "stream-trims-undelivered",
            "Retention deletes the events of streams that are behind.",
            new Patch(Keeper, "Progress.Delivered > _stored.Delivered", "Progress.Passed > _stored.Delivered"),
            new Patch(Keeper, "StoredQueue.Text(Progress.Delivered)", "StoredQueue.Text(Progress.Passed)")),
        new(
            "stream-new-subscriber-is-old",
            "A new subscription does not get the retained events that its provider promises.",
            new Patch("streams/Handshake.cs", "(IsNew ? Answer.Earliest : null));", "null);")),
        new(
            "stream-old-subscriber-is-new",
            "A consumer without a token gets all retained events at each registration.",
            new Patch("streams/Handshake.cs", "(IsNew ? Answer.Earliest : null));", "Answer.Earliest);"))
        {
            From = 69,
        },
        new(
            "stream-second-cluster-delivers",
            "A second cluster takes over although the first one answers.",
            new Patch("streams/ClusterTurn.cs", "isAsked && _question.Waited >= Patience", "isAsked")),
        Operated(
            "stream-request-of-any-failure",
            "A request counts for a later failure, on another silo, or again after a restore.",
            new Patch("streams/StuckReporter.cs", "isOwn ? found!.Request : null", "found?.Request")),
        Operated(
            "stream-request-outlives-recovery",
            "A request waits for the next failure of a consumer that has recovered.",
            new Patch(Calls, "consumers.End(episode);", "if (request is not null) { consumers.End(episode); }")),
        Operated(
            "stream-request-outlives-import",
            "A request names a position in the log that has replaced the one which the operator saw.",
            new Patch(Watched, "episode.History != history", "false")),
        Operated(
            "stream-skips-another-event",
            "A skip takes the event that the consumer has reached meanwhile.",
            new Patch(Watched, "!request.IsSkip || request.Index == episode.Index", "true")),
        Operated(
            "stream-skips-one-more",
            "A skip also passes the next entry.",
            new Patch(Calls, "batches[^1].Index + 1", "batches[^1].Index + 2")),
        Operated(
            "stream-skips-without-letter",
            "A skip makes no dead letters.",
            new Patch(Calls, "request.IsSkip ? batches : []", "batches[..0]")),
        Operated(
            "stream-moves-without-consent",
            "A consumer moves forward although the operator has accepted no loss.",
            new Patch("streams/StuckCatalog.cs", "index > stuck.Position && !acceptsLoss", "false")),
        new(
            "stream-absent-class-is-delivered",
            "An event counts as delivered when the wait for its consumer's class has ended.",
            new Patch(Cursor, "_handedOut[0].Delivery.Failure = AbsentConsumers.FailureOf(this);", "GiveUp();"))
        {
            From = QueueRun.FirstAbsentSeed,
        },
        new(
            "stream-returned-class-is-not-woken",
            "Events that have waited for a class stay until their stream gets another one.",
            new Patch("streams/AbsentConsumers.cs", "cache.Wake(cursor.Stream.Id);", ""))
        {
            From = QueueRun.FirstAbsentSeed,
        },
        OfGrains(
            "stream-asks-grain-without-event",
            "A new subscriber is called, and so activated, although its stream has no event.",
            new Patch("streams/Handshake.cs", "if (!IsGrain)", "if (true)")),
        new(
            "stream-ignores-announced-start",
            "A grain's replay waits for the next event of its stream.",
            new Patch("streams/AnnouncedStarts.cs", "handshake.Expect(cursor,", "_ = (cursor,"))
        {
            From = QueueRun.FirstGrainSeed + 1270,
        },
        OfGrains(
            "stream-search-ends-at-origin",
            "A replay begins where its cursor stood before it looked for an event.",
            new Patch(Cursor, "_takesOldest = answer.IsEarliest;", "EndSearch();")),
        new(
            "stream-unannounced-subscriber-is-old",
            "A subscription of a failed activation loses the retained events that its provider promises.",
            new Patch(Cursor, "IsNew: true, KnowsStart: true", "IsNew: true"))
        {
            From = QueueRun.FirstGrainSeed + 130,
        },
        .. SplitMutants.All,
    ];

    private static Mutant OfGrains(string name, string sentence, params Patch[] patches) =>
        new(name, sentence, patches) { From = QueueRun.FirstGrainSeed };

    private static Mutant Operated(string name, string sentence, params Patch[] patches) =>
        new(name, sentence, patches) { From = ModelOperator.FirstSeed };
}
