using CasPaxos.Testing;
using Orleans.Storage;
using static CasPaxos.Orleans.Journals.Tests.Tallies;

namespace CasPaxos.Orleans.Journals.Tests;

[Collection(nameof(JournalSilos))]
public sealed class EventSourcingTests(JournalSilos silos)
{
    private readonly string _key = JournalSilos.NewKey();

    private ITallyGrain First => silos.First.Tally(_key);

    private ITallyGrain Second => silos.Second.Tally(_key);

    private Log Log => JournalSilos.LogOf(silos.Registers, First);

    [Fact]
    public async Task An_activation_replays_only_the_events_after_the_snapshot_and_all_can_be_retrieved()
    {
        await First.AddAsync(Range(0, 2500));
        await JournalSilos.SnapshotAsync(Log, 2500);
        await First.AddAsync(2500, 2501);

        var seen = await First.ReactivateAsync();

        Assert.Equal((2502, 2), (seen.Version, seen.Applied));
        Assert.Equal(Range(0, 2502), seen.Numbers);
        Assert.Equal(Range(7, 2494), await First.RetrieveAsync(7, 2501));
        Assert.Empty(await First.RetrieveAsync(2502, 2502));
    }

    [Fact]
    public async Task A_grain_that_only_reads_has_no_log()
    {
        Assert.Equal(0, (await First.LookAsync(refresh: true)).Version);

        Assert.Null(await Log.GetStateAsync());
    }

    [Fact]
    public async Task Events_and_states_may_be_larger_than_a_register()
    {
        await First.AddLargeAsync(1, 1_500_000);
        await JournalSilos.SnapshotAsync(Log, 1);
        await First.AddAsync(2);

        var seen = await First.ReactivateAsync();

        Assert.Equal((2, 1_500_000, 1), (seen.Version, seen.Bytes, seen.Applied));
        Assert.Equal([1, 2], await First.RetrieveAsync(0, 2));
    }

    [Fact]
    public async Task A_large_state_is_not_saved_again_for_a_few_small_events()
    {
        await First.AddLargeAsync(0, 1_100_000);
        await JournalSilos.SnapshotAsync(Log, 1);
        await First.ReactivateAsync();

        await First.AddAsync(Range(1, 300));

        Assert.Equal(300, (await First.ReactivateAsync()).Applied);
    }

