using CasPaxos.Acceptors;
using CasPaxos.Cuts;
using CasPaxos.Records;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>The rules of a backup that shows one moment (rules 31 to 33).</summary>
public sealed class CutTests
{
    private static readonly Configuration Three = Cluster(3);
    private static readonly StoreState Member = new(Three.Incarnations[0], Three);

    [Fact]
    public void A_store_stands_still_from_the_hold_to_the_release_and_then_keeps_its_snapshot()
    {
        var hold = new Hold(epoch: 1);

        Assert.Null(hold.Begin(Member));
        Assert.True(hold.StopsChanges);
        Assert.True(hold.Release());
        hold.Expire();

        Assert.False(hold.StopsChanges);
        Assert.True(hold.Release());
        Assert.NotNull(hold.Begin(Member));
        Assert.True(hold.IsKept);
    }

    [Fact]
    public void A_hold_that_has_expired_or_comes_after_its_release_never_counts()
    {
        var (expired, overtaken) = (new Hold(epoch: 1), new Hold(epoch: 1));
        expired.Begin(Member);

        expired.Expire();
        overtaken.Release();

        Assert.All([expired, overtaken], hold =>
        {
            Assert.NotNull(hold.Begin(Member));
            Assert.False(hold.StopsChanges);
            Assert.False(hold.Release());
        });
    }

    [Fact]
    public void Only_a_member_in_the_same_epoch_holds()
    {
        var joint = Three.BeginChange(removed: 0);

        Assert.NotNull(new Hold(epoch: 2).Begin(Member));
        Assert.NotNull(new Hold(epoch: 1).Begin(Member.Adopt(Three.Readdress(0, "there"))));
        Assert.Null(new Hold(epoch: 2).Begin(Member.Adopt(joint)));
        Assert.NotNull(new Hold(epoch: 3).Begin(Member.Adopt(joint.Finish(default))));
        Assert.NotNull(new Hold(epoch: 0).Begin(new StoreState(Id(7))));
    }

    [Fact]
    public void A_snapshot_counts_if_it_was_held_before_the_first_release_and_until_its_own()
    {
        var attempt = new CutAttempt(Cluster(5));
        Array.ForEach([0, 1, 2], attempt.OnHeld);
        Assert.True(attempt.IsHeld);

        attempt.BeginRelease();
        attempt.OnHeld(3);
        Array.ForEach([0, 1, 2, 3, 4], slot => attempt.OnReleased(slot, isKept: slot != 2));

        Assert.Equal(SlotSet.First(2), attempt.Counted);
        Assert.False(attempt.IsComplete);
    }

    [Fact]
    public void Accepts_and_erasures_are_saved_and_promises_are_not()
    {
        var (promise, value) = (new AcceptorRow(B(2), Ballot.Zero, default), new AcceptorRow(B(2), B(2), Bytes("v")));

        Assert.True(Hold.MustSave(null, value));
        Assert.True(Hold.MustSave(value, null));
        Assert.False(Hold.MustSave(null, promise));
        Assert.False(Hold.MustSave(value, value with { Promised = B(3) }));
    }

    [Fact]
    public void Saved_rows_replace_live_ones_up_to_the_end_of_the_shorter_page()
    {
        var live = new CutPage([Row("a", 1), Row("b", 9), Row("d", 9), Row("f", 9)], Complete: true);
        var saved = new CutPage([Row("b", 2), Row("c", 3), Row("d", 0)], Complete: false);

        var page = CutPage.Overlay(live, saved);

        Assert.Equal([("a", 1), ("b", 2), ("c", 3), ("d", 0)], Show(page.Rows));
        Assert.False(page.Complete);
    }

    [Fact]
    public void The_highest_ballot_wins_even_at_one_slot_and_a_missing_row_is_an_answer()
    {
        var (rows, damaged, next) = Combine(
            new([Row("a", 1), Row("b", 0), Row("c", 5), Row("e", 1)], Complete: true),
            new([Row("a", 2), Row("d", 3)], Complete: false));

        Assert.Equal([("a", 2), ("c", 5), ("d", 3)], Show(rows));
        Assert.Empty(damaged);
        Assert.Equal(new RegisterKey("d"), next);
    }

    [Fact]
    public void A_damaged_row_or_two_values_of_one_ballot_never_yield_an_older_value()
    {
        var broken = new CutPage([Row("a", 2) with { Accepted = B(3) }, Row("b", 2, "one")], Complete: true);
        var older = new CutPage([Row("a", 1), Row("b", 2, "other")], Complete: true);

        var two = Combine(broken, older);
        var three = Combine(broken, older, new([Row("a", 2), Row("b", 4)], Complete: true));

        Assert.Empty(two.Rows);
        Assert.Equal([new("a"), new("b")], two.Damaged);
        Assert.Equal([("a", 2), ("b", 4)], Show(three.Rows));
    }

    [Fact]
    public void During_a_change_both_halves_stand_still_and_the_old_one_is_read()
    {
        var joint = Three.BeginChange(new Member(Id(7)), removed: 2);
        var attempt = new CutAttempt(joint);
        Array.ForEach([0, 2], attempt.OnHeld);
        var (without, with) = (new CutPage([], Complete: true), new CutPage([Row("a", 1)], Complete: true));

        Assert.False(attempt.IsHeld);
        attempt.OnHeld(3);
        Assert.True(attempt.IsHeld);
        var (rows, _, _) = CutPage.Combine(joint, new Dictionary<int, CutPage> { [0] = without, [2] = with });
        Assert.Equal([("a", 1)], Show(rows));
        Assert.False(CutPage.Suffices(joint, default(SlotSet).With(0).With(3)));
    }

    private static (IReadOnlyList<CutRow> Rows, IReadOnlyList<RegisterKey> Damaged, RegisterKey? Next) Combine(
        params CutPage[] pages) => CutPage.Combine(Three, pages.Index().ToDictionary());

    private static IEnumerable<(string, int)> Show(IEnumerable<CutRow> rows) =>
        rows.Select(static row => (row.Key.Text, (int)row.Accepted.Counter));

    private static CutRow Row(string key, int counter, string payload = "v")
    {
        var value = Encoded(payload).ToArray();
        new ValueChecksum(new(key)).Write(value, B(counter));
        return counter == 0 ? new(new(key), Ballot.Zero, default) : new(new(key), B(counter), value);
    }
}
