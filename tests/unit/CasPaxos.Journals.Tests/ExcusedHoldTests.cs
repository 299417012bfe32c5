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
    public void A_serializer_that_encrypts_holds_the_trim_back_only_for_a_lost_member() => Play(async () =>
    {
        var options = new CasPaxosLogConsistencyOptions { GrainStorageSerializer = new SaltedJson() };
        var build = new RunningBuild(typeof(Builds), typeof(Ledger), typeof(Sale), options, Builds.Binary);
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
    public void A_property_that_was_always_computed_holds_nothing_back()
    {
        var options = new CasPaxosLogConsistencyOptions { GrainStorageSerializer = new PlainJson() };
        var build = new RunningBuild(typeof(Builds), typeof(Offer), typeof(Ping), options, Builds.Binary);
        var stored = ImmutableSortedDictionary<string, string>.Empty.Add("state", "Day IsOver");

        Assert.Empty(build.FindLosses<Offer>(null!, new BinaryData("""{"Day":1,"IsOver":false}""")));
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
        new(grain ?? typeof(Builds), state ?? typeof(Ledger), typeof(Sale), NewOptions(), Builds.Binary);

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
