using CasPaxos.Simulation.Queues;

namespace CasPaxos.Simulation;

/// <summary>Mutants of the growth of a stream provider.</summary>
internal static class SplitMutants
{
    private const string Rules = "streams/SplitRules.cs";
    private const string Opener = "streams/QueueOpener.cs";
    private const string Keeper = "streams/QueueKeeper.cs";

    public static readonly Mutant[] All =
    [
        Of(
            "stream-heir-skips-backlog",
            "A new queue begins at the split, and not at the checkpoint of its parent.",
            new Patch(Rules, "parent.Checkpoint);", "new(parent.Log.Next, parent.Log.NextOffset));")),
        Of(
            "stream-heir-forgets-laggards",
            "A new queue takes the second checkpoint of its parent without the streams that are behind.",
            new Patch(Rules, "progress.Behind", "Array.Empty<StreamLag>()")),
        Of(
            "stream-heir-drops-own-events",
            "A queue that inherits again, after an import, drops its own undelivered entries.",
            new Patch(
                Opener,
                "await _family.FindNeededAsync(heir, cancellationToken)",
                "new QueuePoint(heir.Log.Next, heir.Log.NextOffset)")),
        Of(
            "stream-heir-renumbers",
            "Inherited entries get new numbers, so that saved tokens name other events.",
            new Patch("streams/Numbering.cs", "(range.Index - end + begin, range.Number)", "(begin, range.Number)")),
        Of(
            "stream-parent-trims-inherited",
            "A queue trims entries that an heir has yet to deliver.",
            new Patch(Keeper, "return Math.Min(due, needed.Index);", "return due;")),
        Of(
            "stream-parent-resends-letter",
            "A queue takes a resent dead letter of a stream that it has given away.",
            new Patch(Keeper, "log.Splits.Length == 0", "log.Splits.Length >= 0")),
        Of(
            "stream-cursor-ignores-pin",
            "After a failed handshake, a cursor begins behind the entry that made the agent look for its consumer.",
            new Patch(
                "streams/QueueCache.cs",
                "stream.Cursors.Find(static other => other.IsPin)?.Place.Index ?? start",
                "start")),
        Of(
            "stream-sender-is-overtaken",
            "New events go to the heir while earlier ones still wait for the parent.",
            new Patch(
                "streams/QueueSender.cs",
                "Dequeue() is var outgoing && !TryPassOn(outgoing)",
                "Dequeue() is var outgoing"),
            new Patch("streams/QueueSender.cs", "splits.Length > _splits.Length", "splits.Length > 0")),
    ];

    private static Mutant Of(string name, string sentence, params Patch[] patches) =>
        new(name, sentence, patches) { From = SplitRun.FirstSeed };
}
