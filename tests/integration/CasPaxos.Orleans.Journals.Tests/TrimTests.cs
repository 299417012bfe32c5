using System.Text;
using CasPaxos.Logs.Tests.Backups;
using CasPaxos.Logs.Tests.Logs;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using static CasPaxos.Orleans.Journals.Tests.Tallies;

namespace CasPaxos.Orleans.Journals.Tests;

/// <summary>Journals that are trimmed, on real silos (rule 51).</summary>
[Collection(nameof(JournalSilos))]
public sealed class TrimTests(JournalSilos silos)
{
    private readonly string _key = JournalSilos.NewKey();

    private ITallyGrain First => silos.First.Tally(_key);

    private ITallyGrain Second => silos.Second.Tally(_key);

    private Log Log => JournalSilos.LogOf(silos.Registers, First);

    [Fact]
    public async Task A_journal_keeps_its_newest_events_and_its_grain_keeps_state_and_version()
    {
        await TrimAsync(events: 2500);
        await First.AddAsync(2500);

        var seen = await First.ReactivateAsync();
        var refusal = await Assert.ThrowsAsync<EventsTrimmedException>(() => First.RetrieveAsync(2489, 2501));

        Assert.Equal((2501, 1, 2490), (seen.Version, seen.Applied, refusal.FirstVersion));
        Assert.Equal(Range(0, 2501), seen.Numbers);
        Assert.Equal(Range(2490, 11), await First.RetrieveAsync(2490, 2501));
        Assert.Empty(await First.RetrieveAsync(0, 0));
        Assert.Equal(seen.Activation, (await First.LookAsync()).Activation);
    }

    [Fact]
    public async Task A_journal_from_before_the_setting_is_trimmed_by_an_activation_that_only_reads()
    {
        await First.AddAsync(Range(0, 200));
        await JournalSilos.SnapshotAsync(Log, 200);
        silos.Providers[_key] = "keeps 10";

        await First.ReactivateAsync();

        await FirstIsAsync(190);
        Assert.Equal(Range(0, 200), (await Second.LookAsync()).Numbers);
    }

    [Fact]
    public async Task Events_go_by_their_age()
    {
        await AppendAsync(TimeSpan.FromDays(3), 1, 2);
        await AppendAsync(TimeSpan.FromHours(25), 3);
        await AppendAsync(TimeSpan.FromHours(23), 4);
        silos.Providers[_key] = "keeps a day";

        await First.LookAsync();

        await FirstIsAsync(3);
        Assert.Equal([1, 2, 3, 4], (await Second.LookAsync()).Numbers);
        Assert.Equal([4], await Second.RetrieveAsync(3, 4));
    }

    [Fact]
    public async Task A_journal_without_any_event_keeps_its_version_and_a_clear_deletes_its_snapshot()
    {
        await AppendAsync(TimeSpan.FromDays(3), 1, 2);
        silos.Providers[_key] = "keeps a day";
        await First.LookAsync();
        await FirstIsAsync(2);
        Assert.Equal(2, (await First.ReactivateAsync()).Version);

        await First.ClearAsync();

        Assert.Equal(0, (await Log.GetStateAsync())!.SnapshotBytes);
        Assert.Equal(0, (await First.ReactivateAsync()).Version);
    }

    [Fact]
    public async Task A_large_snapshot_lasts_and_the_parts_of_the_trimmed_events_are_deleted()
    {
        await First.AddLargeAsync(0, 3_000_000);
        await JournalSilos.SnapshotAsync(Log, 1);
        await First.AddAsync(Range(1, 200));
        var before = await MemoryLogs.PartsAsync(silos.Registers, Log);
        silos.Providers[_key] = "keeps 10";

        await First.ReactivateAsync();

        await FirstIsAsync(191);
        await Eventually.HoldsAsync(
            async () => (await MemoryLogs.PartsAsync(silos.Registers, Log)).Intersect(before).Count() <= 1);
        var seen = await Second.LookAsync();
        Assert.Equal((201, 3_000_000, 0), (seen.Version, seen.Bytes, seen.Applied));
    }

