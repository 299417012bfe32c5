using CasPaxos.Changes;
using CasPaxos.Orleans.Wire;
using CasPaxos.Testing;
using static CasPaxos.Orleans.Tests.ScriptedRoutes;

namespace CasPaxos.Orleans.Tests;

/// <summary>
/// If a silo does not answer, the operation is sent again. No answer claims more than is certain (rules 11 and 12).
/// </summary>
public sealed class OperationSenderTests
{
    private static readonly TimeSpan Brief = TimeSpan.FromSeconds(1.2); // For operations that stay undecided.
    private static readonly ETag Known = new(Guid.NewGuid(), 7);
    private static readonly Outcome.Applied Applied = new(Known with { Version = 8 }, Snapshot.Absent);
    private static readonly Outcome.Refused Exists = new(RefusalReason.Exists, Snapshot.Absent);

    [Fact]
    public async Task A_first_try_says_where_the_register_stood_and_is_no_retry()
    {
        var routes = new ScriptedRoutes(_ => Answer(Applied));

        var outcome = await routes.DeliverAsync(new Change.Increment(1), Known);

        Assert.Equal(Applied.ETag, Assert.IsType<Outcome.Applied>(outcome).ETag);
        var sent = Assert.Single(routes.Sent);
        Assert.Equal(Known, sent.FirstPosition!.Value.ToPosition());
        Assert.Null(sent.RetryPosition);
    }

    [Fact]
    public async Task A_caller_that_knows_no_position_asks_for_one_first()
    {
        var routes = new ScriptedRoutes(_ => Answer(Applied)) { Position = Known };

        await routes.DeliverAsync(new Change.Increment(1), position: null);

        Assert.Equal(1, routes.Located);
        Assert.Equal(Known, Assert.Single(routes.Sent).FirstPosition!.Value.ToPosition());
    }

    [Fact]
    public async Task A_way_that_was_silent_to_that_question_is_not_tried()
    {
        var routes = new ScriptedRoutes(_ => Answer(Applied)) { Position = Known, SilentLocates = 1 };

        var outcome = await routes.DeliverAsync(new Change.Increment(1), position: null);

        Assert.IsType<Outcome.Applied>(outcome);
        Assert.Null(Assert.Single(routes.Sent).RetryPosition);
        Assert.Equal((2, 1), (routes.Located, routes.Stays));
    }

    // Otherwise, if the service is slower than the timeout, the client would ask forever and ignore every answer.
    [Fact]
    [Trait("Category", "Timing")]
    public async Task A_late_answer_to_that_question_is_as_good_as_one_in_time()
    {
        var routes = new ScriptedRoutes(_ => Answer(Applied)) { Position = Known, LocateDelay = 3 * ResendAfter };

        Assert.IsType<Outcome.Applied>(await routes.DeliverAsync(new Change.Increment(1), position: null));

        Assert.True(routes.Located >= 2);
        Timing.Require(routes.Located <= 3, $"The client asked {routes.Located} times, but the limit is 3.");
    }

    // Orleans throws at once if a client is not connected.
    [Fact]
    public async Task A_client_that_cannot_even_ask_is_answered_unavailable()
    {
        var routes = new ScriptedRoutes(_ => Answer(Applied)) { Throws = true };

        var outcome = await routes.DeliverAsync(new Change.Increment(1), position: null, timeout: Brief);

        Assert.Contains("not connected", Assert.IsType<Outcome.Unavailable>(outcome).Reason, StringComparison.Ordinal);
        Assert.Empty(routes.Sent);
    }

    [Fact]
    public async Task Without_a_position_nothing_is_sent_and_the_answer_is_unavailable()
    {
        var routes = new ScriptedRoutes(_ => Answer(Applied)) { Position = null };

        var outcome = await routes.DeliverAsync(new Change.Increment(1), position: null, timeout: Brief);

        Assert.IsType<Outcome.Unavailable>(outcome);
        Assert.Empty(routes.Sent);
    }

