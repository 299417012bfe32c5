using CasPaxos.Acceptors;
using CasPaxos.Coordination.Watches;
using CasPaxos.Orleans.Wire;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans.Acceptors;

/// <summary>
/// Reaches a slot through one of its acceptor grains, or past the grain while that is not available.
/// </summary>
/// <param name="slot">The slot.</param>
/// <param name="incarnation">The incarnation of its store.</param>
/// <param name="grain">The acceptor grain.</param>
/// <param name="timeout">The longest wait for a grain that answers nothing.</param>
/// <param name="findLocal">Returns the store if the grain is on this silo. A batch then needs no message.</param>
/// <param name="bypass">Decides when the store is asked directly; null for never.</param>
/// <param name="time">The clock; null for the running time of the process.</param>
internal sealed class AcceptorGrainProxy(
    int slot,
    Guid incarnation,
    IAcceptorGrain grain,
    TimeSpan timeout,
    Func<ServedStore?>? findLocal = null,
    GrainBypass? bypass = null,
    TimeProvider? time = null) : IAcceptor, INearAcceptor, IDiskAcceptor
{
    /// <summary>A store that waits for its disk is often late, and a second copy would only add to its work.</summary>
    private static readonly TimeSpan ColdResendAfter = TimeSpan.FromSeconds(2);

    /// <summary>On a healthy network, answers arrive much sooner. The limit grows if all answers are slower.</summary>
    private readonly ResponseTimes _times = new(TimeSpan.FromMilliseconds(250), time ?? RunningTime.OfProcess);

    /// <summary>A store that is only slow would get the same requests again if they were given up early.</summary>
    private readonly TimeSpan _storeTimeout = TimeSpans.Max(LateAnswers.WaitMax, timeout);

    private readonly RemoteDisk _disk = new();
    private readonly LockMemory _locks = new();
    private volatile bool _isNear;

    public bool IsNear => _isNear;

    public bool IsCold => _disk.IsCold;

    /// <summary>The batches may have gone to the grain on another silo, on this one, or past it.</summary>
    public bool IsLocked => _locks.IsLocked || findLocal?.Invoke()?.IsLocked == true
        || bypass?.Store?.Acceptor is IDiskAcceptor { IsLocked: true };

    public TimeSpan ScanDebt => findLocal?.Invoke()?.ScanDebt ?? _disk.ScanDebt;

    private TimeProvider Time => time ?? RunningTime.OfProcess;

    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        RequestContext.Clear(); // A slot in grain storage may call grains; see AnswerAsync.
        if (bypass?.IsPlaced != false && findLocal?.Invoke() is { } local)
        {
            _isNear = true;
            _disk.Note(local.IsCold, scanDebt: default);
            return await CallAsync(local.AskAsync(batch), _storeTimeout, cancellationToken);
        }

        _isNear = false;
        if (bypass?.Choose(ProbeAsync) is { } store)
        {
            // The store has time limits of its own. It is slowest when all grains write their last states.
            return await store.Acceptor.AskAsync(batch, cancellationToken);
        }

        var replies = await CallAsync(AskTwiceAsync(batch, cancellationToken), _storeTimeout, cancellationToken);
        return replies.Length == batch.Count
            ? Array.ConvertAll(replies, reply => reply.ToReply())
            : throw new AcceptorUnavailableException(
                $"Replica {slot} answered {batch.Count} calls with {replies.Length} replies.",
                mayHaveTakenEffect: true);
    }

    public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        // No timeout of its own: a page may be long, and other listings may run first. The caller decides when to give
        // up.
        var asked = AskEitherAsync(
            nonce => grain.ScanAsync(nonce, ScanRequestMessage.From(incarnation, request)),
            async store => ScanPageMessage.From(await store.Acceptor.ScanAsync(request, cancellationToken)),
            patience: timeout);
        var page = await CallAsync(asked, Timeout.InfiniteTimeSpan, cancellationToken);
        return page.Problem is { } problem
            ? throw new AcceptorUnavailableException(problem, mayHaveTakenEffect: false)
            : page.ToPage();
    }

    public async Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken)
    {
        var asked = AskEitherAsync(
            nonce => grain.ConfigureAsync(nonce, incarnation, ConfiguredMessage.Encode(configuration)!),
            async store =>
                ConfiguredMessage.From(await store.Acceptor.ConfigureAsync(configuration, cancellationToken)),
            patience: timeout / 2);
        return (await CallAsync(asked, timeout, cancellationToken)).ToConfiguration();
    }

    /// <inheritdoc cref="NoticePoll"/>
    public async Task<ItemPage<Notice>?> PollAsync(
        Cursor cursor, NoticeFilter filter, bool waits, CancellationToken cancellationToken)
    {
        var poll = SendAsync();
        await ((Task)poll).WaitAsync(NoticeBoard.Heartbeat + timeout, Time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        OperationSender.Forget(poll);
        return poll.IsCompletedSuccessfully ? await poll : null;

        async Task<ItemPage<Notice>?> SendAsync() => findLocal?.Invoke() is { } local
            ? await local.Notices.PollAsync(cursor, filter, waits)
            : bypass?.IsPlaced == false ? null
            : (await AnswerAsync(nonce => grain.PollAsync(
                nonce,
                new(incarnation, cursor.Series, cursor.Number, filter.Buckets, filter.Prefixes, waits))))?.ToPage();
    }

    public async Task<AcceptorDescription> DescribeAsync(CancellationToken cancellationToken) =>
        bypass is { IsPlaced: false, Store: { } store }
            ? AcceptorDescription.Of(
                await CallAsync(store.StatusAsync(cancellationToken), timeout, cancellationToken), silo: null)
            : await CallAsync(
                AnswerAsync(nonce => grain.DescribeAsync(nonce, incarnation)), timeout, cancellationToken);

    /// <summary>
    /// Sends a batch, and sends it once more if no answer arrives in time: to the store if possible, otherwise to the
    /// grain again. When a connection between silos is closed, the messages on it are lost without an error. Orleans
    /// closes even a connection between healthy silos, ten seconds after it has declared an earlier process of one of
    /// them dead. The first answer counts. If a second request to the grain fails at once, the silo is gone.
    /// </summary>
    private async Task<AcceptorReplyMessage[]> AskTwiceAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        var message = AcceptorBatch.From(incarnation, batch);
        var first = WhileGrainAnswersAsync(
            _times.MeasureAsync(AnswerAsync(nonce => grain.AskAsync(nonce, message))), cancellationToken);
        var store = await FindBypassAsync(first, IsCold ? ColdResendAfter : _times.ResendAfter(silent: 0));
        if ((store is null && first.IsCompleted) || message.Calls.Any(call => call.Kind == RequestKind.Erase))
        {
            return await first; // An erasure is not urgent.
        }

        var second = store is null ? AnswerAsync(nonce => grain.AskAsync(nonce, message)) : AskStoreAsync();
        var replies = await FirstAsync(first, second, mustSucceed: store is not null);
        var other = first.IsCompletedSuccessfully && await first == replies ? second : first;
        return await OfTwoAsync(message.Calls, replies, other);

        // As a message, no reply claims that the request had no effect. The first copy may have had one (rule 22).
        async Task<AcceptorReplyMessage[]> AskStoreAsync() =>
            [.. (await store.Acceptor.AskAsync(batch, cancellationToken)).Select(AcceptorReplyMessage.From)];
    }

    /// <summary>Sends a request that may be repeated to the grain, to the store, or to both.</summary>
    private async Task<T> AskEitherAsync<T>(
        Func<Guid, Task<Answer<T>>> askGrain, Func<OpenedSlot, Task<T>> askStore, TimeSpan patience)
    {
        RequestContext.Clear();
        if (bypass?.Choose(ProbeAsync) is { } chosen)
        {
            return await askStore(chosen);
        }

        var first = AnswerAsync(askGrain);
        return await FindBypassAsync(first, patience) is { } store
            ? await FirstAsync(first, askStore(store), mustSucceed: true)
            : await first;
    }

    /// <summary>Waits for the grain. Returns the store if the call fails or is late, unless it is barred.</summary>
    private async ValueTask<OpenedSlot?> FindBypassAsync(Task call, TimeSpan patience)
    {
        await call.WaitAsync(patience, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (call.IsCompletedSuccessfully)
        {
            return null;
        }

        bypass?.Suspect();
        return bypass?.Store;
    }

    /// <summary>Waits for a call as long as the grain answers probes. Its store is then only slow.</summary>
    private async Task<T> WhileGrainAnswersAsync<T>(Task<T> call, CancellationToken cancellationToken)
    {
        for (var began = Time.GetTimestamp(); Time.GetElapsedTime(began) < _storeTimeout;)
        {
            await ((Task)call).WaitAsync(timeout / 2, Time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (call.IsCompleted)
            {
                return await call;
            }

            OperationSender.Forget(call);
            cancellationToken.ThrowIfCancellationRequested();
            var probe = ProbeAsync();
            OperationSender.Forget(probe);
            await await Task.WhenAny(call, probe);
        }

        return await call.WaitAsync(TimeSpan.Zero, Time, cancellationToken);
    }

    private Task ProbeAsync() =>
        AnswerAsync(nonce => grain.AskAsync(nonce, new AcceptorBatch { Incarnation = incarnation }))
            .WaitAsync(timeout, Time);

    /// <summary>Returns the result of the call that ends first, or that succeeds first.</summary>
    private static async Task<T> FirstAsync<T>(Task<T> one, Task<T> other, bool mustSucceed)
    {
        OperationSender.Forget(one);
        OperationSender.Forget(other);
        var first = await Task.WhenAny(one, other);
        return await (first.IsCompletedSuccessfully || !mustSucceed ? first : first == one ? other : one);
    }

    /// <summary>
    /// If a slot refuses a prepare because it has already promised this very ballot, the other copy has succeeded, and
    /// its answer is about to arrive. If that is lost, the refusal is reported as a failure, since it does not come
    /// from another proposer.
    /// </summary>
    private async Task<AcceptorReplyMessage[]> OfTwoAsync(
        AcceptorCallMessage[] calls, AcceptorReplyMessage[] replies, Task<AcceptorReplyMessage[]> other)
    {
        if (!replies.Where(IsRepeated).Any())
        {
            return replies;
        }

        await ((Task)other).WaitAsync(_times.ResendAfter(silent: 0), Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var others = other.IsCompletedSuccessfully ? await other : [];
        return
        [
            .. replies.Select((reply, i) => !IsRepeated(reply, i) ? reply
                : i < others.Length && !IsRepeated(others[i], i) ? others[i]
                : new(ReplyKind.Failed, default, null, "it works, but answered so late that it was asked twice")),
        ];

        bool IsRepeated(AcceptorReplyMessage reply, int i) =>
            calls[i].Kind == RequestKind.Prepare && reply.Kind == ReplyKind.Refused && reply.Ballot == calls[i].Ballot;
    }

    /// <summary>Calls with a new nonce, and rejects an answer without it.</summary>
    private async Task<T> AnswerAsync<T>(Func<Guid, Task<Answer<T>>> call)
    {
        // Orleans would forward the caller's request context to the acceptor, and acts on some of its entries: with
        // "Ping", the silo answers instead of the grain. The batch may also hold the calls of others.
        RequestContext.Clear();
        var nonce = Guid.NewGuid();
        var answer = await call(nonce);
        if (answer.Nonce == nonce && answer.IsCold is { } isCold)
        {
            _disk.Note(isCold, answer.ScanDebt);
            if (answer.IsLocked)
            {
                _locks.Note();
            }
        }

        return answer.Nonce == nonce
            ? answer.Value
            : throw new UnauthorizedAccessException("the answer did not come from the acceptor");
    }

    private async Task<T> CallAsync<T>(Task<T> call, TimeSpan longest, CancellationToken cancellationToken)
    {
        try
        {
            return await call.WaitAsync(longest, Time, cancellationToken);
        }
        catch (Exception failure)
        {
            // The message may have arrived, whatever the exception is and wherever it comes from.
            var what = failure is TimeoutException ? "no answer in time" : FailureText.Of(failure);
            throw new AcceptorUnavailableException($"Replica {slot}: {what}.", mayHaveTakenEffect: true, failure);
        }
    }
}
