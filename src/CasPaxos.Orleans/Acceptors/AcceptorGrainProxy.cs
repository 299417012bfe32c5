using CasPaxos.Acceptors;
using CasPaxos.Coordination.Watches;
using CasPaxos.Orleans.Wire;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Orleans.Acceptors;

/// <summary>
/// Reaches a slot through one of its acceptor grains. If the silo of the grain crashes, calls to this slot fail after
/// the timeout. Operations do not wait for them, since the other slots are a quorum.
/// </summary>
/// <param name="slot">The slot.</param>
/// <param name="incarnation">The incarnation of its store.</param>
/// <param name="grain">The acceptor grain.</param>
/// <param name="timeout">The longest wait for an answer.</param>
/// <param name="findLocal">Returns the store if the grain is on this silo. A batch then needs no message.</param>
internal sealed class AcceptorGrainProxy(
    int slot, Guid incarnation, IAcceptorGrain grain, TimeSpan timeout, Func<ServedStore?>? findLocal = null)
    : IAcceptor
{
    /// <summary>On a healthy network, answers arrive much sooner. The limit grows if all answers are slower.</summary>
    private readonly ResponseTimes _times = new(TimeSpan.FromMilliseconds(250), TimeProvider.System);

    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        if (findLocal?.Invoke() is { } local)
        {
            RequestContext.Clear(); // A slot in grain storage may call grains; see AnswerAsync.
            return await CallAsync(local.AskAsync(batch), timeout, cancellationToken);
        }

        var message = AcceptorBatch.From(incarnation, batch);
        var replies = await CallAsync(AskTwiceAsync(grain, message), timeout, cancellationToken);
        return replies.Length == batch.Count
            ? Array.ConvertAll(replies, reply => reply.ToReply())
            : throw new AcceptorUnavailableException(
                $"Slot {slot} answered {batch.Count} calls with {replies.Length} replies.", mayHaveTakenEffect: true);
    }

    public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        // No timeout of its own: a page may be long, and other listings may run first. The caller decides when to give
        // up.
        var message = ScanRequestMessage.From(incarnation, request);
        var asked = AnswerAsync(nonce => grain.ScanAsync(nonce, message));
        var page = await CallAsync(asked, Timeout.InfiniteTimeSpan, cancellationToken);
        return page.Problem is { } problem
            ? throw new AcceptorUnavailableException(problem, mayHaveTakenEffect: false)
            : page.ToPage();
    }

    public async Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken)
    {
        var json = ConfiguredMessage.Encode(configuration)!;
        var asked = AnswerAsync(nonce => grain.ConfigureAsync(nonce, incarnation, json));
        return (await CallAsync(asked, timeout, cancellationToken)).ToConfiguration();
    }

    /// <inheritdoc cref="NoticePoll"/>
    public async Task<ItemPage<Notice>?> PollAsync(
        Cursor cursor, NoticeFilter filter, bool waits, CancellationToken cancellationToken)
    {
        var poll = SendAsync();
        await ((Task)poll).WaitAsync(NoticeBoard.Heartbeat + timeout, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        OperationSender.Forget(poll);
        return poll.IsCompletedSuccessfully ? await poll : null;

        async Task<ItemPage<Notice>?> SendAsync() => findLocal?.Invoke() is { } local
            ? await local.Notices.PollAsync(cursor, filter, waits)
            : (await AnswerAsync(nonce => grain.PollAsync(
                nonce,
                new(incarnation, cursor.Series, cursor.Number, filter.Buckets, filter.Prefixes, waits))))?.ToPage();
    }

    public Task<AcceptorDescription> DescribeAsync(CancellationToken cancellationToken) =>
        CallAsync(AnswerAsync(nonce => grain.DescribeAsync(nonce, incarnation)), timeout, cancellationToken);

    /// <summary>
    /// Sends a batch, and sends it once more if no answer arrives in time. When a connection between silos is closed,
    /// the messages on it are lost without an error. Orleans closes even a connection between healthy silos, ten
    /// seconds after it has declared an earlier process of one of them dead. The first answer counts. If the second
    /// request fails at once, the silo is gone.
    /// </summary>
    private async Task<AcceptorReplyMessage[]> AskTwiceAsync(IAcceptorGrain acceptor, AcceptorBatch message)
    {
        var first = _times.MeasureAsync(AnswerAsync(nonce => acceptor.AskAsync(nonce, message)));
        await ((Task)first).WaitAsync(_times.ResendAfter(silent: 0))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (first.IsCompleted || message.Calls.Any(call => call.Kind == RequestKind.Erase))
        {
            return await first; // An erasure is not urgent.
        }

        var second = AnswerAsync(nonce => acceptor.AskAsync(nonce, message));
        var answered = await Task.WhenAny(first, second);
        OperationSender.Forget(answered == first ? second : first);
        var replies = await answered;
        return [.. replies.Select((reply, i) => OfTwo(message.Calls[i], reply))];
    }

    /// <summary>
    /// If a slot refuses a prepare because it has already promised this very ballot, the first copy succeeded and its
    /// answer was lost. The refusal is then reported as a failure, since it does not come from another proposer.
    /// </summary>
    private static AcceptorReplyMessage OfTwo(AcceptorCallMessage call, AcceptorReplyMessage reply) =>
        call.Kind == RequestKind.Prepare && reply.Kind == ReplyKind.Refused && reply.Ballot == call.Ballot
            ? new(ReplyKind.Failed, default, null, "sent twice, and the answer to the first copy is lost")
            : reply;

    /// <summary>Calls with a new nonce, and rejects an answer without it.</summary>
    private static async Task<T> AnswerAsync<T>(Func<Guid, Task<Answer<T>>> call)
    {
        // Orleans would forward the caller's request context to the acceptor, and acts on some of its entries: with
        // "Ping", the silo answers instead of the grain. The batch may also hold the calls of others.
        RequestContext.Clear();
        var nonce = Guid.NewGuid();
        var answer = await call(nonce);
        return answer.Nonce == nonce
            ? answer.Value
            : throw new UnauthorizedAccessException("the answer did not come from the acceptor");
    }

    private async Task<T> CallAsync<T>(Task<T> call, TimeSpan longest, CancellationToken cancellationToken)
    {
        try
        {
            return await call.WaitAsync(longest, cancellationToken);
        }
        catch (Exception failure)
        {
            // The message may have arrived, whatever the exception is and wherever it comes from.
            var what = failure is TimeoutException ? "no answer in time" : failure.Message;
            throw new AcceptorUnavailableException($"Slot {slot}: {what}.", mayHaveTakenEffect: true, failure);
        }
    }
}
