using CasPaxos.Acceptors;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Slots;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using Orleans.Storage;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Orleans.Tests;

/// <summary>The replies of an acceptor whose storage fails or breaks its contract (rules 2, 3 and 11).</summary>
public sealed class StorageSlotFailureTests
{
    private const string Register = "caspaxos.register";
    private const string Slot = "caspaxos.slot";

    private readonly StorageSlotDouble _storage = new();
    private readonly CasPaxosOptions _options = StorageSlotHost.Options(StorageSlotHost.Name);

    [Fact]
    public async Task A_write_that_fails_gives_no_positive_answer_and_leaves_what_was() // T-A2, T-A3
    {
        var acceptor = await OpenAsync();
        await acceptor.AcceptAsync("a", B(1), "v");
        _storage.BeforeWrite = FailAt(Register);

        var promise = await FailAsync(acceptor, PrepareCall("a", B(5)));
        var accept = await FailAsync(acceptor, AcceptCall("a", B(5), "w"));
        _storage.BeforeWrite = static _ => Task.CompletedTask;

        Assert.True(promise.MayHaveTakenEffect);
        Assert.True(accept.MayHaveTakenEffect);
        AssertEqual(new AcceptorReply.Report(B(1), Bytes("v")), await acceptor.ReadAsync("a"));
        AssertEqual(new AcceptorReply.Promised(B(1), Bytes("v")), await acceptor.PrepareAsync("a", B(2)));
    }

    [Fact]
    public async Task A_write_whose_confirmation_is_lost_may_have_taken_effect_and_its_repetition_finds_out()
    {
        var acceptor = await OpenAsync();
        _storage.AfterWrite = FailAt(Register);

        var lost = await FailAsync(acceptor, AcceptCall("a", B(5), "v", next: B(6)));
        _storage.AfterWrite = static _ => Task.CompletedTask;

        Assert.True(lost.MayHaveTakenEffect);
        AssertEqual(new AcceptorReply.Accepted(B(6)), await acceptor.AcceptAsync("a", B(5), "v", next: B(6)));
        AssertRefused(B(6), await acceptor.AcceptAsync("a", B(5), "other", next: B(6)));
    }

    [Fact]
    public async Task A_read_that_fails_had_no_effect()
    {
        var acceptor = await OpenAsync();
        _storage.BeforeRead = FailAt(Register);

        var failure = await FailAsync(acceptor, AcceptCall("a", B(5), "v"));

        Assert.False(failure.MayHaveTakenEffect);
    }

    [Fact]
    public async Task A_writer_that_was_slower_reads_again_and_decides_anew() // T-O3
    {
        var (slow, fast) = (await OpenAsync(), await OpenTwinAsync());
        var overtaken = 0;
        _storage.BeforeWrite = async _ =>
        {
            if (Interlocked.Increment(ref overtaken) == 1)
            {
                await fast.PrepareAsync("a", B(9, P2));
            }
        };

        var reply = await slow.PrepareAsync("a", B(5));

        AssertRefused(B(9, P2), reply);
    }

    [Fact]
    public async Task An_accept_whose_first_copy_was_outbid_is_refused_with_what_has_been_accepted_since()
    {
        var (slow, fast) = (await OpenAsync(), await OpenTwinAsync());
        var written = 0;

        // The confirmation of a write was lost. The provider repeats the write, and finds its own first copy, which a
        // higher ballot has replaced.
        _storage.AfterWrite = async _ =>
        {
            if (Interlocked.Increment(ref written) == 1)
            {
                await fast.PrepareAsync("a", B(9, P2));
                await fast.AcceptAsync("a", B(9, P2), "w");
                throw new InconsistentStateException("Another version is stored.");
            }
        };

        var reply = await slow.AcceptAsync("a", B(5), "v");

        AssertEqual(new AcceptorReply.Refused(B(9, P2), B(9, P2)), reply); // It proves nothing about the first copy.
        AssertEqual(new AcceptorReply.Report(B(9, P2), Bytes("w")), await fast.ReadAsync("a"));
    }

    [Fact]
    public async Task A_writer_that_is_always_slower_gives_up_and_says_nothing_positive()
    {
        var acceptor = await OpenAsync();
        var writes = _storage.Writes;
        _storage.BeforeWrite = static state => state == Register
            ? throw new InconsistentStateException("always")
            : Task.CompletedTask;

        var reply = await acceptor.PrepareAsync("a", B(1));

        Assert.True(Assert.IsType<AcceptorReply.Failed>(reply).MayHaveTakenEffect);
        Assert.Equal(StorageBackedAcceptor.TriesMax, _storage.Writes - writes);
    }

