using CasPaxos.Changes;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Registers;
using CasPaxos.Roots;
using CasPaxos.Testing;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Expiry keeps the states that are in use or exempt, also through faults and wrong settings.</summary>
public sealed class ExpiryGuardTests
{
    private static readonly AgeRule All = new(null, null, ExpiringSilo.Age);
    private static readonly AgeRule Named = new("test", "state", ExpiringSilo.Age);

    private readonly GrainId _grain = Storages.NewGrain();
    private ExpiringSilo _silo = new([All]);

    private RegisterKey Key => ExpiringSilo.KeyOf(_grain);

    [Fact]
    public async Task The_clock_stands_while_a_team_has_no_quorum()
    {
        await _silo.StepAsync();
        var before = await _silo.StepAsync();

        _silo.HasSilentTeam = true;
        await _silo.StepAsync();
        var during = await _silo.StepAsync();
        _silo.HasSilentTeam = false;
        var after = await _silo.StepAsync();

        Assert.Equal((2001L, 2001L, 4001L), (before, during, after));
    }

    [Fact]
    public async Task The_clock_stands_while_a_class_is_away_but_not_forever()
    {
        await _silo.StepAsync();
        var before = await _silo.StepAsync();

        _silo.Types.Clear();
        var steps = 1;
        while (await _silo.StepAsync() == before && steps < 1000)
        {
            steps++;
        }

        Assert.Equal(TimeSpan.FromMinutes(15), steps * TimeSpan.FromMilliseconds(_silo.Expiry.Keeper.Settings.Step));
        _silo.Types.Add("test");
        var back = await _silo.StepAsync();
        _silo.Types.Clear();
        Assert.True(await _silo.StepAsync() > back, "The clock stands a second time within a day.");
    }

    [Fact]
    public async Task A_silent_team_delays_no_renewal_on_another_team()
    {
        var (far, silence) = (GrainId.Create("test", "far"), new TaskCompletionSource<Outcome>());
        _silo.Active.UnionWith([far, _grain]);
        await _silo.Storage.WriteAsync(far, Storages.NewState());
        await _silo.Storage.WriteAsync(_grain, Storages.NewState());
        _silo.Send = (key, _, send) => key == Key ? send() : silence.Task;

        await RenewAtAsync(20_000);
        await RenewAtAsync(40_000);

        Assert.Equal(1, (await _silo.FindAsync(ExpiringSilo.KeyOf(far))).Mark.Stamp);
    }

    [Fact]
    public async Task A_repeated_write_that_was_applied_has_no_conflict_with_a_later_writer()
    {
        var (state, stored) = await LoseAnswerAsync();
        await _silo.Storage.WriteAsync(_grain, await _silo.Storage.ActivateAsync(_grain), "later");

        await _silo.Storage.WriteAsync(_grain, state);

        Assert.Equal(stored, state.ETag);
        Assert.Equal("later", (await _silo.Storage.ActivateAsync(_grain)).State!.Text);
    }

    [Fact]
    public async Task A_repeated_write_stays_in_doubt_until_its_stamp_is_renewed()
    {
        var (state, stored) = await LoseAnswerAsync();
        await _silo.SetClockAsync(50_000);

        _silo.Send = static async (_, operation, send) =>
            operation.Change.IsRead ? new Outcome.Unavailable("No quorum.") : await send();
        await Assert.ThrowsAsync<GrainStateOutcomeUnknownException>(() => _silo.Storage.WriteAsync(_grain, state));
        _silo.Send = null;
        await _silo.Storage.WriteAsync(_grain, state);

        Assert.Equal((stored, 50_000L), (state.ETag!, (await _silo.FindAsync(Key)).Mark.Stamp));
    }

    [Fact]
    public async Task A_repeated_write_whose_state_has_expired_is_not_acknowledged()
    {
        var (state, _) = await LoseAnswerAsync();
        await _silo.StepAsync();
        await _silo.SetClockAsync(500_000);
        var counts = await _silo.Expiry.Sweep.RunAsync(default);

        await Assert.ThrowsAsync<InconsistentStateException>(() => _silo.Storage.WriteAsync(_grain, state));

        Assert.Equal(1, counts!.Deleted);
    }

