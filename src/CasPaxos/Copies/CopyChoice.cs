using CasPaxos.Records;

namespace CasPaxos.Copies;

/// <summary>What a store must do about the row of a peer.</summary>
internal enum CopyStep
{
    /// <summary>Nothing: the store holds that ballot or a higher one, or the peer has erased the row.</summary>
    Pass,

    /// <summary>Install the row, which is chosen.</summary>
    Install,

    /// <summary>Look again, and rewrite the register if the difference lasts.</summary>
    Rewrite,
}

/// <summary>Decides how a store gets a row that it lacks (rules 44 and 45).</summary>
internal static class CopyChoice
{
    /// <param name="configuration">The configuration in whose epoch all rows were read.</param>
    /// <param name="own">The ballot that the store has accepted.</param>
    /// <param name="peer">The slot of the peer.</param>
    /// <param name="row">The peer's row, with its whole value.</param>
    /// <param name="others">The rows of further slots. The heads of their values are enough.</param>
    public static CopyStep Choose(
        Configuration configuration, Ballot own, int peer, CopiedRow row, IEnumerable<(int Slot, CopiedRow Row)> others)
    {
        if (!new ValueChecksum(row.Key).IsIntact(row.Value.Span, row.Accepted))
        {
            return CopyStep.Rewrite;
        }

        if (row.Accepted <= own)
        {
            return CopyStep.Pass;
        }

        var agreeing = default(SlotSet).With(peer);
        foreach (var (slot, other) in others)
        {
            if (Agree(row, other))
            {
                agreeing = agreeing.With(slot);
            }
        }

        // A row without a quorum may still be chosen later, and the peer's journal would not name it again.
        return configuration.IsReadQuorum(agreeing) ? CopyStep.Install : CopyStep.Rewrite;
    }

    /// <summary>Returns the rows of a peer's page, except those that the store's own page shows it to hold.</summary>
    /// <remarks>Both are in the order of their keys. A row that the store's page does not reach is returned.</remarks>
    public static List<CopiedRow> ExceptHeld(IEnumerable<CopiedRow> named, IEnumerable<CopiedRow> held)
    {
        using var own = held.GetEnumerator();
        var (left, hasOwn) = (new List<CopiedRow>(), own.MoveNext());
        foreach (var theirs in named)
        {
            while (hasOwn && own.Current.Key < theirs.Key)
            {
                hasOwn = own.MoveNext();
            }

            if (!hasOwn || own.Current.Key != theirs.Key || own.Current.Accepted < theirs.Accepted)
            {
                left.Add(theirs);
            }
        }

        return left;
    }

    /// <summary>Heads are enough, because a head has the checksums of the whole value.</summary>
    public static bool Agree(CopiedRow row, CopiedRow other) =>
        other.Accepted == row.Accepted && HeadOf(other).SequenceEqual(HeadOf(row));

    private static ReadOnlySpan<byte> HeadOf(CopiedRow row) =>
        row.Value.Span[..Math.Min(row.Value.Length, RecordHead.BytesMax)];
}
