using CasPaxos.Orleans.Moving;
using CasPaxos.Testing;
using static CasPaxos.Orleans.MovePhase;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>A silo in a wrong phase is refused before it can lose anything.</summary>
public sealed class MovePhaseTests : IDisposable
{
    private readonly MoveCluster _cluster = new();

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(new MovePhase[0], Move, "No silo has run in phase Prepare")]
    [InlineData(new MovePhase[0], Done, "No silo has run in phase Prepare")]
    [InlineData(new[] { Prepare }, Done, "still in the source")]
    [InlineData(new[] { Prepare }, None, "move-in cancel")]
    [InlineData(new[] { Prepare, Move }, None, "No silo has run in phase Done")]
    [InlineData(new[] { Prepare, Move, Done }, Prepare, "Use Move or Done")]
    [InlineData(new[] { Prepare, Move, Done, None }, Move, "has ended")]
    [InlineData(new[] { Prepare, Move, Done, None }, Prepare, "has ended")]
    public async Task A_skipped_phase_fails_the_start_and_every_call_before_it(
        MovePhase[] before, MovePhase phase, string reason)
    {
        await RollAsync(before);

        var early = _cluster.Join(phase).Storage;

        await AssertRefusedAsync(reason, () => early.ActivateAsync(Storages.NewGrain()));
        await AssertRefusedAsync(reason, () => early.WriteAsync(Storages.NewGrain(), Storages.NewState()));
        await AssertRefusedAsync(reason, () => _cluster.StartAsync(phase));
    }

    [Theory]
    [InlineData(new[] { Prepare, Move }, Prepare)]
    [InlineData(new[] { Prepare, Move, Done }, Move)]
    [InlineData(new[] { Prepare, Move, Done, None }, Done)]
    public async Task A_rollout_can_be_taken_back_by_one_phase(MovePhase[] before, MovePhase phase)
    {
        var grain = await (await RollAsync(before))!.Storage.SetAsync(Storages.NewGrain(), "new");

        var back = await _cluster.StartAsync(phase);

        Assert.Equal("new", await back.Storage.TextAsync(grain));
    }

    [Fact]
    public async Task The_registers_do_not_take_over_while_an_old_silo_runs()
    {
        var prepared = await _cluster.StartAsync(Prepare);
        var old = _cluster.JoinAsOld();

        await AssertRefusedAsync($"{old} are not in phase Prepare", () => _cluster.StartAsync(Move));

        var grain = await prepared.Storage.SetAsync(Storages.NewGrain(), "in the source");
        Assert.Equal("in the source", await _cluster.Old.TextAsync(grain));
        await Assert.ThrowsAsync<InvalidOperationException>(() => prepared.CopyAsync(grain));
        _cluster.Leave(old);
        Assert.True((await _cluster.StartAsync(Move)).Parts.Gate.HasMoved);
    }

    [Fact]
    public async Task Silos_that_are_two_phases_apart_do_not_run_together()
    {
        var prepared = await _cluster.StartAsync(Prepare);
        var moving = await _cluster.StartAsync(Move);
        await moving.CopyNothingAsync();

        await AssertRefusedAsync($"{prepared.Address} are still in phase Prepare", () => _cluster.StartAsync(Done));
        _cluster.Leave(prepared.Address);
        await _cluster.StartAsync(Done);
        await AssertRefusedAsync($"{moving.Address} are still in phase Move", () => _cluster.StartAsync(None));
    }

    [Fact]
    public async Task Done_needs_a_copy_that_has_finished_without_failures()
    {
        var grain = await _cluster.Old.SetAsync(Storages.NewGrain(), "asleep");
        var moving = await _cluster.RollAsync(Prepare, Move);
        await AssertRefusedAsync("IGrainStateMover", () => _cluster.StartAsync(Done));
        _cluster.Old.Once("before read", static () => throw new IOException("down"));

        var failure = await Assert.ThrowsAsync<AggregateException>(() => moving.CopyAsync(grain));

        Assert.Contains($"{grain}", Assert.Single(failure.InnerExceptions).Message, StringComparison.Ordinal);
        await AssertRefusedAsync("job 'job'", () => _cluster.StartAsync(Done));
        await moving.CopyAsync(grain);
        Assert.Equal("asleep", await (await _cluster.StartAsync(Done)).Storage.TextAsync(grain));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public async Task Done_is_refused_after_a_copy_that_has_found_nothing_until_it_finds_a_state(int wrongIds)
    {
        var grain = await _cluster.Old.SetAsync(Storages.NewGrain(), "asleep");
        var moving = await _cluster.RollAsync(Prepare, Move);

        await moving.CopyAsync([.. Enumerable.Range(0, wrongIds).Select(_ => Storages.NewGrain())]);

        await AssertRefusedAsync("'job' has found no state", () => _cluster.StartAsync(Done));
        await moving.CopyAsync(grain);
        await moving.CopyAsync(grain); // It copies nothing, but finds the state in the source.
        Assert.Equal("asleep", await (await _cluster.StartAsync(Done)).Storage.TextAsync(grain));
    }

    [Fact]
    public async Task Active_grains_do_not_hide_an_empty_source_and_a_confirmation_outlasts_further_runs()
    {
        var moving = await _cluster.RollAsync(Prepare, Move);
        var (written, read) = (await moving.Storage.SetAsync(Storages.NewGrain(), "new"), Storages.NewGrain());
        await moving.Storage.TextAsync(read);

        await moving.CopyAsync(written, read);

        await AssertRefusedAsync("move-in confirm-empty", () => _cluster.StartAsync(Done));
        await moving.ConfirmEmptyAsync();
        await moving.CopyAsync(written, read);
        Assert.Equal("new", await (await _cluster.StartAsync(Done)).Storage.TextAsync(written));
    }

    [Fact]
    public async Task A_copy_gives_up_when_the_source_stays_down()
    {
        var moving = await _cluster.RollAsync(Prepare, Move);
        _cluster.Old.Always = static _ => throw new IOException("down");

        var failure = await Assert.ThrowsAsync<AggregateException>(
            () => moving.CopyAsync([.. Enumerable.Range(0, 5000).Select(_ => Storages.NewGrain())]));

        Assert.InRange(failure.InnerExceptions.Count, 100, 200);
        Assert.False((await moving.RecordAsync()).Copies["job"].Finished);
    }

    [Fact]
    public async Task Another_key_prefix_is_refused()
    {
        await _cluster.RollAsync(Prepare, Move);

        await AssertRefusedAsync("began with 'grains'", () => _cluster.StartAsync(Move, one => one.KeyPrefix = "new"));
    }

    [Fact]
    public async Task The_record_forgets_dead_silos_and_names_an_old_one_that_has_come_back()
    {
        var moving = await _cluster.RollAsync(Prepare, Move);
        var old = _cluster.JoinAsOld();

        for (var look = 0; look < MoveWatch.LooksToBeSure; look++)
        {
            Assert.Empty((await moving.RecordAsync()).Strangers); // It may be a new silo that is starting.
            await moving.Parts.Watch.LookAsync(default);
        }

        var record = await moving.RecordAsync();
        Assert.Equal([old], record.Strangers);
        Assert.Equal([moving.Address], record.Silos.Keys);
    }

    [Fact]
    public void The_stored_record_keeps_its_key_and_format()
    {
        var stored = File.ReadAllBytes(Checkout.PathOf(
            "tests", "integration", "CasPaxos.Migration.Tests", "Samples", "move-format-1", "record.json"));
        var key = new RegisterKey("grains/#move/shop/Default");

        var record = MoveRecord.Decode(key, stored);

        Assert.Equal((key, MoveStage.Moving, 1), (record.Subject.Key, record.Stage, record.Copies["Carts"].Failed));
        Assert.Equal(stored, record.Encode());
        Assert.Throws<InvalidDataException>(() => MoveRecord.Decode(key, "{\"format\":2}"u8.ToArray()));
        Assert.Throws<InvalidDataException>(() => MoveRecord.Decode(key, "{\"format\":1}"u8.ToArray()));
    }

    private static async Task AssertRefusedAsync(string reason, Func<Task> step) => Assert.Contains(
        reason, (await Assert.ThrowsAsync<OrleansConfigurationException>(step)).Message, StringComparison.Ordinal);

    private async Task<MoveSilo?> RollAsync(MovePhase[] phases)
    {
        MoveSilo? silo = null;
        foreach (var phase in phases)
        {
            silo = await _cluster.RollAsync(phase);
            await (phase == Move ? silo.CopyNothingAsync() : Task.CompletedTask);
        }

        return silo;
    }
}
