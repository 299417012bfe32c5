using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>The quorums of a change of the slots (rule 18).</summary>
public sealed class JointConfigurationTests
{
    private const int SlotsMax = 7;

    /// <summary>
    /// Checks every change of up to seven slots, with all sizes of quorums: a prepare of one epoch meets every accept
    /// of its own epoch and of both neighbours. So it finds what they have chosen.
    /// </summary>
    [Fact]
    public void Quorums_of_neighbouring_epochs_have_a_slot_in_common()
    {
        var changes = 0;
        foreach (var before in Stable(epoch: 1))
        {
            foreach (var joint in ChangesOf(before))
            {
                Configuration[] path = [before, joint, joint.Finish(default)];
                for (var i = 0; i < path.Length; i++)
                {
                    for (var j = Math.Max(0, i - 1); j <= Math.Min(2, i + 1); j++)
                    {
                        AssertMeet(path[i], path[j], joint.All);
                    }
                }

                AssertMeet(joint, joint.Abort(), joint.All);
                AssertMeet(joint.Abort(), joint, joint.All);
                changes++;
            }
        }

        Assert.True(changes > 1000, $"{changes} changes");
    }

    /// <summary>
    /// A rewritten value is chosen in both halves, so the change may be finished or aborted, and the next one may
    /// follow. A value that is not rewritten can be lost.
    /// </summary>
    [Fact]
    public void A_quorum_of_a_change_is_one_after_it_however_it_ends()
    {
        var unsafeWithoutRewrite = 0;
        foreach (var joint in Stable(epoch: 1).SelectMany(ChangesOf))
        {
            var (finished, aborted) = (joint.Finish(default), joint.Abort());
            foreach (var holders in SetsOf(joint.All))
            {
                var (before, after) = (aborted.IsAcceptQuorum(holders), finished.IsAcceptQuorum(holders));
                Assert.True(joint.IsAcceptQuorum(holders) == (before && after));
                Assert.True(joint.IsReadQuorum(holders) == (before && after && joint.IsPrepareQuorum(holders)));
                unsafeWithoutRewrite += before && finished.IsPrepareQuorum(joint.All.Except(holders)) ? 1 : 0;
            }
        }

        Assert.NotEqual(0, unsafeWithoutRewrite);
    }

    /// <summary>What a prepare or an accept quorum of the old slots has stored is in a complete list.</summary>
    [Fact]
    public void A_scan_quorum_meets_every_quorum()
    {
        foreach (var configuration in Stable(epoch: 1))
        {
            var half = Assert.Single(configuration.Halves);
            var unseen = configuration.Slots - half.ScanQuorum;

            Assert.True(unseen < configuration.PrepareQuorum && unseen < configuration.AcceptQuorum);
            Assert.InRange(half.ScanQuorum, 1, configuration.Slots);
        }
    }

    [Fact]
    public void A_joint_configuration_needs_a_quorum_of_both_halves()
    {
        var joint = Cluster(3).BeginChange(added: Store(100), removed: 2);

        Assert.Equal((2L, 4, true), (joint.Epoch, joint.Slots, joint.IsJoint));
        Assert.True(joint.IsPrepareQuorum(Set(0, 1)));
        Assert.False(joint.IsPrepareQuorum(Set(0, 2))); // Two of the old slots, and one of the new ones.
        Assert.False(joint.IsAcceptQuorum(Set(1, 3)));
        Assert.True(joint.IsAcceptQuorum(Set(0, 2, 3)));
    }

    [Fact]
    public void A_new_slot_gets_a_free_number_and_the_others_keep_theirs()
    {
        var replaced = Cluster(3).BeginChange(added: Store(100), removed: 1).Finish(default);
        var grown = replaced.BeginChange(added: Store(101)).Finish(default);
        var shrunk = grown.BeginChange(removed: 0).Finish(default);

        Assert.Equal<Guid>([Id(1001), Guid.Empty, Id(1003), Id(100)], [.. replaced.Incarnations]);
        Assert.Equal<Guid>([Id(1001), Id(101), Id(1003), Id(100)], [.. grown.Incarnations]);
        Assert.Equal<Guid>([Guid.Empty, Id(101), Id(1003), Id(100)], [.. shrunk.Incarnations]);
        Assert.Equal([(3, 2, 3L), (4, 3, 5L), (3, 2, 7L)], new[] { replaced, grown, shrunk }
            .Select(configuration => (configuration.Slots, configuration.PrepareQuorum, configuration.Epoch)));
    }

    [Fact]
    public void A_joint_configuration_leads_to_the_slots_after_or_before_the_change()
    {
        var joint = Cluster(3).BeginChange(added: Store(100), removed: 1);
        var after = joint.Finish(default);

        Assert.Equal<Guid>([Id(1001), Guid.Empty, Id(1003), Id(100)], [.. after.Incarnations]);
        Assert.Equal((new Half(Set(0, 2, 3), 2, 2), 3L), (after.Halves[0], after.Epoch));
        Assert.Equal((Cluster(3).Halves[0], 3L), (joint.Abort().Halves[0], joint.Abort().Epoch));
        Assert.False(joint.Abort().All.Contains(3));
        Assert.Throws<InvalidOperationException>(() => after.Finish(default));
    }

    [Fact]
    public void Impossible_changes_and_two_at_once_are_refused()
    {
        Assert.Throws<InvalidOperationException>(() => Cluster(3).BeginChange(removed: 0).BeginChange(removed: 1));
        Assert.Throws<ArgumentException>(() => Cluster(3).BeginChange(removed: 3));
        Assert.Throws<ArgumentException>(() => Cluster(3).BeginChange(added: Store(1001)));
        Assert.Throws<ArgumentException>(() => Cluster(1).BeginChange(removed: 0));
        Assert.Throws<ArgumentException>(() => Cluster(9).BeginChange(added: Store(100)));
        Assert.Throws<ArgumentException>(() => Cluster(3).BeginChange(prepareQuorum: 1));
    }

    private static IEnumerable<Configuration> Stable(long epoch) =>
        from slots in Enumerable.Range(1, SlotsMax)
        from prepare in Enumerable.Range(1, slots)
        from accept in Enumerable.Range(1, slots)
        where prepare + accept > slots
        select Cluster(slots, prepare, accept, epoch);

    /// <summary>All changes: other quorums, one slot more, one slot less, and one slot replaced.</summary>
    private static IEnumerable<Configuration> ChangesOf(Configuration before) =>
        from added in new Member?[] { null, Store(100) }
        from removed in new int?[] { null, 0 }
        let slots = before.Slots + (added is null ? 0 : 1) - (removed is null ? 0 : 1)
        from prepare in Enumerable.Range(1, slots)
        from accept in Enumerable.Range(1, slots)
        where prepare + accept > slots
        select before.BeginChange(added, removed, prepare, accept);

    private static void AssertMeet(Configuration prepares, Configuration accepts, SlotSet all)
    {
        // A quorum stays one if slots are added. So it is enough to try all other slots together.
        Assert.DoesNotContain(
            SetsOf(all), slots => prepares.IsPrepareQuorum(slots) && accepts.IsAcceptQuorum(all.Except(slots)));
    }

    private static IEnumerable<SlotSet> SetsOf(SlotSet all) =>
        Enumerable.Range(0, all.Bits + 1).Select(bits => new SlotSet(bits)).Where(set => set.Except(all).Count == 0);

    private static SlotSet Set(params int[] slots) =>
        slots.Aggregate(default(SlotSet), (set, slot) => set.With(slot));
}