    [Fact]
    public async Task A_storage_that_hangs_is_given_up_in_time_and_holds_no_more_than_the_bound()
    {
        _options.AcceptorTimeout = TimeSpan.FromSeconds(1);
        var acceptor = await OpenAsync();
        await Eventually.HoldsAsync(() => IsBackAsync(acceptor)); // The store is verified now.
        var never = new TaskCompletionSource();
        _storage.BeforeRead = state => state == Register ? never.Task : Task.CompletedTask;

        var failures = new List<AcceptorUnavailableException>();
        for (var i = 0; i < 3; i++)
        {
            AcceptorCall[] batch = [.. Enumerable.Range(0, 100).Select(key => AcceptCall($"{key}", B(1), "v"))];
            failures.Add(await Assert.ThrowsAsync<AcceptorUnavailableException>(
                () => acceptor.AskAsync(batch, default)));
        }

        Assert.Equal(GrainStorageSlotRecords.CallsUnderWayMax, _storage.UnderWayMax);
        Assert.All(failures, failure => Assert.False(failure.MayHaveTakenEffect));

        never.SetResult();
        await Eventually.HoldsAsync(() => IsBackAsync(acceptor));
    }

    [Fact]
    public async Task A_write_that_hangs_may_have_taken_effect()
    {
        _options.AcceptorTimeout = TimeSpan.FromSeconds(2);
        var acceptor = await OpenAsync();
        await Eventually.HoldsAsync(() => IsBackAsync(acceptor));
        _storage.BeforeWrite = static state =>
            state == Register ? new TaskCompletionSource().Task : Task.CompletedTask;

        var failure = await FailAsync(acceptor, AcceptCall("a", B(1), "v"));

        Assert.True(failure.MayHaveTakenEffect);
    }

    [Fact]
    public async Task One_register_that_fails_does_not_fail_the_others_of_its_batch()
    {
        var acceptor = await OpenAsync();
        await acceptor.AcceptAsync("bad", B(1), "v");
        _storage.Edit(Register, json => json.Replace("\"bad\"", "\"other\"", StringComparison.Ordinal));

        var replies = await acceptor.AskAsync([PrepareCall("bad", B(9)), AcceptCall("good", B(1), "v")], default);

        var refusal = Assert.IsType<AcceptorReply.Failed>(replies[0]);
        Assert.Contains("another register", refusal.Reason, StringComparison.Ordinal);
        Assert.False(refusal.MayHaveTakenEffect);
        AssertEqual(new AcceptorReply.Accepted(B(1)), replies[1]);
    }

