using CasPaxos.Changes;
using CasPaxos.Locks;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;

namespace CasPaxos.Tests;

/// <summary>Rule 30: where versions continue after a restore, and after an accepted loss.</summary>
public sealed class VersionClockTests
{
    private static readonly DateTimeOffset Start = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData(0)]
    [InlineData(40_000_000_000_000)] // After nine restores in a row by release 5e1264c.
    [InlineData(4_000_000_000_000_000)]
    public void Each_restore_of_any_earlier_backup_begins_above_all_versions_so_far(long first)
    {
        var (random, now, reached) = (new Random(7), Start, first);
        List<(long Version, DateTimeOffset Written)> files = [(first, now)];
        for (var i = 0; i < 1000; i++)
        {
            var (version, written) = files[random.Next(files.Count)];
            var floor = VersionClock.FindFloor(version, written, now += TimeSpan.FromMilliseconds(1));
            Assert.InRange(floor!.Value, reached + 1, 1L << 53);

            var seconds = random.Next(1, 50_000);
            files.Add((floor.Value + random.Next(seconds), now += TimeSpan.FromSeconds(seconds)));
            reached = floor.Value + (30_000L * seconds);
        }
    }

    [Fact]
    public void A_clock_that_is_behind_the_time_or_the_versions_of_a_file_gives_no_floor()
    {
        var byFastClock = VersionClock.FindFloor(0, Start, Start.AddMinutes(1))!.Value;

        Assert.Null(VersionClock.FindFloor(0, Start, Start.AddSeconds(-1)));
        Assert.Null(VersionClock.FindFloor(byFastClock, Start, Start.AddSeconds(59)));
        Assert.Equal(byFastClock + 1_000_000, VersionClock.FindFloor(byFastClock, Start, Start.AddSeconds(61)));
    }

    [Fact]
    public void An_accepted_loss_ends_above_an_earlier_restore_and_below_a_later_one()
    {
        var restored = VersionClock.FindFloor(0, Start, Start)!.Value;
        var later = VersionClock.FindFloor(0, Start, Start.AddHours(2))!.Value;

        foreach (var known in new[] { 0, restored })
        {
            var version = VersionClock.FindAbove(known, Ballot.CounterAt(Start.AddHours(1)));
            Assert.InRange(version, restored + (30_000 * 3600), later);
            Assert.True(VersionClock.FindAbove(known, Ballot.CounterAt(DateTimeOffset.UnixEpoch)) > known);
        }
    }

    [Fact]
    public void A_loss_that_is_accepted_twice_ends_below_a_later_restore()
    {
        var first = VersionClock.FindAbove(0, Ballot.CounterAt(Start));
        var second = VersionClock.FindAbove(first, Ballot.CounterAt(Start.AddMilliseconds(200)));

        Assert.InRange(second, first + 1, VersionClock.FindFloor(0, Start, Start.AddMinutes(1))!.Value);
    }

    [Fact]
    public void A_raised_lock_keeps_its_holder_with_its_token_and_judges_no_earlier_retry()
    {
        var (key, holder) = (new RegisterKey($"{LockQueue.KeyPrefix}a"), new LockEntry(Guid.NewGuid(), "s", "o", 1));
        var queue = (ChangeResult.Write)new ChangeCatalog().Evaluate(LockQueue.Join(holder, true), Snapshot.Absent);
        var record = new RegisterRecord(5, Guid.NewGuid(), 5, IsTombstone: false, queue.Payload, RecentOperations.None)
            .Remember([new OperationId(Guid.NewGuid())], [], idsMin: 8);

        var raised = VersionClock.Raise(key, record, version: 6)!;

        Assert.Equal((6L, 5L), (raised.Version, LockQueue.Read(raised.View).Single().GrantedAt!.Value));
        Assert.False(raised.ShowsAllSince(record.Position));
        Assert.Null(VersionClock.Raise(key, record, version: 5));
    }
}
