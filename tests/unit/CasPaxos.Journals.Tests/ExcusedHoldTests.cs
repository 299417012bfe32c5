using System.Collections.Immutable;
using System.Security.Cryptography;
using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Logs;
using CasPaxos.Orleans;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;
using Orleans.EventSourcing;
using Orleans.Storage;

namespace CasPaxos.Journals.Tests;

/// <summary>A trim goes on if the builds agree, and is held back if they differ (rule 51).</summary>
public sealed class ExcusedHoldTests
{
    private readonly Process _process;

    public ExcusedHoldTests()
    {
        var (events, random) = (new EventQueue(), new SimulationRandom(0));
        _process = new Process(events, new RegisterStore(events, random), random);
    }

    [Fact]
    public void An_event_that_all_builds_ignore_is_trimmed() => Play(async () =>
    {
        Assert.True(await TrimsAsync(NewBuild(), IgnoreViews, "sale", "view", "view"));
        Assert.True(await TrimsAsync(NewBuild(), IgnoreViews, "view", "sale", "view"));
    });

    [Fact]
    public void One_event_that_an_earlier_build_has_applied_holds_the_trim_back() => Play(async () =>
    {
        await TrimsAsync(NewBuild(), Add, "view");

        Assert.False(await TrimsAsync(NewBuild(), IgnoreViews, "sale", "view", "sale"));
        Assert.True(await TrimsAsync(NewBuild(), Add, "sale", "sale"));
    });

    [Fact]
    public void What_one_journal_shows_protects_a_new_one() => Play(async () =>
    {
        var faulty = NewBuild();
        await TrimsAsync(NewBuild(), Add, "view");
        await TrimsAsync(faulty, IgnoreViews);

        await _process.OpenLog(Activation.LogName).DeleteAsync();

        Assert.False(await TrimsAsync(faulty, IgnoreViews, "sale", "view", "sale"));
    });

    [Fact]
    public void An_event_that_sets_what_is_set_holds_nothing_back_after_a_restart() => Play(async () =>
    {
        Assert.True(await TrimsAsync(NewBuild(), Set, "view", "view", "view"));
        Assert.True(await TrimsAsync(NewBuild(), Set, "view", "view", "view"));

        static void Set(Ledger ledger, Sale sale) => ledger.Points = 1;
    });