    [Fact]
    public async Task A_write_in_doubt_that_was_not_applied_does_not_block_its_grain_after_many_renewals()
    {
        var (state, _) = await LoseAnswerAsync(isApplied: false);
        await RenewOftenAsync();

        await _silo.Storage.WriteAsync(_grain, state, "next");

        Assert.Equal("next", (await _silo.Storage.ActivateAsync(_grain)).State!.Text);
    }

    [Fact]
    public async Task An_applied_write_in_doubt_ends_in_a_conflict_when_renewals_have_hidden_it()
    {
        var (state, _) = await LoseAnswerAsync();
        await RenewOftenAsync();

        await Assert.ThrowsAsync<InconsistentStateException>(() => _silo.Storage.WriteAsync(_grain, state, "next"));

        Assert.Equal("lost", (await _silo.Storage.ActivateAsync(_grain)).State!.Text);
    }

    [Fact]
    public async Task A_write_that_can_still_arrive_stays_in_doubt_however_often_the_state_was_renewed_before()
    {
        var state = Storages.NewState();
        await _silo.Storage.WriteAsync(_grain, state);
        await RenewOftenAsync();
        var (own, delayed) = ((await _silo.GetAsync(Key) as Outcome.Applied)!.ETag, new HashSet<OperationId>());
        _silo.Send = async (_, operation, send) =>
        {
            if (operation.Change is not Change.CompareAndSwap swap || swap.Expected != own)
            {
                return await send();
            }

            delayed.Add(operation.Id);
            return new Outcome.Unknown(operation.Id, own, "It is on its way.");
        };

        await Assert.ThrowsAsync<GrainStateOutcomeUnknownException>(() => _silo.Storage.WriteAsync(_grain, state));
        await Assert.ThrowsAsync<GrainStateOutcomeUnknownException>(() => _silo.Storage.WriteAsync(_grain, state));

        Assert.Single(delayed);
    }

    [Fact]
    public async Task A_held_state_is_renewed_after_the_clock_has_begun_again()
    {
        await _silo.StepAsync();
        await _silo.SetClockAsync(1_000_000);
        _silo.Active.Add(_grain);
        await _silo.Storage.WriteAsync(_grain, Storages.NewState());

        // The first sweep removes the stamp, and the second sets a new one.
        for (var sweeps = 0; sweeps < 2; sweeps++)
        {
            await _silo.SetClockAsync(1);
            await _silo.Expiry.Sweep.RunAsync(default);
        }

        Assert.Equal(1, (await _silo.FindAsync(Key)).Mark.Stamp);
        await RenewAtAsync(20_000);
    }

