namespace CasPaxos.Copies;

/// <summary>Decides up to which time a store holds every chosen record (rule 45).</summary>
internal static class Wholeness
{
    /// <summary>Returns true if every accept quorum has one of these slots.</summary>
    /// <remarks>The new half of a change counts too, because it may have finished the change and gone on.</remarks>
    public static bool IsProvenBy(Configuration configuration, SlotSet slots) =>
        configuration.Halves.All(half => half.MeetsEvery(slots, half.AcceptQuorum));

    /// <summary>Returns the latest time as of which a store is whole; null if too few peers were passed.</summary>
    /// <param name="configuration">The configuration in whose epoch all passes were made.</param>
    /// <param name="own">The slot of the store.</param>
    /// <param name="now">A time after which the store was still in this epoch.</param>
    /// <param name="passes">For some peers, a time such that the store holds all that the peer held then.</param>
    public static long? AsOf(Configuration configuration, int own, long now, IEnumerable<(int Slot, long Began)> passes)
    {
        var slots = default(SlotSet);
        foreach (var (slot, began) in passes.Append((own, now)).OrderByDescending(static pass => pass.Item2))
        {
            slots = slots.With(slot);
            if (IsProvenBy(configuration, slots))
            {
                return began;
            }
        }

        return null;
    }
}
