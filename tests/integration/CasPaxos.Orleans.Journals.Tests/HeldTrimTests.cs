using System.Collections.Concurrent;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;
using static CasPaxos.Orleans.Journals.Tests.Tallies;

namespace CasPaxos.Orleans.Journals.Tests;

/// <summary>Real silos hold a trim back while their code has not understood the journal (rule 51).</summary>
[Collection(nameof(JournalSilos))]
public sealed class HeldTrimTests(JournalSilos silos)
{
    private readonly string _key = JournalSilos.NewKey();

    private ITallyGrain Grain => silos.First.Tally(_key, "Fragile");

    private Log Log => JournalSilos.LogOf(silos.Registers, Grain);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_transition_that_throws_holds_the_trim_back_until_the_code_is_mended(bool isReplay)
    {
        (silos.Providers[_key], FragileTallyGrain.Throws[_key]) = ("accepts changes", true);
        await (isReplay ? Log.AppendAsync(ShiftedRegisters.Events(Range(0, 200))) : Grain.AddAsync(Range(0, 200)));

        await Grain.LookAsync();

        await StatusAsync(isHeld: true);
        await HeldAsync("Applying Counted throws FormatException.");
        FragileTallyGrain.Throws[_key] = false;
        await TrimsAsync();
        await StatusAsync(isHeld: false);
    }

    [Fact]
    public async Task An_event_that_no_build_has_applied_is_trimmed()
    {
        silos.Providers[_key] = "keeps 10";

        await Grain.RaiseAsync(new Audited());
        await Grain.AddAsync(Range(0, 200));

        await Eventually.ReachedAsync(() => Log.GetStateAsync(), state => state?.First == 191);
        Assert.Equal(Range(0, 200), (await Grain.ReactivateAsync()).Numbers);
    }

    [Fact]
    public async Task An_ignored_event_that_a_build_has_applied_holds_the_trim_back_until_it_is_accepted()
    {
        await Log.CreateAsync(new Dictionary<string, string> { ["effects"] = EffectMarks.MarkOf("Viewed=") });
        silos.Providers[_key] = "keeps 10";

        await Grain.RaiseAsync(new Viewed());
        await Grain.AddAsync(Range(0, 200));

        await HeldAsync("add \"Viewed\" to AcceptedChanges");
        await TrimsAsync();
    }

    [Fact]
    public async Task A_silo_records_for_the_whole_type_which_kinds_it_applies()
    {
        var record = new SystemRecord<AppliedKinds>(
            silos.Registers, SharedEffects.NameOf("s", Grain.GetGrainId().Type));

        await Grain.AddAsync(Range(0, 1));

        await Eventually.HoldsAsync(async () =>
            (await record.ReadAsync(default)).Value?.Marks.Contains(EffectMarks.MarkOf("Counted=")) == true);
    }

    [Fact]
    public async Task A_member_of_another_build_holds_the_trim_back_and_a_reader_leaves_its_own()
    {
        await Log.AppendAsync(ShiftedRegisters.Events(Range(0, 200)));
        await Log.SetMetadataAsync(new Dictionary<string, string> { ["state"] = "Points" });
        silos.Providers[_key] = "keeps 10";

        await Grain.LookAsync();

        await HeldAsync("add \"Tally.Points\" to AcceptedChanges");
        Assert.Equal("Points Numbers Text", (await Log.GetStateAsync())!.Metadata["state"]);
        await TrimsAsync();
    }

    [Fact]
    public async Task A_field_that_differs_in_each_replay_does_not_hold_the_first_trim_back()
    {
        var grain = silos.First.Tally(_key, "Stamping");
        var log = JournalSilos.LogOf(silos.Registers, grain);
        await grain.AddAsync(Range(0, 200));
        await JournalSilos.SnapshotAsync(log, 200);
        silos.Providers[_key] = "keeps 10";

        await grain.ReactivateAsync();

        await Eventually.ReachedAsync(() => log.GetStateAsync(), state => state?.First == 190);
    }

    private Task<JobStatusInfo> StatusAsync(bool isHeld) => Eventually.ReachedAsync(
        () => Task.FromResult(
            JobRunner.Of(silos.First.Services).Describe().Single(job => job.Name == "trimming (accepts changes)")),
        job => job.IsFailing == isHeld
            && job.LastError?.Contains("1 journal is held back. Applying", StringComparison.Ordinal) == true);

    private async Task HeldAsync(string reason)
    {
        await Eventually.HoldsAsync(() => Task.FromResult(silos.Logged.Any(line =>
            new[] { "4900 ", "/fragiletally/", reason }.All(part => line.Contains(part, StringComparison.Ordinal)))));
        Assert.True(await Log.GetStateAsync() is { First: 0, SnapshotIndex: null });
    }

    private async Task TrimsAsync()
    {
        silos.Providers[_key] = "accepts changes";
        await Grain.ReactivateAsync();
        await Eventually.ReachedAsync(() => Log.GetStateAsync(), state => state?.First > 0);
        Assert.Equal(Range(0, 200), (await Grain.ReactivateAsync()).Numbers);
    }
}

[GenerateSerializer]
public sealed class Viewed : Counted;

[GenerateSerializer]
public sealed class Audited : Counted;

public sealed class FragileTallyGrain : TallyGrain<Tally>
{
    /// <summary>By the key of a grain, whether it runs a faulty release.</summary>
    public static ConcurrentDictionary<string, bool> Throws { get; } = [];

    protected override void TransitionState(Tally state, Counted @event)
    {
        if (@event.Number == 7 && Throws.GetValueOrDefault(this.GetPrimaryKeyString()))
        {
            throw new FormatException();
        }

        if (@event is not (Viewed or Audited))
        {
            state.Apply(@event);
        }
    }
}

public sealed class StampingTallyGrain : TallyGrain<Tally>
{
    protected override void TransitionState(Tally state, Counted @event) => state.Text = $"{Guid.NewGuid()}";
}
