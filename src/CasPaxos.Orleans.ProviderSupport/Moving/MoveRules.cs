namespace CasPaxos.Orleans.Moving;

/// <summary>Why a silo may not take a step.</summary>
/// <param name="Reason">What is wrong, and what to do.</param>
/// <param name="MayPass">True if it depends on other silos, which may be starting or stopping.</param>
internal sealed record MoveRefusal(string Reason, bool MayPass = false);

/// <summary>Decides which phases may run at which stage of a move. No clock, no I/O.</summary>
internal static class MoveRules
{
    private const string InOrder = "Roll out Prepare, Move, Done and None in this order, each to all silos.";

    public static MoveRefusal Ended { get; } =
        new("The move has ended, and the source is out of date. Remove the settings of the move.");

    /// <summary>Returns why a silo may not use the storage; null if it may.</summary>
    /// <param name="record">The record of the move; null if there is none.</param>
    /// <param name="subject">What moves, according to the silo.</param>
    /// <param name="phase">The phase of the silo.</param>
    /// <param name="live">The silos that are not dead.</param>
    public static MoveRefusal? FindRefusal(
        MoveRecord? record, MoveSubject subject, MovePhase phase, IReadOnlySet<string> live) =>
        (phase, record?.Stage) switch
        {
            (MovePhase.None, null or MoveStage.Ended) or (MovePhase.Prepare, null) => null,
            (_, null) => new($"No silo has run in phase Prepare. {InOrder} If there is nothing to move, use None."),
            _ when record!.Subject.KeyPrefix != subject.KeyPrefix => new(
                $"Its KeyPrefix is '{subject.KeyPrefix}', but the move began with '{record.Subject.KeyPrefix}'."),
            (MovePhase.None or MovePhase.Done, MoveStage.Prepared) => new(
                $"The data is still in the source. {InOrder} If the move was given up, run 'caspaxos move-in cancel'."),
            (MovePhase.None, MoveStage.Moving) => new($"No silo has run in phase Done. {InOrder}"),
            (MovePhase.Prepare, MoveStage.Done) => new("Silos have run in phase Done. Use Move or Done."),
            (MovePhase.Prepare or MovePhase.Move, MoveStage.Ended) => Ended,
            (MovePhase.Done, MoveStage.Moving) => FindLagging(record, live, MovePhase.Prepare) ?? FindUncopied(record),
            (MovePhase.Done, MoveStage.Done) => FindRefused(record),
            (MovePhase.None, _) => FindLagging(record, live, MovePhase.Move) ?? FindUncopied(record),
            _ => null,
        };

    /// <summary>Returns the record after a silo was admitted; null for no change.</summary>
    public static MoveRecord? Admit(
        MoveRecord? record, MoveSubject subject, string silo, MovePhase phase, DateTimeOffset now)
    {
        if (phase == MovePhase.None)
        {
            return record is null ? null : Advance(record, MoveStage.Ended, now);
        }

        record ??= MoveRecord.Begin(subject, now);
        record = record with { Silos = record.Silos.SetItem(silo, phase), Strangers = record.Strangers.Remove(silo) };
        return phase == MovePhase.Done ? Advance(record, MoveStage.Done, now) : record;
    }

    /// <summary>Returns why the silos may not change from the source to the registers; null if they may.</summary>
    public static MoveRefusal? FindRefusalOfSwitch(MoveRecord record, IReadOnlySet<string> live) =>
        record.Stage == MoveStage.Prepared && live.Except(record.Silos.Keys).Order().ToList() is [_, ..] strangers
            ? new(
                $"The silos {string.Join(", ", strangers)} are not in phase Prepare, so they would go on writing to " +
                "the source. Roll out Prepare to every silo of the cluster first.",
                MayPass: true)
            : null;

    /// <summary>Explains why a move cannot go into registers that exist. They would hide the source's data.</summary>
    public static MoveRefusal RefuseEarlier(MoveSubject subject, RegisterKey found) => new(
        $"There are registers under '{subject.DataPrefix}' already, such as '{found}'. They would win over the data " +
        "of the source. Delete them if they are left from an import or a trial" + (subject.KeyPrefix is null
            ? "."
            : ". If they belong to another storage, give this one a KeyPrefix of its own, after " +
                "'caspaxos move-in cancel' if its move has begun."));

    public static MoveRecord Advance(MoveRecord record, MoveStage stage, DateTimeOffset now) =>
        record.Stage < stage ? record with { Stage = stage, Since = now } : record;

    private static MoveRefusal? FindLagging(MoveRecord record, IReadOnlySet<string> live, MovePhase last) =>
        record.Silos.Where(silo => silo.Value <= last && live.Contains(silo.Key)).ToList() is [var first, ..] lagging
            ? new(
                $"The silos {string.Join(", ", lagging.Select(static silo => silo.Key))} are still in phase " +
                $"{first.Value}. {InOrder}",
                MayPass: true)
            : null;

    private static MoveRefusal? FindRefused(MoveRecord record) =>
        RefusedStates.FindRemedy(record) is { } remedy ? new(remedy) : null;

    private static MoveRefusal? FindEmpty(MoveRecord record) =>
        EmptyJobs.FindRemedy(record) is { } remedy ? new(remedy) : null;

    private static MoveRefusal? FindUncopied(MoveRecord record) =>
        record.IsCopied ? FindEmpty(record)
        : FindRefused(record) is { } refused ? refused
        : record.Subject.Storage is null ? new(
            "They are not all copied yet. The silos do this by themselves: see 'caspaxos move-in status'.",
            MayPass: true)
        : record.Copies.IsEmpty ? new(
            "The states that no grain has used are still only in the source. In phase Move, copy them with " +
            "IGrainStateMover or 'caspaxos import-adonet'.")
        : new(
            $"The copy job '{record.Copies.First(static copy => !copy.Value.IsComplete).Key}' has not finished, or " +
            "has failed for some states. Run it again in phase Move.");
}
