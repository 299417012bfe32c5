namespace CasPaxos.Acceptors;

/// <summary>
/// Detects stores that were restored to an earlier state, for example a physical backup that is started in place of the
/// original (trap T-A12). Such a store passes all identity checks, but has lost the promises that it made since then.
/// </summary>
/// <remarks>
/// Each store keeps the marks of all its openings. The other slots keep the marks that they hear of. A store never
/// loses a mark, so a store that lacks a mark which another slot knows has lost state. Both sides keep only the
/// greatest mark of an opening, so messages may be late, lost, repeated or out of order.
/// </remarks>
internal static class Openings
{
    /// <summary>How many other slots must answer before an opened store may serve.</summary>
    /// <remarks>
    /// With fewer answers, no quorum could include this slot anyway. If more were needed, a cluster that has lost a
    /// minority of its slots for good could not be restarted. With weights, fewer answers may be enough.
    /// </remarks>
    public static int AnswersNeeded(Configuration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        return configuration.Halves.Max(static half => Math.Min(half.PrepareQuorum, half.AcceptQuorum)) - 1;
    }

    /// <summary>Returns how many votes a store and its witnesses lack for a quorum; 0 or less if none.</summary>
    /// <remarks>
    /// A witness that is not in a half has one vote there. It is joining, or has joined since the store was closed.
    /// </remarks>
    internal static int CountMissingVotes(Configuration configuration, Guid own, IEnumerable<Guid> witnesses)
    {
        var slots = witnesses.Append(own).Select(configuration.FindSlot).ToList();
        return configuration.Halves.Max(half => Math.Min(half.PrepareQuorum, half.AcceptQuorum)
            - slots.Sum(slot => Math.Max(1, half.WeightOf(slot ?? -1))));
    }

    /// <summary>Decides whether an opened store may serve.</summary>
    /// <param name="own">
    /// The store's marks. Read them after the other slots have answered, because they rise in the meantime.
    /// </param>
    /// <param name="heard">For each other slot that has answered, the marks of this store that it knows.</param>
    /// <param name="needed">See <see cref="AnswersNeeded"/>.</param>
    public static OpeningVerdict Judge(
        IReadOnlyCollection<OpeningMark> own, IReadOnlyCollection<IReadOnlyCollection<OpeningMark>> heard, int needed)
    {
        ArgumentNullException.ThrowIfNull(own);
        ArgumentNullException.ThrowIfNull(heard);

        // One slot that knows a missing mark is enough. Slots that know no marks may have been down.
        return FindForgotten(own, heard.SelectMany(static marks => marks)) is { } forgotten
            ? new OpeningVerdict.Refuse(forgotten)
            : heard.Count >= needed
                ? new OpeningVerdict.Serve()
                : new OpeningVerdict.Wait(needed - heard.Count);
    }

    /// <summary>Finds a mark that the store lacks. One such mark ends its service.</summary>
    /// <param name="own">The store's marks. Read them after <paramref name="heard"/>.</param>
    /// <param name="heard">The marks of the store that other slots know.</param>
    public static OpeningMark? FindForgotten(
        IReadOnlyCollection<OpeningMark> own, IEnumerable<OpeningMark> heard)
    {
        ArgumentNullException.ThrowIfNull(own);
        ArgumentNullException.ThrowIfNull(heard);
        foreach (var mark in heard)
        {
            if (!own.Any(known => known.Opening == mark.Opening && known.Mark >= mark.Mark))
            {
                return mark;
            }
        }

        return null;
    }

    /// <summary>Adds a mark to the marks that a slot knows of another one.</summary>
    public static IReadOnlyList<OpeningMark> Hear(IReadOnlyList<OpeningMark> heard, OpeningMark mark)
    {
        ArgumentNullException.ThrowIfNull(heard);
        return FindForgotten(heard, [mark]) is null
            ? heard
            : [.. heard.Where(known => known.Opening != mark.Opening), mark];
    }
}
