using CasPaxos.Acceptors;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>A store sees that its files are a copy, and then needs all other members (rule 5, trap T-A12).</summary>
public sealed class OriginsTests
{
    private static readonly OpeningMark[] Own = [new(Id(1), 9), new(Id(2), 5)];

    [Fact]
    public void The_original_is_no_copy_even_if_a_crash_has_left_an_earlier_mark_in_its_note()
    {
        Assert.All<OpeningMark?>(
            [Own[1], new(Id(2), 4), Own[0], null],
            mark => Assert.False(Origins.IsCopy(Own, [new("a", "a", mark)], hadNote: true)));
    }

    [Fact]
    public void A_note_in_another_file_shows_a_copy()
    {
        Assert.True(Origins.IsCopy(Own, [new("a", "b", Own[1])], hadNote: true));
        Assert.True(Origins.IsCopy(Own, [new("a", "a", Own[1]), new("a", "b", Own[0])], hadNote: true));
    }

    [Fact]
    public void A_note_with_a_later_mark_shows_that_the_files_were_overwritten()
    {
        Assert.True(Origins.IsCopy(Own, [new("a", "a", new(Id(2), 6))], hadNote: true));
        Assert.True(Origins.IsCopy(Own, [new("a", "a", new(Id(3), 1))], hadNote: false));
    }

    [Fact]
    public void A_missing_note_shows_a_copy_only_if_the_store_had_one()
    {
        Assert.True(Origins.IsCopy(Own, [], hadNote: true));
        Assert.False(Origins.IsCopy(Own, [], hadNote: false));
    }

    [Fact]
    public void A_copy_waits_for_the_members_of_both_halves_and_strangers_do_not_stand_in()
    {
        var joint = Cluster(3).BeginChange(Store(100), removed: 0);
        var members = joint.Incarnations;

        Assert.Equal(new SlotSet(0b1001), Origins.FindUnheard(joint, members[2], [members[1], Id(7), Id(8)]));
        Assert.Equal(default, Origins.FindUnheard(joint, members[2], [members[0], members[1], members[3]]));
    }
}
