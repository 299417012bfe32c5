using CasPaxos.Cuts;
using CasPaxos.Increments;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>What an increment must read although no journal names it (rule 46).</summary>
public sealed class ChainStepTests
{
    private static readonly Configuration Members = Cluster(slots: 3);
    private static readonly RegisterKey Key = new("r");
    private static readonly CutRow Old = RowAt(B(1));
    private static readonly CutRow New = RowAt(B(2));

    [Fact]
    public void A_key_on_which_a_quorum_agrees_is_not_read_again() =>
        Assert.Empty(ListKeys(Read(parent: [], New, New, Old)));

    [Fact]
    public void A_key_is_read_again_if_only_one_store_has_its_newest_row() =>
        Assert.Equal([Key], ListKeys(Read(parent: [], Old, Old, New)));

    [Fact]
    public void A_key_is_read_again_if_a_damaged_row_may_hide_a_newer_value() =>
        Assert.Equal([Key], ListKeys(Read(parent: [], New, New, Old with { Value = New.Value })));

    [Fact]
    public void A_store_that_is_not_read_to_the_end_keeps_its_position_and_its_open_keys()
    {
        var parent = Read(parent: [], Old, Old, New);

        var child = Read(parent, Old, Old);

        Assert.Equal([20, 20, 10], child.Select(static store => store.Position));
        Assert.Equal([Key], ListKeys(child));
    }

    private static CutRow RowAt(Ballot ballot) => new(Key, ballot, Checked(Encoded("x", ids: [1]), ballot));

    private static List<RegisterKey> ListKeys(IReadOnlyList<FollowedStore> parent) =>
        new ChainStep(Members, parent).ListKeys();

    /// <summary>All three stores count for a cut, but only the first ones answer with a row.</summary>
    private static IReadOnlyList<FollowedStore> Read(IReadOnlyList<FollowedStore> parent, params CutRow[] rows)
    {
        var step = new ChainStep(Members, parent);
        Members.All.ToList().ForEach(slot => step.AddToIncrement(slot, parent.Count == 0 ? 10 : 20, changes: []));
        step.Decide(rows.Index().ToDictionary(row => row.Index, row => new CutPage([row.Item], Complete: true)));
        return step.Finish()!;
    }
}
