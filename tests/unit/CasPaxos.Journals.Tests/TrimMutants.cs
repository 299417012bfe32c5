using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Simulation;

namespace CasPaxos.Journals.Tests;

/// <summary>Ways to break the trimming of journals (rule 51).</summary>
internal static class TrimMutants
{
    public static IReadOnlyList<Mutant> All { get; } =
    [
        Of(
            "trim-with-cache",
            "A trim saves a snapshot that a changed field discards.",
            new Patch("Snapshots.cs", "lasting.Encode(at, view)", "codec.Encode(at, view)")),
        Of(
            "trim-before-snapshot",
            "The events are trimmed first, and their snapshot follows in a second change.",
            new Patch(
                "Snapshots.cs",
                "await log.Trimmer.SaveSnapshotAsync(state.Root, at.Next, kept, before, stop, Fits)",
                """
                await log.Trimmer.SaveSnapshotAsync(
                    await log.Trimmer.TrimAsync(state.Root, before ?? 0, stop), at.Next, kept, null, stop)
                """)),
        Of(
            "cache-replaces-lasting",
            "An activation that has not seen a trim replaces its snapshot by a cache.",
            new Patch("Trimmer.cs", "fits?.Invoke(root!) == false", "root is null")),
        Of(
            "trim-off-writes-cache",
            "When the setting is off again, a trimmed journal gets caches.",
            new Patch("Snapshots.cs", "TrimRules.IsTrimmed(seen.First, seenAt);", "false;"),
            new Patch("Snapshots.cs", "!TrimRules.IsTrimmed(root.First, at)", "true")),
        Of(
            "trim-replays-the-rest",
            "Without a usable snapshot, the state is made from the events that are left.",
            new Patch("TrimRules.cs", "isOrigin || index == at.Next", "true")),
        Of(
            "trim-hides-clear",
            "A trimmed journal whose clear was interrupted cannot be loaded.",
            new Patch("TrimRules.cs", "isOrigin || index == at.Next", "index == at.Next || isOrigin && index == first"),
            new Patch("TrimRules.cs", "long index, bool isOrigin)", "long index, bool isOrigin, long first)"),
            new Patch("Replayer.cs", "IsOrigin(entry.Data)))", "IsOrigin(entry.Data), state.First))")),
        Of(
            "trim-takes-any-serializer",
            "A lasting snapshot is read by whichever serializer is set.",
            new Patch("LastingCodec.cs", "RequireSerializer(reader.ReadString());", "reader.ReadString();")),
        Of(
            "trim-forgets-start",
            "A lasting snapshot does not say where the versions began.",
            new Patch("LastingCodec.cs", "writer.Write(at.Start);", "writer.Write(0L);")),
        Of(
            "trim-takes-either-limit",
            "An event goes as soon as one of the two limits allows it.",
            new Patch("TrimRules.cs", "(keep.Events ?? 0), firstYoung)", "(keep.Age is null ? keep.Events ?? 0 : 0), " +
                "firstYoung)")),
        Of(
            "trim-trusts-own-clock",
            "A silo counts ages by its own clock.",
            new Patch("TrimRules.cs", "others.Append(own).Min()", "own"))
            with { From = JournalRun.FirstTrimmingSeed + 46 },
        Of(
            "trim-without-witness",
            "A silo counts ages by its own clock if no other silo answers.",
            new Patch("TrimRules.cs", "? null : others", "? own : others"))
            with { From = JournalRun.FirstTrimmingSeed + 52 },
        Of(
            "trim-limit-outlasts-import",
            "A limit that was found in one history is applied to the one that has replaced it.",
            new Patch("Snapshots.cs", " || !WriterRules.Continues(seen.Root, state.Root, seenAt.Next))", ")"))
            with { From = JournalRun.FirstTrimmingSeed + 495 },
    ];

    private static Mutant Of(string name, string sentence, params Patch[] patches) =>
        new(name, sentence, patches) { From = JournalRun.FirstTrimmingSeed };
}