    [Fact]
    public async Task A_state_that_loses_a_field_in_serialization_gets_no_snapshot_and_a_warning()
    {
        var grain = silos.First.Tally(_key, "Forgetful");
        await grain.AddAsync(Range(1, 200));

        var seen = await grain.ReactivateAsync();

        Assert.Equal((20_100, 200), (seen.Bytes, seen.Applied));
        Assert.Single(silos.Logged, line => line.Contains("ForgetfulTally._hidden", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Another_snapshot_version_replays_all_events_once()
    {
        await First.AddAsync(Range(0, 200));
        var old = await JournalSilos.SnapshotAsync(Log, 200);
        silos.Providers[_key] = "next version";

        var first = await First.ReactivateAsync();
        await Eventually.HoldsAsync(async () => !(await JournalSilos.SnapshotAsync(Log, 200)).SequenceEqual(old));
        var second = await First.ReactivateAsync();

        Assert.Equal((200, 0), (first.Applied, second.Applied));
        Assert.Equal(Range(0, 200), second.Numbers);
    }

    [Fact]
    public async Task A_snapshot_that_is_garbage_costs_only_a_replay()
    {
        await First.AddAsync(1, 2, 3);
        await Log.SaveSnapshotAsync((await Log.GetStateAsync())!, 3, new byte[] { 1, 0, 0 }, trim: false);

        Assert.Equal([1, 2, 3], (await First.ReactivateAsync()).Numbers);
    }

    [Fact]
    public async Task Two_activations_write_at_once_and_each_event_is_stored_once_in_its_order()
    {
        await Task.WhenAll(AddEachAsync(First, Range(0, 60)), AddEachAsync(Second, Range(100, 60)));

        var seen = await First.LookAsync(refresh: true);

        Assert.Equal(Range(0, 60), seen.Numbers.Where(number => number < 100));
        Assert.Equal(Range(100, 60), seen.Numbers.Where(number => number >= 100));
        Assert.Equal(seen.Numbers, (await Second.LookAsync(refresh: true)).Numbers);
        Assert.Equal(seen.Numbers, (await First.ReactivateAsync()).Numbers);

        static async Task AddEachAsync(ITallyGrain grain, int[] numbers)
        {
            foreach (var number in numbers)
            {
                await grain.AddAsync(number);
            }
        }
    }

    [Fact]
    public async Task Conditional_events_fail_on_an_outdated_state_and_bring_it_up_to_date()
    {
        await Second.LookAsync();
        Assert.True(await First.TryAddAsync(1));

        Assert.False(await Second.TryAddAsync(2, 3));
        Assert.True(await Second.TryAddAsync(4, 5));

        Assert.Equal([1, 4, 5], (await First.LookAsync(refresh: true)).Numbers);
    }

    [Fact]
    public async Task A_clear_deletes_events_and_snapshot_and_versions_begin_again()
    {
        await First.AddAsync(Range(0, 300));

        await First.ClearAsync();
        await First.AddAsync(7);

        var (seen, log) = (await First.ReactivateAsync(), (await Log.GetStateAsync())!);
        Assert.Equal((1, 7), (seen.Version, Assert.Single(seen.Numbers)));
        Assert.Equal([7], await First.RetrieveAsync(0, 1));
        Assert.Equal((300, 0), (log.First, log.SnapshotBytes));
    }

    [Fact]
    public async Task An_activation_notices_a_clear_by_another_although_the_version_is_the_same_again()
    {
        await First.AddAsync(1);
        await Second.LookAsync();
        await First.ClearAsync();
        await First.AddAsync(2);

        Assert.False(await Second.TryAddAsync(3));

        var seen = await Second.LookAsync();
        Assert.Equal([2], seen.Numbers);
        Assert.Equal([2], seen.Tentative);
    }

    [Fact]
    public async Task An_outdated_activation_cannot_clear_events_that_it_has_not_seen()
    {
        await Second.LookAsync();
        await First.AddAsync(1);

        await Assert.ThrowsAsync<InconsistentStateException>(Second.ClearAsync);

        Assert.Equal([1], (await First.ReactivateAsync()).Numbers);
    }

    [Theory]
    [InlineData(true, new[] { 1, 2, 3 })]
    [InlineData(false, new[] { 1, 3, 2 })]
    public async Task A_write_without_an_answer_is_applied_once(bool delivered, int[] expected)
    {
        silos.Providers[_key] = "impatient";
        await First.AddAsync(1);

        var adding = await BreakAsync(delivered, () => First.AddAsync(2));
        await Second.AddAsync(3);
        silos.Link.Mend();
        await adding;

        Assert.Equal(expected, (await First.LookAsync(refresh: true)).Numbers);
        Assert.Equal(expected, await First.RetrieveAsync(0, 3));
        Assert.NotEqual(0, (await First.IssuesAsync()).Resolved);
    }

    [Fact]
    public async Task A_write_whose_outcome_cannot_be_found_out_ends_the_activation_and_is_not_repeated()
    {
        silos.Providers[_key] = "impatient";
        await First.AddAsync(1);
        var before = await First.LookAsync();

        var adding = await BreakAsync(delivers: true, () => First.TryAddAsync(2));
        for (var number = 10; number < 30; number++)
        {
            await Second.AddAsync(number);
        }

        await Second.ClearAsync();
        silos.Link.Mend();

        await Assert.ThrowsAsync<Orleans.GrainStateOutcomeUnknownException>(() => adding);
        var after = await Eventually.ReachedAsync(() => First.LookAsync(), now => now.Activation != before.Activation);
        Assert.Empty(after.Numbers);
    }

    [Fact]
    public async Task An_event_that_cannot_be_serialized_fails_its_whole_range_and_nothing_else()
    {
        var refusal = await Assert.ThrowsAsync<ArgumentException>(() => First.AddUnserializableAsync(before: 1));
        await First.AddAsync(2);

        Assert.Contains(nameof(Unserializable), refusal.Message, StringComparison.Ordinal);
        Assert.Equal([2], (await First.ReactivateAsync()).Numbers);
    }

    [Fact]
    public async Task An_event_is_replayed_as_it_was_raised()
    {
        await First.RaiseAsync(new Preset { Number = 0 });

        Assert.Equal([0], (await First.ReactivateAsync()).Numbers);
    }

    [Fact]
    public async Task An_event_that_cannot_be_read_fails_the_activation_and_is_not_skipped()
    {
        await Log.AppendAsync(new LogBatch("\u0001{ no JSON"u8.ToArray()));

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => First.LookAsync());

        Assert.Contains("Entry 0 of the log", $"{failure}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_stored_format_stays_readable()
    {
        byte[] origin = [2, 40, 0, 0, 0, .. """{"Numbers":[1]}"""u8], added = [1, .. """{"Number":2}"""u8];
        await new LogClient(silos.Registers).GetLog($"orleans/events/s/jsontally/{_key}%2Fa+b")
            .AppendAsync(new LogBatch(origin, added));

        var seen = await silos.First.Tally($"{_key}/a b").LookAsync();

        Assert.Equal(41, seen.Version);
        Assert.Equal([1, 2], seen.Numbers);
    }

    [Fact]
    public async Task Keys_of_any_length_and_with_any_characters_have_logs_of_their_own()
    {
        var stem = _key + new string('ü', 4000);
        string[] keys = [$"{_key}/a", $"{_key}%2Fa", $"{_key} \n", $"{stem}1", $"{stem}2"];

        await Task.WhenAll(keys.Select((key, number) => silos.First.Tally(key).AddAsync(number)));

        var seen = await Task.WhenAll(keys.Select(key => silos.Second.Tally(key).LookAsync()));
        Assert.Equal(Range(0, keys.Length), seen.Select(one => Assert.Single(one.Numbers)));
    }

    /// <summary>Begins a call, and returns it when the grain has heard that its write has no answer.</summary>
    private async Task<Task> BreakAsync(bool delivers, Func<Task> call)
    {
        var issues = (await First.IssuesAsync()).Issues;
        var broken = silos.Link.BreakAtNextWriteAsync(_key, delivers);
        var running = call();
        await broken;
        await Eventually.ReachedAsync(First.IssuesAsync, reported => reported.Issues > issues);
        return running;
    }
}