    [Theory]
    [InlineData("tset", null, 0, true)]
    [InlineData("tset", null, 200, true)]
    [InlineData("tset", "state", 200, true)]
    [InlineData("tset", null, 100, false)] // It keeps nothing longer.
    [InlineData("test", null, 0, false)]
    public async Task Expiry_rests_while_a_protecting_rule_names_a_type_that_no_silo_has(
        string type, string? state, int seconds, bool rests)
    {
        var silo = new ExpiringSilo([All, new(type, state, TimeSpan.FromSeconds(seconds))]);

        await silo.StepAsync();
        var now = await silo.StepAsync();
        var counts = await silo.Expiry.Sweep.RunAsync(default);

        var reason = silo.Expiry.Keeper.Last!.FindRest(DateTimeOffset.UnixEpoch) ?? "";
        Assert.Equal((rests, rests), (now == 1, counts is null));
        Assert.Equal(rests, reason.Contains("'tset'", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_grain_from_a_silo_without_the_setting_holds_the_states_that_a_rule_names()
    {
        _silo = new([Named]);
        await Storages.Make(_silo).WriteAsync(_grain, Storages.NewState());
        _silo.Active.Add(_grain);

        _silo.Expiry.HoldMigrated(_grain, held: []);

        Assert.Equal("state", Assert.Single(_silo.Expiry.Held.NamesOf(_grain)));
        await RenewAtAsync(20_000);
    }

    [Theory]
    [InlineData("Default", "state")]
    [InlineData("another", "")]
    public void It_also_holds_the_states_that_its_class_keeps_in_this_storage(string storage, string held)
    {
        _silo = new([All], ExemptStates.Of([("test", typeof(InheritingGrain))]), storage);

        _silo.Expiry.HoldMigrated(_grain, held: []);

        Assert.Equal(held, string.Concat(_silo.Expiry.Held.NamesOf(_grain)));
    }

    [Fact]
    public async Task A_sweep_removes_the_mark_of_a_transactional_record_that_is_due()
    {
        _silo = new([All], ExemptStates.Of([("account", typeof(AccountGrain))]));
        var key = ExpiringSilo.KeyOf(GrainId.Create("account", "ada"), "balance");
        var record = new GrainStateRecord(Cleared: false, FullName: null, "{}"u8.ToArray()).Encode();
        var mark = ExpiryRules.MarkOf(_silo.Expiry.Keeper.Settings, All, now: 1);
        await _silo.ExecuteAsync(key, new Change.Put(mark.Attach(record.AsMemory())));
        var before = await _silo.FindAsync(key);
        await _silo.StepAsync();
        await _silo.SetClockAsync(500_000);

        var counts = await _silo.Expiry.Sweep.RunAsync(default);

        var after = await _silo.FindAsync(key);
        Assert.Equal((before.ETag, default(ExpiryMark)), (after.ETag, after.Mark));
        Assert.Equal((0L, 0L), (counts!.Deleted, counts.Expiring));
    }

    [Theory]
    [InlineData("test", true)]
    [InlineData("other", false)]
    public async Task Only_a_silo_with_the_class_marks_an_older_state_in_its_sweep(string known, bool isMarked)
    {
        _silo = new([Named], ExemptStates.Of([(known, typeof(InheritingGrain))]));
        await Storages.Make(_silo).WriteAsync(_grain, Storages.NewState());
        await _silo.StepAsync();

        await _silo.Expiry.Sweep.RunAsync(default);

        Assert.Equal(isMarked, (await _silo.FindAsync(Key)).Mark.IsSet);
    }

    [Fact]
    public async Task A_named_state_is_held_although_its_type_is_from_Orleans()
    {
        _silo = new([Named]);
        _silo.Active.Add(_grain);

        await _silo.Storage.WriteStateAsync("state", _grain, new GrainState<GrainId>(_grain));

        Assert.Equal("state", Assert.Single(_silo.Expiry.Held.NamesOf(_grain)));
        await RenewAtAsync(20_000);
    }

    [Fact]
    public async Task The_write_after_a_renewal_is_refused_only_once()
    {
        var (state, swaps) = (Storages.NewState(), 0);
        await _silo.Storage.WriteAsync(_grain, state);
        await _silo.SetClockAsync(20_000);
        await _silo.Storage.ActivateAsync(_grain);
        _silo.Send = (_, operation, send) =>
        {
            swaps += operation.Change is Change.CompareAndSwap ? 1 : 0;
            return send();
        };

        await _silo.Storage.WriteAsync(_grain, state, "next");

        Assert.Equal(2, swaps);
    }

    /// <summary>Sets the clock, and runs the renewals until the grain's state has that stamp.</summary>
    private async Task RenewAtAsync(long now)
    {
        await _silo.SetClockAsync(now);
        await Eventually.HoldsAsync(async () =>
        {
            await _silo.Expiry.RenewHeldAsync(default).WaitAsync(Storages.Ample);
            return (await _silo.FindAsync(Key)).Mark.Stamp == now;
        });
    }

    /// <summary>A register remembers fewer operations than these.</summary>
    private async Task RenewOftenAsync()
    {
        for (var renewals = 1; renewals <= 200; renewals++)
        {
            await _silo.SetClockAsync(renewals * 20_000);
            await _silo.Storage.ActivateAsync(_grain);
        }
    }

    /// <summary>Sends a write whose answer is lost. Returns its state object, and the ETag that it made.</summary>
    private async Task<(GrainState<TestState> State, string Stored)> LoseAnswerAsync(bool isApplied = true)
    {
        var state = Storages.NewState();
        await _silo.Storage.WriteAsync(_grain, state);
        var before = (await _silo.FindAsync(Key)).ETag;
        _silo.Send = async (_, operation, send) =>
        {
            await (isApplied ? send() : Task.CompletedTask);
            return new Outcome.Unknown(operation.Id, before, "The answer is lost.");
        };
        await Assert.ThrowsAsync<GrainStateOutcomeUnknownException>(
            () => _silo.Storage.WriteAsync(_grain, state, "lost"));
        _silo.Send = null;
        return (state, $"{(await _silo.FindAsync(Key)).ETag}");
    }
}