    [Fact]
    public async Task Without_the_setting_a_trimmed_journal_keeps_new_events_and_its_snapshots_still_last()
    {
        await TrimAsync(events: 200);
        silos.Providers.TryRemove(_key, out _);
        await First.ReactivateAsync();

        await First.AddAsync(Range(200, 200));
        await JournalSilos.SnapshotAsync(Log, 400);
        silos.Providers[_key] = "next version";

        Assert.Equal(Range(0, 400), (await Second.LookAsync()).Numbers);
        Assert.Equal(Range(190, 210), await Second.RetrieveAsync(190, 400));

        // A silo logs it once for each class of states, so the event may name the log of another test.
        Assert.Contains(silos.Logged, static line => line.StartsWith("4882 ", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Older_code_does_not_replace_the_snapshot_of_newer_code()
    {
        silos.Providers[_key] = "next version keeps 10";
        await First.AddAsync(Range(0, 200));
        await FirstIsAsync(190);
        silos.Providers[_key] = "keeps 10";
        await First.ReactivateAsync();

        await First.AddAsync(Range(200, 200));
        await First.ReactivateAsync();
        var seen = await First.ReactivateAsync();

        Assert.Equal((400, 200), (seen.Version, seen.Applied));
        Assert.Equal(200, (await Log.GetStateAsync())!.SnapshotIndex);
    }

    /// <summary>The sample lacks the field <c>Text</c>, and has one that the state no longer has.</summary>
    [Fact]
    public async Task The_sample_of_format_2_opens_although_fields_were_added_and_removed()
    {
        await AppendAsync(TimeSpan.Zero, 0, 1, 2, 3);
        await Log.SaveSnapshotAsync((await Log.GetStateAsync())!, 3, Sample(), trim: true);

        var seen = await First.LookAsync();

        Assert.Equal((43, 0), (seen.Version, seen.Bytes));
        Assert.Equal([1, 2, 3], seen.Numbers);
    }

    [Theory]
    [InlineData("other serializer", "written by the serializer Orleans.Storage.JsonGrainStorageSerializer")]
    [InlineData("no snapshots", "SnapshotEvents is 0")]
    [InlineData("type", "Tally.Numbers cannot be read")]
    [InlineData("format", "It has format 3")]
    public async Task An_unusable_snapshot_fails_the_activation_with_its_cause_and_nothing_changes(
        string change, string cause)
    {
        await AppendAsync(TimeSpan.Zero, Range(0, 300));
        byte[] stored = change switch
        {
            "type" => Encoding.Latin1.GetBytes(Encoding.Latin1.GetString(Sample()).Replace("[1,2]", "\"text\"")),
            "format" => [3, .. Sample()[1..]],
            _ => Sample(),
        };
        var before = await Log.SaveSnapshotAsync((await Log.GetStateAsync())!, 3, stored, trim: true);
        silos.Providers[_key] = change is "type" or "format" ? "keeps 10" : change;

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => First.AddAsync(7));

        Assert.Contains("is trimmed before entry 3", $"{failure}", StringComparison.Ordinal);
        Assert.Contains(cause, $"{failure}", StringComparison.Ordinal);
        Assert.Equal(before.Root.Changes, (await Log.GetStateAsync())!.Root.Changes);
    }

    [Fact]
    public async Task A_new_serializer_reads_the_snapshots_of_a_former_one_that_is_named()
    {
        await AppendAsync(TimeSpan.Zero, 0, 1, 2);
        await Log.SaveSnapshotAsync((await Log.GetStateAsync())!, 3, Sample(), trim: true);
        silos.Providers[_key] = "knows former serializer";

        Assert.Equal([1, 2], (await First.LookAsync()).Numbers);
    }

    /// <summary>That release has the same reader of caches, and then fails at the first missing entry.</summary>
    [Fact]
    public void The_reader_of_caches_refuses_a_lasting_snapshot()
    {
        var codec = new SnapshotCodec<Tally>(silos.First.Services.GetRequiredService<Serializer>(), version: 0);

        Assert.Throws<InvalidDataException>(() => codec.Decode(3, Sample()));
    }

    [Fact]
    public async Task A_state_that_would_lose_a_field_is_not_trimmed_and_a_warning_names_the_field()
    {
        silos.Providers[_key] = "keeps 10";
        var grain = silos.First.Tally(_key, "Guarded");

        await grain.AddAsync(Range(1, 200));

        var log = JournalSilos.LogOf(silos.Registers, grain);
        await JournalSilos.SnapshotAsync(log, 200);
        Assert.Equal(0, (await log.GetStateAsync())!.First);
        Assert.Equal(20_100, (await grain.ReactivateAsync()).Bytes);
        Assert.Contains(silos.Logged, line => line.StartsWith("4880 ", StringComparison.Ordinal)
            && line.Contains("GuardedTally._sum", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_cache_of_a_journal_that_somebody_else_has_trimmed_becomes_a_lasting_snapshot()
    {
        await First.AddAsync(Range(0, 200));
        await JournalSilos.SnapshotAsync(Log, 200);
        await Log.TrimAsync((await Log.GetStateAsync())!, 150);

        await First.ReactivateAsync();

        await Eventually.HoldsAsync(async () => (await JournalSilos.SnapshotAsync(Log, 200))[0] == 2);
        silos.Providers[_key] = "next version";
        Assert.Equal(Range(0, 200), (await Second.LookAsync()).Numbers);
    }

    [Fact]
    public async Task Two_activations_write_and_trim_at_once_and_no_event_is_lost()
    {
        silos.Providers[_key] = "keeps 10";

        await Task.WhenAll(AddEachAsync(First, 0), AddEachAsync(Second, 1000));

        await Eventually.HoldsAsync(async () => (await Log.GetStateAsync())!.First > 0);
        var seen = await First.ReactivateAsync();
        Assert.Equal(Range(0, 600), seen.Numbers.Where(number => number < 1000));
        Assert.Equal(Range(1000, 600), seen.Numbers.Where(number => number >= 1000));
        Assert.Equal(1200, seen.Version);

        static async Task AddEachAsync(ITallyGrain grain, int first)
        {
            foreach (var numbers in Range(first, 600).Chunk(30))
            {
                await grain.AddAsync(numbers);
            }
        }
    }

    [Fact]
    public async Task An_import_brings_back_a_trimmed_journal_with_its_snapshot_after_later_trims()
    {
        await TrimAsync(events: 1000);
        var undo = await Undo.PrepareAsync(silos.Registers, Log.Name);
        var parts = await MemoryLogs.PartsAsync(silos.Registers, Log);
        await First.AddAsync(Range(1000, 1000));
        await Eventually.HoldsAsync(async () =>
        {
            await First.LookAsync(refresh: true);
            return !(await MemoryLogs.PartsAsync(silos.Registers, Log)).Intersect(parts).Any();
        });

        await undo.ImportAsync();

        Assert.Equal(Range(0, 1000), (await First.LookAsync(refresh: true)).Numbers);
        Assert.Equal(Range(990, 10), await First.RetrieveAsync(990, 1000));
    }

    [Fact]
    public async Task Versions_that_were_taken_over_from_a_state_go_on_after_a_trim()
    {
        silos.Providers[_key] = "StateStorage";
        await First.AddAsync(Range(0, 40));
        silos.Providers[_key] = "keeps 10";
        await First.ReactivateAsync();

        await First.AddAsync(Range(40, 200));

        await FirstIsAsync(191);
        var seen = await First.ReactivateAsync();
        Assert.Equal(Range(0, 240), seen.Numbers);
        Assert.Equal(240, seen.Version);
        var refusal = await Assert.ThrowsAsync<EventsTrimmedException>(() => First.RetrieveAsync(0, 240));
        Assert.Equal(Range(230, 10), await First.RetrieveAsync(refusal.FirstVersion, 240));
    }

    private static byte[] Sample() => File.ReadAllBytes(
        Checkout.PathOf("tests/integration/CasPaxos.Migration.Tests/Samples/events-format-2/snapshot"));

    private async Task TrimAsync(int events)
    {
        silos.Providers[_key] = "keeps 10";
        await First.AddAsync(Range(0, events));
        await FirstIsAsync(events - 10);
    }

    private Task<LogState?> FirstIsAsync(long index) =>
        Eventually.ReachedAsync(() => Log.GetStateAsync(), state => state?.First == index);

    /// <summary>Stores events as a silo would have some time ago.</summary>
    private async Task AppendAsync(TimeSpan ago, params int[] numbers) =>
        await new ShiftedRegisters(silos.Registers) { Shift = -ago }.Open(Log.Name)
            .AppendAsync(ShiftedRegisters.Events(numbers));
}

/// <summary>Orleans' serializer keeps its sum, and JSON does not.</summary>
[GenerateSerializer]
public sealed class GuardedTally : Tally
{
    [Id(0)]
    private long _sum;

    public override long Measure() => _sum;

    public override void Apply(Counted counted) => _sum += counted.Number;
}

public sealed class GuardedTallyGrain : TallyGrain<GuardedTally>;