    [Fact]
    public async Task A_silent_silo_is_passed_by_and_the_second_try_looks_for_the_first()
    {
        var routes = new ScriptedRoutes(attempt => attempt == 0 ? Silence() : Answer(Applied));

        var outcome = await routes.DeliverAsync(new Change.Increment(1), Known);

        Assert.Equal(Applied.ETag, Assert.IsType<Outcome.Applied>(outcome).ETag);
        Assert.InRange(Assert.Single(routes.Waits), TimeSpan.Zero, ResendAfter);
        Assert.Equal(2, routes.Sent.Count);
        Assert.Equal(routes.Sent[0].Id, routes.Sent[1].Id);
        Assert.Equal(Known, routes.Sent[1].RetryPosition!.Value.ToPosition());
    }

    [Fact]
    public async Task A_call_that_fails_is_a_lost_try()
    {
        var routes = new ScriptedRoutes(attempt => attempt == 0
            ? Task.FromException<OutcomeMessage>(new SiloUnavailableException("gone"))
            : Answer(Applied));

        Assert.IsType<Outcome.Applied>(await routes.DeliverAsync(new Change.Increment(1), Known));
        Assert.NotNull(routes.Sent[1].RetryPosition);
    }

    [Theory]
    [InlineData("refused")]
    [InlineData("kept")]
    public async Task What_is_not_final_is_not_believed_while_a_lost_try_may_still_be_applied(string how)
    {
        Outcome open = how == "kept"
            ? new Outcome.Applied(Known, new Snapshot(Known, new byte[1]), Final: false)
            : Exists with { Final = false };
        var routes = new ScriptedRoutes(attempt => attempt == 0 ? Silence() : Answer(open));

        var outcome = await routes.DeliverAsync(new Change.Custom("claim", new byte[1]), Known, timeout: Brief);

        var unknown = Assert.IsType<Outcome.Unknown>(outcome);
        Assert.Equal(Known, unknown.RetryPosition);
    }

    // After the death of a silo, the caller must wait no longer than the time after which the client asks another silo.
    [Fact]
    public async Task A_refusal_for_good_ends_the_wait_for_a_lost_try()
    {
        var routes = new ScriptedRoutes(attempt => attempt == 0 ? Silence() : Answer(Exists with { Recovered = true }));

        var outcome = await routes.DeliverAsync(new Change.Create(new byte[1]), Known);

        Assert.True(outcome is Outcome.Refused { Reason: RefusalReason.Exists, Recovered: true, Final: true });
        Assert.Equal(2, routes.Sent.Count);
    }

    [Fact]
    public async Task A_retry_of_the_caller_that_cannot_be_settled_says_nothing_of_what_it_retries()
    {
        var routes = new ScriptedRoutes(_ => Answer(Exists with { Final = false }));

        var outcome = await routes.DeliverAsync(new Change.Create(new byte[1]), Known, retrySince: Known);

        Assert.Equal(Known, Assert.IsType<Outcome.Unknown>(outcome).RetryPosition);
    }

    [Fact]
    public async Task One_that_is_alone_needs_nothing_for_good()
    {
        var routes = new ScriptedRoutes(_ => Answer(Exists with { Final = false }));

        Assert.IsType<Outcome.Refused>(await routes.DeliverAsync(new Change.Create(new byte[1]), Known));
        Assert.Single(routes.Sent);
    }

    [Fact]
    public async Task A_try_that_fails_at_once_is_not_waited_for()
    {
        var routes = new ScriptedRoutes(attempt => attempt switch
        {
            0 => Silence(),
            1 => Task.FromException<OutcomeMessage>(new SiloUnavailableException("gone")),
            _ => Answer(Applied),
        });

        Assert.IsType<Outcome.Applied>(await routes.DeliverAsync(new Change.Increment(1), Known));

        // The client waits 200 ms for the first silo, and only a moment for the second one.
        Assert.Equal(2, routes.Waits.Count);
        Assert.InRange(routes.Waits[0], TimeSpan.Zero, ResendAfter);
        Assert.InRange(routes.Waits[1], TimeSpan.Zero, OperationSender.Moment);
    }

