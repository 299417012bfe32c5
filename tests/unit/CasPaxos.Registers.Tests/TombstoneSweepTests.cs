using CasPaxos.Registers.Erasing;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>A process knows for how long it has seen each tombstone (rule 12).</summary>
public sealed class TombstoneSweepTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly ManualClock _time = new();

    [Fact]
    public void Ages_are_those_of_a_dictionary_while_tombstones_come_change_and_go()
    {
        var random = new Random(1);
        var model = new SortedDictionary<int, (long Version, TimeSpan Since)>();
        IReadOnlyList<TombstoneBlock> blocks = [];
        var wrong = new HashSet<int>();

        // The stored time wraps around once in 795 days.
        for (var now = TimeSpan.Zero; now < TimeSpan.FromDays(790); now += TimeSpan.FromDays(20))
        {
            _time.Advance(TimeSpan.FromDays(20));
            for (var changes = random.Next(1000); changes > 0; changes--)
            {
                model[random.Next(5000)] = (random.Next(), now);
                model.Remove(random.Next(5000));
            }

            var sweep = new TombstoneSweep(blocks, long.MaxValue, Hour, _time);
            wrong.UnionWith(
                model.Keys.Where(key => sweep.See(KeyOf(key), At(model[key].Version)) != now - model[key].Since));
            blocks = sweep.End();
        }

        Assert.InRange(wrong.Count, 0, 3); // Hashes differ between processes, and may be equal by chance.
    }

    [Theory]
    [InlineData(1_100_000, 2_000_000, 0)]
    [InlineData(1000, 700, 300)]
    public void Each_tombstone_within_the_room_grows_old_and_the_others_are_counted(int count, int room, int left)
    {
        var first = new TombstoneSweep([], room, Hour, _time);
        Assert.Equal(0, CountOld(first));
        _time.Advance(3 * Hour);
        var late = new TombstoneSweep(first.End(), room, Hour, _time);

        Assert.Equal(count - left, CountOld(late));
        Assert.Equal(new ErasingBacklog(count, Overdue: left), first.Backlog);
        Assert.Equal(new ErasingBacklog(count, Overdue: count), late.Backlog);

        int CountOld(TombstoneSweep sweep) => Enumerable.Range(0, count).Count(key => sweep.IsOld(KeyOf(key), At(1)));
    }

    [Fact]
    public void A_long_interval_makes_nothing_overdue()
    {
        var first = new TombstoneSweep([], most: 1, Hour, _time);
        first.See(KeyOf(0), At(1));
        _time.Advance(6 * Hour);
        var next = new TombstoneSweep(first.End(), most: 1, Hour, _time) { Pause = 6 * Hour };

        Assert.True(next.IsOld(KeyOf(0), At(1)));
        Assert.Equal(0, next.Backlog.Overdue);
    }

    [Theory]
    [InlineData(0, 500_000, false)] // The first sweep after an outage.
    [InlineData(500_000, 400_000, false)]
    [InlineData(100, 200, false)]
    [InlineData(20_000, 30_000, true)]
    public void Only_a_large_backlog_that_does_not_shrink_is_reported(int before, int now, bool isReported) =>
        Assert.Equal(isReported, new ErasingBacklog(now, now).HasGrownSince(new(before, before)));

    private static RegisterKey KeyOf(int number) => new($"{number:D7}");

    private static Position At(long version) => new(default, version);
}
