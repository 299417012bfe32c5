using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Service;
using CasPaxos.Orleans.Wire;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Orleans.Tests;

/// <summary>The requests of a batch share their messages, but not their fate.</summary>
public sealed class RunningBatchTests : IDisposable
{
    private readonly ManualClock _time = new();
    private readonly List<(TaskCompletionSource<OutcomeMessage> Outcome, CancellationToken Token)> _running = [];
    private readonly StrongBox<long> _held = new();
    private readonly RunningBatch _batch;
    private readonly Task<AnswerMessage[]> _first;
    private bool _hasEnded;

    public RunningBatchTests()
    {
        _batch = new RunningBatch(new RequestMessage[3], _held, () => _hasEnded = true, _time);
        _first = _batch.CollectAsync();
        _batch.Start((_, token) =>
        {
            _running.Add((new(), token));
            return _running[^1].Outcome.Task;
        });
    }

    [Fact]
    public async Task Answers_and_failures_share_one_message()
    {
        await Task.Run(() => _running[1].Outcome.SetException(new ArgumentException("too long")));
        await EndAsync(bytes: 0, 2, 0);

        AssertAnswered(_first, 1, 2, 0);
        Assert.Equal(["too long", null, null], (await _first).Select(answer => answer.Failure?.Message));
        Assert.True(_hasEnded);
    }

    [Fact]
    public async Task A_slow_request_delays_the_others_only_briefly_and_is_answered_later()
    {
        await EndAsync(bytes: 0, 0, 2);
        _time.Advance(RunningBatch.Linger);
        AssertAnswered(_first, 0, 2);

        var rest = _batch.CollectAsync();
        _time.Advance(2 * RunningBatch.Retention);
        Assert.False(_hasEnded);
        await EndAsync(bytes: 0, 1);

        AssertAnswered(rest, 1);
        Assert.True(_hasEnded);
    }

    [Fact]
    public async Task Large_answers_take_several_messages_and_are_dropped_if_nobody_collects_them()
    {
        await EndAsync(AnswersMessage.Bytes, 0, 1, 2);

        AssertAnswered(_first, 0);
        AssertAnswered(_batch.CollectAsync(), 1);
        Assert.False(_hasEnded);
        _time.Advance(RunningBatch.Retention);
        Assert.True(_hasEnded);
        Assert.Equal(0, _held.Value);
    }

    [Fact]
    public async Task A_silo_that_holds_too_many_answers_keeps_only_one_message_for_each_batch()
    {
        _held.Value = RunningBatch.HeldBytesMax;

        await EndAsync(AnswersMessage.Bytes, 0, 1, 2);

        Assert.NotNull(Assert.Single(await _first).Outcome);
        Assert.Equal([true, true], (await _batch.CollectAsync()).Select(answer => answer.Failure is OrleansException));
        Assert.Equal(RunningBatch.HeldBytesMax, _held.Value);
    }

    [Fact]
    public void Cancelling_affects_only_the_named_request()
    {
        Array.ForEach([-1, 1, 3], _batch.Cancel);

        Assert.Equal([false, true, false], _running.Select(request => request.Token.IsCancellationRequested));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void An_answer_omits_only_the_payload_that_the_request_has_sent(byte stored, bool isOmitted)
    {
        var request = new RequestMessage(RequestVerb.Execute, "a", new OperationMessage { Bytes = [1] });

        var answer = AnswerMessage.From(0, request, new OutcomeMessage { CurrentPayload = new[] { stored } });

        Assert.Equal(isOmitted, answer.Outcome!.CurrentPayload.IsEmpty);
        Assert.Equal([stored], answer.ToOutcome(request).CurrentPayload.ToArray());
    }

    public void Dispose() => _batch.Dispose();

    private static void AssertAnswered(Task<AnswerMessage[]> collected, params int[] indexes)
    {
        Assert.True(collected.IsCompletedSuccessfully);
        Assert.Equal(indexes, collected.Result.Select(answer => answer.Index));
    }

    /// <summary>Ends requests on the thread pool, where the batch sees it before this method returns.</summary>
    private Task EndAsync(int bytes, params int[] indexes) => Task.Run(() => Array.ForEach(
        indexes, index => _running[index].Outcome.SetResult(new OutcomeMessage { CurrentPayload = new byte[bytes] })));
}
