using CasPaxos.Changes;
using CasPaxos.Reconfiguration;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>What a controller does next in a change of the slots (rule 18).</summary>
public sealed class ChangeStepTests
{
    private const long CounterMax = 1000;

    private static readonly ETag Read = new(Id(50), 7);

    private readonly ConfigurationRecord _begun = new ConfigurationRecord(Cluster(3))
        .Begin(new ChangeProgress(Id(500), "ada"), added: Store(100), removed: 2);

    [Fact]
    public void The_configuration_register_comes_first()
    {
        var step = new ChangeStep(_begun, Read, CounterMax);

        Assert.Equal(0, step.Lists.Count);
        Assert.Equal([ConfigurationRecord.Key], step.Left);
        Assert.Throws<InvalidOperationException>(() => step.ToChange());
        step.Rewritten(ConfigurationRecord.Key);

        Assert.Equal(_begun.Advance(null, 1, default).Change, Written(step).Change);
    }

    // An application may use keys that are lower than that of the configuration register.
    [Fact]
    public void Then_all_registers_are_listed_from_the_first_one()
    {
        var step = Second();

        Assert.Null(step.After);
        Assert.Equal(SlotSet.First(3), step.Lists);
    }

    [Fact]
    public void A_step_ends_where_the_first_page_ends()
    {
        var step = Second();
        step.Add(0, Keys("a", "c", "e"), isLast: false, new Floors(B(5), 1));
        Assert.False(step.IsListed);
        step.Add(1, Keys("a", "b", "c"), isLast: false, new Floors(B(3), 9));

        Assert.Equal(Keys("a", "b", "c"), step.Left);
        Keys("c", "a", "b").ForEach(step.Rewritten);

        var record = Written(step);
        Assert.Equal(
            new ChangeProgress(Id(500), "ada", new RegisterKey("c"), Rewritten: 4, new Floors(B(5), 9)), record.Change);
        Assert.Equal(new RegisterKey("c"), new ChangeStep(record, Read, CounterMax).After);
    }

    [Fact]
    public void After_the_last_page_the_change_is_finished_with_the_greatest_floors()
    {
        var step = Second();
        step.Add(0, Keys("b"), isLast: true, new Floors(B(5), 1));
        step.Add(2, Keys("a"), isLast: true, new Floors(B(3), 9));
        Keys("a", "b").ForEach(step.Rewritten);

        var record = Written(step);

        Assert.Null(record.Change);
        Assert.True(record.Configuration.IsSameAs(_begun.Configuration.Finish(new Floors(B(5), 9))));
    }

    [Fact]
    public void Without_registers_the_change_is_finished_once_enough_slots_say_so()
    {
        var step = Second();
        step.Add(1, [], isLast: true, default);
        step.Add(1, [], isLast: true, default); // Each slot counts once.
        step.Add(3, [], isLast: true, default); // The new slot does not know the older registers.
        Assert.False(step.IsListed);
        Assert.Throws<InvalidOperationException>(() => step.ToChange());
        step.Add(2, [], isLast: true, default);

        Assert.Null(Written(step).Change);
    }

    [Fact]
    public void A_late_page_changes_nothing()
    {
        var step = Second();
        step.Add(0, Keys("a", "b"), isLast: false, default);
        step.Add(1, Keys("a"), isLast: true, default);
        step.Rewritten(new RegisterKey("a"));
        step.Add(2, Keys("a"), isLast: false, default);

        Assert.Equal(Keys("b"), step.Left);
    }

    // Otherwise one damaged slot could stop the whole cluster.
    [Fact]
    public void A_slot_with_an_impossible_floor_does_not_count()
    {
        var step = Second();
        step.Add(0, [], isLast: true, new Floors(B(CounterMax + 1), 0));
        step.Add(1, [], isLast: true, new Floors(Ballot.Zero, CounterMax + 1));
        step.Add(2, [], isLast: true, new Floors(B(CounterMax), CounterMax));

        Assert.False(step.IsListed);
    }

    // T-M8: two controllers work on one change. What the slower one has done proves nothing about later registers.
    [Fact]
    public void A_step_is_recorded_only_once()
    {
        var cluster = new Cluster();
        var changer = new Changer(cluster);
        changer.Write(record => record.Begin(new(Id(500), "ada"), added: Store(100), removed: 2));
        var slower = changer.Next();
        slower.Rewritten(ConfigurationRecord.Key);

        changer.TakeStep(changer.Next());

        var outcome = cluster.Proposer(ConfigurationRecord.Key.Text).Do(slower.ToChange());
        Assert.Equal(RefusalReason.ETagMismatch, Assert.IsType<Outcome.Refused>(outcome).Reason);
    }

    [Fact]
    public void A_step_that_was_listed_ahead_counts_only_at_its_key_and_epoch_and_keeps_the_recorded_floors()
    {
        var (step, key, floors) = (Second(), new RegisterKey("b"), new Floors(Ballot.Zero, Version: 9));
        step.Add(0, [key], isLast: false, default);
        step.Add(1, [key], isLast: false, default);
        var ahead = step.LookAhead()!;
        ahead.Add(0, [], isLast: true, default);
        ahead.Add(1, [], isLast: true, default);

        Assert.False(ahead.TryTakePlaceOf(Second()));
        Assert.False(ahead.TryTakePlaceOf(new(_begun.Advance(new("a"), 1, floors), Read, CounterMax)));
        var again = _begun.Abort().Begin(new(Id(501), "a test"), added: Store(101), removed: 2);
        Assert.False(ahead.TryTakePlaceOf(new(again.Advance(key, 1, floors), Read, CounterMax)));
        Assert.True(ahead.TryTakePlaceOf(new(_begun.Advance(key, 1, floors), Read, CounterMax)));

        Assert.Equal(9, Written(ahead).Configuration.Floors.Version);
        Assert.Null(ahead.LookAhead());
    }

    private ChangeStep Second() => new(_begun.Advance(null, 1, default), Read, CounterMax);

    private static ConfigurationRecord Written(ChangeStep step)
    {
        var swap = Assert.IsType<Change.CompareAndSwap>(step.ToChange());
        Assert.Equal(Read, swap.Expected);
        return ConfigurationCodec.Decode(swap.Payload.Span);
    }

    private static List<RegisterKey> Keys(params string[] keys) => [.. keys.Select(key => new RegisterKey(key))];
}