    [Fact]
    public async Task A_record_that_was_cleared_is_not_taken_for_one_that_was_never_written() // T-A12
    {
        var acceptor = await OpenAsync();
        await acceptor.AcceptAsync("a", B(5), "v");
        _storage.Edit(Register, static _ => "{}");

        var reply = await acceptor.AcceptAsync("a", B(1), "older");

        Assert.Contains(
            "promises may be forgotten", Assert.IsType<AcceptorReply.Failed>(reply).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Calls_of_one_register_take_effect_in_their_order_and_of_many_at_once()
    {
        var acceptor = await OpenAsync();
        await acceptor.ReadAsync("admitted"); // The store is verified now.
        _storage.BeforeRead = async state =>
        {
            // Otherwise the first reads could end while the thread that starts the others is delayed.
            await Eventually.HoldsAsync(() => Task.FromResult(
                state != Register || _storage.UnderWayMax >= GrainStorageSlotRecords.CallsUnderWayMax));
            await Task.Delay(5);
        };

        AcceptorCall[] batch =
        [
            PrepareCall("a", B(1)),
            .. Enumerable.Range(0, 40).Select(i => AcceptCall($"other/{i}", B(1), "v")),
            AcceptCall("a", B(2), "v"),
            PrepareCall("a", B(1)),
            ReadCall("a"),
        ];
        var replies = await acceptor.AskAsync(batch, default);

        AssertEqual(new AcceptorReply.Promised(Ballot.Zero, default), replies[0]);
        Assert.All(replies.Skip(1).Take(41), reply => Assert.IsType<AcceptorReply.Accepted>(reply));
        AssertRefused(B(2), replies[^2]);
        AssertEqual(new AcceptorReply.Report(B(2), Bytes("v")), replies[^1]);
        Assert.Equal(GrainStorageSlotRecords.CallsUnderWayMax, _storage.UnderWayMax);
    }

    [Fact]
    public async Task All_calls_of_one_register_in_a_batch_cost_one_read_and_one_write()
    {
        var acceptor = await OpenAsync();
        await acceptor.ReadAsync("a");
        var (reads, writes) = (_storage.Reads, _storage.Writes);

        var replies = await acceptor.AskAsync(
            [PrepareCall("a", B(1)), AcceptCall("a", B(1), "v"), PrepareCall("a", B(1)), ReadCall("a")], default);

        AssertEqual(new AcceptorReply.Report(B(1), Bytes("v")), replies[^1]);
        Assert.Equal(2, _storage.Reads - reads); // The record of the register, and then that of the slot.
        Assert.Equal(1, _storage.Writes - writes);
        AssertEqual(new AcceptorReply.Report(B(1), Bytes("v")), await acceptor.ReadAsync("a"));
    }

    [Fact] // Rule 13: reads, refusals and repeated accepts must describe the current state.
    public async Task What_a_replica_that_lags_behind_says_is_no_answer()
    {
        var (acceptor, other) = (await OpenAsync(), await OpenTwinAsync());
        await acceptor.AcceptAsync("a", B(5), "v");
        _storage.StopReplica();
        await other.AcceptAsync("a", B(6), "w"); // Based on the record that the replica still shows.
        await other.PrepareAsync("b", B(7));

        AcceptorCall[] calls =
        [
            ReadCall("a"), ReadCall("b"),
            PrepareCall("a", B(5)), AcceptCall("a", B(5), "v"), AcceptCall("a", B(4), "u"),
        ];
        var replies = await acceptor.AskAsync([.. calls, PrepareCall("c", B(1))], default);

        Assert.All(replies.SkipLast(1), reply =>
            Assert.False(Assert.IsType<AcceptorReply.Failed>(reply).MayHaveTakenEffect));
        Assert.IsType<AcceptorReply.Promised>(replies[^1]);
    }

    [Fact]
    public async Task Reads_that_are_not_promised_to_be_current_cost_a_write_each()
    {
        var acceptor = await OpenAsync();
        await acceptor.AcceptAsync("a", B(5), "v");
        var writes = _storage.Writes;

        AssertEqual(new AcceptorReply.Report(B(5), Bytes("v")), await acceptor.ReadAsync("a"));
        AssertEqual(new AcceptorReply.Refused(B(5), B(5)), await acceptor.PrepareAsync("a", B(1)));
        AssertEqual(new AcceptorReply.Accepted(B(5)), await acceptor.AcceptAsync("a", B(5), "v"));
        AssertEqual(new AcceptorReply.Report(Ballot.Zero, default), await acceptor.ReadAsync("never written"));

        Assert.Equal(4, _storage.Writes - writes);
    }

    [Fact]
    public async Task Every_answer_rests_on_a_read_of_its_own_and_a_change_costs_one_write() // T-O4
    {
        _options.Slots[0].LinearizableReads = true;
        var acceptor = await OpenAsync();
        await acceptor.AcceptAsync("a", B(5), "v");
        var (reads, writes) = (_storage.Reads, _storage.Writes);

        await acceptor.AcceptAsync("a", B(5), "v");
        await acceptor.PrepareAsync("a", B(1));
        await acceptor.ReadAsync("a");
        var unchanged = _storage.Writes - writes;
        await acceptor.PrepareAsync("a", B(6));

        // The record of the register, and then that of the slot.
        Assert.Equal(2 * 4, _storage.Reads - reads);
        Assert.Equal(0, unchanged);
        Assert.Equal(1, _storage.Writes - writes);
    }

    [Fact]
    public async Task A_slot_that_does_not_say_who_it_is_lets_no_answer_out()
    {
        var acceptor = await OpenAsync();
        await acceptor.ReadAsync("a");
        _storage.BeforeRead = FailAt(Slot);

        var failure = await FailAsync(acceptor, AcceptCall("a", B(1), "v"));

        Assert.True(failure.MayHaveTakenEffect);
    }

    [Fact]
    public async Task A_scan_says_that_a_grain_storage_cannot_list()
    {
        var acceptor = await OpenAsync();

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => acceptor.ScanAsync(new ScanRequest(1, "", null, 10), default));

        Assert.False(failure.MayHaveTakenEffect);
        Assert.Contains("cannot list", failure.Message, StringComparison.Ordinal);
    }

    private static Func<string, Task> FailAt(string wanted) => state =>
        state == wanted ? throw new IOException("The wire is cut.") : Task.CompletedTask;

    private static async Task<bool> IsBackAsync(IAcceptor acceptor)
    {
        try
        {
            return await acceptor.AskAsync([ReadCall("a")], default) is [AcceptorReply.Report];
        }
        catch (AcceptorUnavailableException)
        {
            return false;
        }
    }

    private static async Task<AcceptorUnavailableException> FailAsync(IAcceptor acceptor, AcceptorCall call) =>
        await Assert.ThrowsAsync<AcceptorUnavailableException>(() => acceptor.AskAsync([call], default));

    private async Task<IAcceptor> OpenAsync()
    {
        await StorageSlotHost.InitializeAsync(StorageSlotHost.Services((StorageSlotHost.Name, _storage)), _options);
        return await OpenTwinAsync();
    }

    private Task<IAcceptor> OpenTwinAsync() =>
        StorageSlotHost.OpenAcceptorAsync(StorageSlotHost.Services((StorageSlotHost.Name, _storage)), _options);
}
