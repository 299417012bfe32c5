using CasPaxos.Copies;
using CasPaxos.Partitions;
using CasPaxos.Records;

namespace CasPaxos.Following;

/// <summary>One store's row of a register.</summary>
/// <param name="Slot">The store.</param>
/// <param name="Row">Its row, with the ballot zero if it has none.</param>
/// <param name="IsWhole">False if only the head of the value was read.</param>
internal readonly record struct SeenRow(int Slot, CopiedRow Row, bool IsWhole);

/// <summary>Decides what a follower may conclude from the rows and the journals of single stores.</summary>
internal static class FollowerRules
{
    /// <summary>Returns a chosen row (rule Q1) that settles a ballot (rule Q2), whole if possible.</summary>
    /// <param name="view">The configuration of the key, in whose epoch all rows were read.</param>
    /// <param name="named">The highest ballot that a store has named.</param>
    /// <param name="rows">Rows of one key.</param>
    public static SeenRow? FindChosen(Configuration view, Ballot named, IReadOnlyList<SeenRow> rows)
    {
        // A lower ballot proves nothing: the named one may be chosen later, and its store would not name it again.
        var intact = rows.Where(seen => seen.Row.Accepted >= named && IsIntact(seen)).ToList();
        foreach (var candidate in intact.OrderByDescending(static seen => seen.IsWhole))
        {
            var agreeing = intact.Where(other => CopyChoice.Agree(candidate.Row, other.Row));
            if (view.IsReadQuorum(SlotSet.Of(agreeing.Select(static other => other.Slot))))
            {
                return candidate;
            }
        }

        return null;
    }

    public static bool IsIntact(SeenRow seen) => seen.IsWhole
        ? new ValueChecksum(seen.Row.Key).IsIntact(seen.Row.Value.Span, seen.Row.Accepted)
        : new ValueChecksum(seen.Row.Key).IsHeadIntact(seen.Row.Value.Span, seen.Row.Accepted);

    /// <summary>True if one of these stores has each acknowledged write (rule Q6).</summary>
    public static bool IsComplete(Configuration configuration, SlotSet passed) =>
        configuration.Views.All(view => Wholeness.IsProvenBy(view, passed));

    /// <summary>Leaves out the stores of teams without a quorum, whose keys would hold up all others.</summary>
    public static SlotSet KeepReadable(Configuration configuration, SlotSet answering) => answering.Intersect(
        SlotSet.UnionOf(configuration.Teams.Where(team => team.IsReadQuorum(answering)).Select(team => team.All)));
}