    [Fact]
    public async Task That_a_retry_was_not_carried_out_says_nothing_of_what_it_retries()
    {
        var routes = new ScriptedRoutes(_ => Answer(new Outcome.Unavailable("its clock is wrong")));

        var outcome = await routes.DeliverAsync(new Change.Increment(1), Known, retrySince: Known, timeout: Brief);

        Assert.IsType<Outcome.Unknown>(outcome);
    }

    [Fact]
    public async Task A_cluster_that_fails_at_once_is_asked_less_and_less_often()
    {
        var routes = new ScriptedRoutes(
            _ => Task.FromException<OutcomeMessage>(new SiloUnavailableException("gone")));

        Assert.IsType<Outcome.Unknown>(await routes.DeliverAsync(new Change.Increment(1), Known, timeout: Brief));

        Assert.InRange(routes.Sent.Count, 3, 12); // After 25, 50, 100 ms, then every 200 ms.
    }

    [Fact]
    public async Task An_unavailable_silo_proves_nothing_about_a_lost_try()
    {
        var routes = new ScriptedRoutes(attempt => attempt == 0 ? Silence() : Answer(new Outcome.Unavailable("down")));

        Assert.IsType<Outcome.Unknown>(await routes.DeliverAsync(new Change.Increment(1), Known, timeout: Brief));
    }

    [Fact]
    public async Task A_silo_that_cannot_is_followed_by_another_while_there_is_time()
    {
        var routes = new ScriptedRoutes(attempt => attempt == 0
            ? Answer(new Outcome.Unavailable("this silo is starting"))
            : Answer(Applied));

        Assert.IsType<Outcome.Applied>(await routes.DeliverAsync(new Change.Increment(1), Known));

        Assert.Equal(2, routes.Sent.Count);
        Assert.Null(routes.Sent[1].RetryPosition); // No try is in doubt.
    }

    [Fact]
    public async Task Where_no_silo_can_the_answer_is_what_the_last_one_said_and_nothing_is_in_doubt()
    {
        var routes = new ScriptedRoutes(_ => Answer(new Outcome.Unavailable("down")));

        var outcome = await routes.DeliverAsync(new Change.Increment(1), Known, timeout: Brief);

        Assert.Equal("down", Assert.IsType<Outcome.Unavailable>(outcome).Reason);
        Assert.InRange(routes.Sent.Count, 2, 12); // After 25, 50, 100 ms, then every 200 ms.
    }

    [Fact]
    public async Task A_cluster_that_keeps_silent_is_asked_less_and_less_often()
    {
        var routes = new ScriptedRoutes(_ => Silence());

        await routes.DeliverAsync(new Change.Increment(1), Known, timeout: 20 * ResendAfter);

        // At 0, 1, 2, 4, 8 and 16 times the first wait.
        Assert.InRange(routes.Sent.Count, 2, 6);
    }

    [Fact]
    public void Answers_that_take_long_are_waited_for_as_long()
    {
        var times = new ResponseTimes(ResendAfter, TimeProvider.System);
        Assert.Equal(ResendAfter, times.ResendAfter(silent: 0));

        for (var i = 0; i < 100; i++)
        {
            times.Took(4 * ResendAfter);
        }

        Assert.InRange(times.ResendAfter(silent: 0), 4 * ResendAfter, 5 * ResendAfter);
        times.Took(100 * ResendAfter);
        Assert.Equal(8 * ResendAfter, times.ResendAfter(silent: 1));
        Assert.Equal(32 * ResendAfter, times.ResendAfter(silent: 3));
    }

    [Fact]
    public async Task An_overtaken_try_begins_again_from_where_the_register_stands()
    {
        var newer = Known with { Version = 900 };
        var routes = new ScriptedRoutes(attempt => attempt == 0
            ? Task.FromResult(OutcomeMessage.From(new Outcome.Unavailable("overtaken", Overtaken: true), newer))
            : Answer(Applied));

        Assert.IsType<Outcome.Applied>(await routes.DeliverAsync(new Change.Increment(1), Known));
        Assert.Null(routes.Sent[1].RetryPosition);
        Assert.Equal(newer, routes.Sent[1].FirstPosition!.Value.ToPosition());
        Assert.Equal([false, true], routes.Sent.Select(sent => sent.Overtaken));
    }