    [Fact]
    public void What_any_first_event_does_to_a_state_hides_no_missing_case() => Play(async () =>
    {
        await TrimsAsync(NewBuild(), Add, "view", "sale", "sale");

        Assert.False(await TrimsAsync(NewBuild(), InitializeAndIgnore, "sale", "view", "sale"));

        static void InitializeAndIgnore(Ledger ledger, Sale sale)
        {
            ledger.Points = 1;
            IgnoreViews(ledger, sale);
        }
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_event_without_an_overload_is_trimmed_unless_a_build_has_had_one(bool hadOverload) => Play(async () =>
    {
        if (hadOverload)
        {
            await TrimsAsync(NewBuild(typeof(JournaledGrain<Till>), typeof(Till)), Add, "sale");
        }

        var trims = await TrimsAsync(NewBuild(typeof(JournaledGrain<Ledger>)), Dispatch, "sale", "sale", "sale");

        Assert.Equal(!hadOverload, trims);

        static void Dispatch(Ledger ledger, Sale sale) => ((dynamic)ledger).Apply(sale);
    });

    [Fact]
    public void An_event_that_the_serializer_of_the_application_cannot_read_is_never_raised() => Play(() =>
    {
        var events = new Deployment(SnapshotEvents: 0) { Serializer = new PickySerializer() }.Open(_process);

        Assert.Throws<InvalidDataException>(() => events.Encode("bad"));
        Enumerable.Range(0, 200).ToList().ForEach(_ => events.Encode("good"));

        Assert.Throws<InvalidDataException>(() => events.Encode("bad"));
        Assert.Throws<InvalidDataException>(() => events.Encode("gone"));
        return Task.CompletedTask;
    });

    [Fact]
    public void A_serializer_that_encrypts_holds_the_trim_back_only_for_a_lost_member() => Play(async () =>
    {
        var options = new CasPaxosLogConsistencyOptions { GrainStorageSerializer = new SaltedJson() };
        var build = new RunningBuild(typeof(Builds), typeof(Ledger), typeof(Sale), options, Builds.Services);
        var log = _process.OpenLog(Activation.LogName);
        var payload = options.GrainStorageSerializer.Serialize(new Sale(1, "sale", 2, 3));
        var marks = build.Marks.AddTo(ImmutableSortedDictionary<string, string>.Empty, [new Sale(1, "sale", 2, 3)]);
        await log.AppendAsync(new LogBatch("x"u8.ToArray()));

        var same = (await log.SetMetadataAsync(marks)).State!;
        var wider = (await log.SetMetadataAsync(marks.ToDictionary(one => one.Key, one => one.Value + " Fee"))).State!;

        Assert.True(Assert.Single(build.FindLosses<Sale>(same, payload)).IsExcused);
        Assert.False(Assert.Single(build.FindLosses<ShortSale>(same, payload)).IsExcused);
        Assert.Equal("Sale.Fee", Assert.Single(build.FindLosses<Sale>(wider, payload), one => !one.IsExcused).Name);
    });

    [Fact]
    public void A_serializer_that_encrypts_holds_the_trim_back_for_events_without_marks() => Play(async () =>
    {
        var options = new CasPaxosLogConsistencyOptions { GrainStorageSerializer = new SaltedJson() };
        var build = new RunningBuild(typeof(Builds), typeof(Ledger), typeof(Sale), options, Builds.Services);
        var log = _process.OpenLog(Activation.LogName);
        var plain = options.GrainStorageSerializer.Serialize(new Sale(1, "sale", 2, 3));
        var generic = options.GrainStorageSerializer.Serialize(new Boxed<int>(1));
        var none = ImmutableSortedDictionary<string, string>.Empty;
        await log.AppendAsync(new LogBatch(new byte[] { 1 }));

        var marked = (await log.SetMetadataAsync(build.Marks.AddTo(none, []))).State!;
        var former = (await log.SetMetadataAsync(build.Marks.AddTo(none.Add("state", "Sum"), []))).State!;

        Assert.True(Assert.Single(build.FindLosses<Sale>(marked, plain)).IsExcused);
        Assert.False(Assert.Single(build.FindLosses<Sale>(former, plain)).IsExcused);
        Assert.False(Assert.Single(build.FindLosses<Boxed<int>>(marked, generic)).IsExcused);
    });

    [Fact]
    public void An_ignored_event_holds_the_trim_back_if_a_build_has_not_recorded_its_effects() => Play(async () =>
    {
        var (log, faulty) = (_process.OpenLog(Activation.LogName), NewBuild());
        await TrimsAsync(NewBuild(), Add, "view");
        await log.SetMetadataAsync((await log.GetStateAsync())!.Root.Metadata.Remove(EffectMarks.Key));

        Assert.False(await TrimsAsync(faulty, IgnoreViews, "sale", "view", "sale"));
        Assert.False(await TrimsAsync(NewBuild(), IgnoreViews, "sale", "sale"));
        Assert.True(await TrimsAsync(NewBuild(), Add, "sale", "sale"));
    });

    [Fact]
    public void A_build_without_snapshots_leaves_only_its_own_journal_unrecorded_until_a_clear()
    {
        var (build, none) = (NewBuild(), ImmutableSortedDictionary<string, string>.Empty);
        var kind = new EventKind(new(HoldCause.IgnoredEvent, "Other"));
        var recorded = build.Marks.AddTo(build.Marks.AddTo(none, []), []);

        var interrupted = new BuildMarks(typeof(Ledger), version: 0, isBinary: false).AddTo(recorded, []);

        Assert.True(build.Effects!.Marks.WasApplied(kind, interrupted));
        Assert.False(build.Effects.Marks.WasApplied(kind, recorded));
        Assert.Empty(BuildMarks.RemoveFrom(interrupted));
    }

    [Fact]
    public void A_computed_property_with_another_value_is_lost_unless_it_differs_each_time()
    {
        var options = new CasPaxosLogConsistencyOptions { GrainStorageSerializer = new PlainJson() };
        var build = new RunningBuild(typeof(Builds), typeof(Offer), typeof(Ping), options, Builds.Services);
        var stored = ImmutableSortedDictionary<string, string>.Empty.Add("state", "Day IsOver");

        var lost = Assert.Single(build.FindLosses<Offer>(null!, new BinaryData("""{"Day":1,"IsOver":false}""")));

        Assert.Equal((HoldCause.LostMember, false), (lost.Cause, lost.IsExcused));
        Assert.Empty(build.FindLosses<Ping>(null!, options.GrainStorageSerializer.Serialize(new Ping(1))));
        Assert.Equal("Offer.IsOver", Assert.Single(build.Marks.FindHolds(stored)).Name);
    }

    [Fact]
    public void Too_many_kinds_for_the_marks_all_count_as_applied()
    {
        var kinds = Enumerable.Range(0, 600).Select(static one => EffectMarks.MarkOf($"{one}"));

        var marks = new EffectMarks().AddTo(ImmutableSortedDictionary<string, string>.Empty, kinds);

        Assert.True(new EffectMarks().WasApplied(new(new(HoldCause.IgnoredEvent, "Other")), marks));
        Assert.Same(marks, new EffectMarks().AddTo(marks, kinds));
    }

    private static CasPaxosLogConsistencyOptions NewOptions() =>
        new() { GrainStorageSerializer = new PlainJson(), SnapshotEvents = 2, KeepEvents = 1 };

    private static RunningBuild NewBuild(Type? grain = null, Type? state = null) =>
        new(grain ?? typeof(Builds), state ?? typeof(Ledger), typeof(Sale), NewOptions(), Builds.Services);

    private static void Add(Ledger ledger, Sale sale) => ledger.Sum += sale.Amount;

    private static void IgnoreViews(Ledger ledger, Sale sale) => ledger.Sum += sale.Kind == "view" ? 0 : sale.Amount;

    private void Play(Func<Task> test) => Assert.Null(_process.Threads.Play(
        async () =>
        {
            await test();
            return null;
        },
        static () => null));

    /// <summary>Activates the grain, and raises a batch. Returns true if all events but the last are trimmed.</summary>
    private async Task<bool> TrimsAsync(RunningBuild build, Action<Ledger, Sale> apply, params string[] kinds)
    {
        var log = _process.OpenLog(Activation.LogName);
        var clock = new AgeClock(_process.Time, static () => Task.FromResult<DateTimeOffset?[]>([]));
        var parts = new JournalParts<Ledger, Sale>(
            log, NewOptions(), Builds.Binary, build, apply, clock, Deployment.NewReports(), default);
        var journal = parts.Open();
        journal.View = new();
        await journal.RefreshAsync();
        await parts.Snapshots.Saving;
        var sales = Array.ConvertAll(kinds, static kind => new Sale(0, kind, 1, 0));
        Assert.True(
            sales is [] || await journal.TryAppendAsync(journal.NewBatch([.. sales.Select(journal.Encode)]), sales));
        await Task.WhenAll(parts.Snapshots.Saving, parts.Snapshots.Marking);
        return await log.GetStateAsync() is { } state && state.First == state.Next - 1;
    }

    private sealed class Till : ShortLedger
    {
        public void Apply(Sale sale) => Sum += sale.Amount;
    }

    private sealed record Offer(int Day)
    {
        public bool IsOver => Day > 0;
    }

    private sealed record Boxed<T>(T Value);

    private sealed record Ping(int Number)
    {
        public string Trace => $"{Number}-{Guid.NewGuid()}";
    }

    /// <summary>Like encryption, it gives other bytes each time.</summary>
    private sealed class SaltedJson : IGrainStorageSerializer
    {
        private const int SaltBytes = 16;

        public BinaryData Serialize<T>(T? input) => new(
            (byte[])[.. RandomNumberGenerator.GetBytes(SaltBytes), .. new PlainJson().Serialize(input).ToArray()]);

        public T Deserialize<T>(BinaryData input) =>
            new PlainJson().Deserialize<T>(new BinaryData(input.ToMemory()[SaltBytes..]));
    }
}
