namespace CasPaxos.Acceptors;

/// <summary>
/// Decides whether the files of a store are a copy, and whose word a copy needs (rule 5). The slots that suffice after
/// a restart may all have been away while the original went on. An old copy would be a quorum with them, and their
/// next write would make the loss permanent.
/// </summary>
/// <remarks>
/// A store renews its note only when it may serve. So a copy stays a copy, however often it is restarted.
/// </remarks>
internal static class Origins
{
    /// <summary>Returns true if the files of a store are not those in which it has last served.</summary>
    /// <param name="own">The store's marks.</param>
    /// <param name="notes">The notes beside the store. The original has one.</param>
    /// <param name="hadNote">False for a store that has not served yet, or only in a release without notes.</param>
    public static bool IsCopy(IReadOnlyCollection<OpeningMark> own, IReadOnlyCollection<OriginNote> notes, bool hadNote)
    {
        ArgumentNullException.ThrowIfNull(notes);
        var isInOtherFiles = notes.Any(static note => note.WrittenFor != note.FoundIn);
        var hasLeftNoteBehind = hadNote && notes.Count == 0;

        // Files that are overwritten keep their ids. But the note of the original has another name, and so remains.
        var noted = notes.Select(static note => note.Mark).OfType<OpeningMark>();
        var isOverwritten = Openings.FindForgotten(own, noted) is not null;
        return isInOtherFiles || hasLeftNoteBehind || isOverwritten;
    }

    /// <summary>Returns the slots for whose answer a copy must still wait, unless an operator confirms it.</summary>
    /// <param name="configuration">The newest configuration that the copy knows.</param>
    /// <param name="own">The copy's incarnation.</param>
    /// <param name="answered">The incarnations of the stores that have told which marks they know of it.</param>
    public static SlotSet FindUnheard(Configuration configuration, Guid own, IEnumerable<Guid> answered)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        var heard = answered.Append(own).Select(configuration.FindSlot).OfType<int>()
            .Aggregate(default(SlotSet), static (slots, slot) => slots.With(slot));
        return configuration.All.Except(heard);
    }
}