    [Fact]
    public async Task A_retry_of_the_caller_that_could_not_be_sent_stays_unknown()
    {
        var routes = new ScriptedRoutes(_ => Silence());
        using var cancelled = new CancellationTokenSource();
        await cancelled.CancelAsync();

        var outcome = await routes.DeliverAsync(
            new Change.Increment(1), Known, retrySince: Known, cancellationToken: cancelled.Token);

        Assert.IsType<Outcome.Unknown>(outcome);
    }

    [Fact]
    public async Task The_unknown_of_one_try_is_kept_when_another_is_unavailable()
    {
        var unknown = new Outcome.Unknown(new OperationId(Guid.NewGuid()), Known, "in doubt");
        var routes = new ScriptedRoutes(attempt => attempt == 0
            ? LateAsync(new Outcome.Unavailable("late"), TimeSpan.FromMilliseconds(500))
            : Answer(unknown));

        Assert.IsType<Outcome.Unknown>(await routes.DeliverAsync(new Change.Increment(1), Known, timeout: Brief));
    }

    [Fact]
    public async Task What_no_register_can_be_asked_for_reaches_the_caller()
    {
        var routes = new ScriptedRoutes(_ => Task.FromException<OutcomeMessage>(new ArgumentException("too large")));

        var thrown = await Assert.ThrowsAsync<ArgumentException>(
            () => routes.DeliverAsync(new Change.Put(new byte[1]), Known));
        Assert.Contains("too large", thrown.Message, StringComparison.Ordinal);
    }

    // A slow silo is asked again, and refuses again. No request is in doubt then.
    [Fact]
    public async Task A_slow_refusal_reaches_the_caller_though_the_operation_was_sent_again()
    {
        var resent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var routes = new ScriptedRoutes(async attempt =>
        {
            if (attempt == 0)
            {
                await resent.Task;
                await Task.Delay(2 * ResendAfter);
            }

            resent.TrySetResult();
            throw new ArgumentException("too large");
        });

        var thrown = await Assert.ThrowsAsync<ArgumentException>(
            () => routes.DeliverAsync(new Change.Put(new byte[1]), Known));

        Assert.Contains("too large", thrown.Message, StringComparison.Ordinal);
        Assert.True(routes.Sent.Count > 1);
    }

    [Fact]
    public async Task A_refusal_says_nothing_of_a_request_that_another_silo_may_apply()
    {
        var routes = new ScriptedRoutes(attempt => attempt == 0
            ? Silence()
            : Task.FromException<OutcomeMessage>(new ArgumentException("unknown here")));

        Assert.IsType<Outcome.Unknown>(await routes.DeliverAsync(new Change.Put(new byte[1]), Known, timeout: Brief));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_read_is_sent_again_without_more_ado_and_is_never_unknown(bool isSealed)
    {
        Change read = isSealed ? new Change.SealedRead() : new Change.Read();
        var routes = new ScriptedRoutes(attempt => attempt == 0 ? Silence() : Answer(Applied));

        var unanswered = await new ScriptedRoutes(_ => Silence()).DeliverAsync(read, position: null, timeout: Brief);
        var repeated = await routes.DeliverAsync(read, position: null);

        Assert.IsType<Outcome.Unavailable>(unanswered);
        Assert.IsType<Outcome.Applied>(repeated);
        Assert.True(routes.Sent.Count > 1);
        Assert.All(routes.Sent, sent => Assert.Null(sent.RetryPosition));
        Assert.Equal(0, routes.Located);
    }

    private static Task<OutcomeMessage> Answer(Outcome outcome) => Task.FromResult(OutcomeMessage.From(outcome, Known));
}
