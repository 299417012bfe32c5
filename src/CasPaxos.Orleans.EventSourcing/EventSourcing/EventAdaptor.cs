using CasPaxos.Logs;
using Orleans.EventSourcing;
using Orleans.EventSourcing.Common;
using Orleans.Storage;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>
/// Connects a journaled grain to its log. As with the built-in providers, reads and writes are repeated until they
/// succeed. If repeating cannot help, the activation ends.
/// </summary>
/// <remarks>
/// Orleans submits the same events again after a write that returns 0 or throws. So a write returns only when its
/// outcome is known, and after an exception nothing is written again.
/// </remarks>
internal sealed class EventAdaptor<TView, TEvent>(
    ILogViewAdaptorHost<TView, TEvent> host,
    TView initial,
    ILogConsistencyProtocolServices protocol,
    EventLog<TView, TEvent> events,
    EventReports reports,
    CancellationToken stop)
    : PrimaryBasedLogViewAdaptor<TView, TEvent, EventAdaptor<TView, TEvent>.Submission>(host, initial, protocol),
        ILogViewAdaptor<TView, TEvent>
    where TView : class, new()
    where TEvent : class
{
    /// <summary>Orleans' position of an event without a condition.</summary>
    private const int Unconditional = -1;

    /// <summary>The records of a range that is being submitted.</summary>
    private Dictionary<TEvent, ReadOnlyMemory<byte>>? _encoded;

    private OrleansException? _failure;

    void ILogViewUpdate<TEvent>.SubmitRange(IEnumerable<TEvent> entries) => Submit(entries, all =>
    {
        SubmitRange(all);
        return true;
    });

    Task<bool> ILogViewUpdate<TEvent>.TryAppendRange(IEnumerable<TEvent> entries) =>
        Submit(entries, all => all.Count == 0 ? Task.FromResult(true) : TryAppendRange(all));

    Task ILogViewUpdate<TEvent>.ConfirmSubmittedEntries() => UnlessFailedAsync(ConfirmSubmittedEntries());

    Task ILogViewUpdate<TEvent>.Synchronize() => UnlessFailedAsync(Synchronize());

    public override async Task<IReadOnlyList<TEvent>> RetrieveLogSegment(int fromVersion, int toVersion)
    {
        try
        {
            return await events.RetrieveAsync(fromVersion, toVersion);
        }
        catch (LogException failure)
        {
            var message = $"The events of grain {Services.GrainId} cannot be retrieved. {failure.Message}";
            throw failure switch
            {
                LogTrimmedException or LogConflictException => new InconsistentStateException(message),
                LogDamagedException => new OrleansException(message),
                _ => new GrainStateUnavailableException(message),
            };
        }
    }

    protected override void InitializeConfirmedView(TView initialstate) => events.View = initialstate;

    protected override TView LastConfirmedView() => events.View;

    protected override int GetConfirmedVersion() => events.Version;

    /// <summary>Serializes at once, so that an event that cannot be stored fails the call that raises it.</summary>
    protected override Submission MakeSubmissionEntry(TEvent entry) => _failure is not null
        ? throw _failure
        : new() { Entry = entry, Record = _encoded?.Remove(entry, out var record) == true ? record : Encode(entry) };

    protected override async Task ReadAsync()
    {
        var history = events.History;
        await InsistAsync(isRead: true, async () =>
        {
            await events.RefreshAsync();
            return true;
        });
        if (history != default && history != events.History)
        {
            BeginAgain();
        }
    }

    protected override async Task<int> WriteAsync()
    {
        var pending = GetCurrentBatchOfUpdates();
        LogBatch? batch = null;
        if (await InsistAsync(isRead: false, () => events.TryAppendAsync(
            batch ??= new(Array.ConvertAll(pending, one => one.Record)), pending.Select(one => one.Entry!))))
        {
            return pending.Length;
        }

        await ReadAsync();
        return 0;
    }

    protected override async Task ClearPrimaryLogAsync(CancellationToken cancellationToken)
    {
        if (!events.IsLoaded)
        {
            await ReadAsync();
        }

        var batch = new LogBatch(EventRecords.Cleared);
        if (!await InsistAsync(isRead: false, () => events.TryClearAsync(batch)))
        {
            throw new InconsistentStateException(
                $"The log of grain {Services.GrainId} was not cleared: another activation has changed it since " +
                $"version {events.Version}. Call RefreshNow first.");
        }

        // Orleans drops the unconfirmed events now, and would let their callers wait forever.
        Answer(static promise => promise.TrySetResult(false));
    }

    /// <summary>Serializes a whole range before it submits any of it, because a range is atomic.</summary>
    private T Submit<T>(IEnumerable<TEvent> entries, Func<List<TEvent>, T> submit)
    {
        var all = entries.ToList();
        var outer = _encoded;
        var encoded = new Dictionary<TEvent, ReadOnlyMemory<byte>>(all.Count, ReferenceEqualityComparer.Instance);
        all.ForEach(raised => encoded[raised] = Encode(raised));
        _encoded = encoded;
        try
        {
            return submit(all);
        }
        finally
        {
            _encoded = outer;
        }
    }

    private ReadOnlyMemory<byte> Encode(TEvent raised)
    {
        try
        {
            return events.Encode(raised);
        }
        catch (Exception failure)
        {
            throw new ArgumentException(
                $"An event of type {raised?.GetType()} cannot be serialized, so grain {Services.GrainId} has not " +
                $"raised it. {failure.Message}");
        }
    }

    private async Task<bool> InsistAsync(bool isRead, Func<Task<bool>> attempt)
    {
        while (_failure is null)
        {
            try
            {
                var result = await attempt();
                LastPrimaryIssue.Resolve(Host, Services);
                return result;
            }
            catch (Exception failure) when (!stop.IsCancellationRequested && MayPass(failure, isRead))
            {
                reports.Retrying(Services.GrainId, failure);
                var issue = new LogIssue { Exception = new GrainStateUnavailableException(failure.Message) };
                LastPrimaryIssue.Record(issue, Host, Services);
                await LastPrimaryIssue.DelayBeforeRetry();
            }
            catch (Exception failure)
            {
                End(failure);
            }
        }

        throw _failure;
    }

    private static bool MayPass(Exception failure, bool isRead) => failure switch
    {
        LogUnavailableException or GrainStateUnavailableException => true,
        LogOutcomeUnknownException unknown => isRead || !unknown.IsPermanent,
        LogTrimmedException or LogConflictException => isRead,
        _ => false,
    };

    private void End(Exception cause)
    {
        var message = $"Grain {Services.GrainId} cannot use its events, and is deactivated. {cause.Message}";
        OrleansException failure = cause is LogOutcomeUnknownException or OperationCanceledException
            ? new GrainStateOutcomeUnknownException(message)
            : new OrleansException(message);
        _failure = failure;
        Answer(promise => promise.TrySetException(failure));
        if (!stop.IsCancellationRequested)
        {
            reports.Failed(cause, Services.GrainId, GetNumberPendingUpdates());
            (Host as IGrainBase)?.GrainContext.Deactivate(new(DeactivationReasonCode.ApplicationError, message));
        }
    }

    /// <summary>Orleans forgets a failed write, and would confirm its events to whoever asks later.</summary>
    private async Task UnlessFailedAsync(Task work)
    {
        try
        {
            await work;
        }
        catch when (_failure is not null)
        {
            // Orleans has only wrapped it.
        }

        if (_failure is not null)
        {
            throw _failure;
        }
    }

    /// <summary>Follows a clear by another activation. Orleans compares only versions, which may be equal.</summary>
    private void BeginAgain()
    {
        foreach (var one in GetCurrentBatchOfUpdates().Where(one => one.ConditionalPosition != Unconditional))
        {
            one.ConditionalPosition = int.MinValue;
        }

        try
        {
            CopyTentativeState(); // The only way to make Orleans drop it.
            Host.OnViewChanged(tentative: true, confirmed: true);
        }
        catch (Exception failure)
        {
            Services.CaughtUserCodeException(nameof(Host.OnViewChanged), nameof(BeginAgain), failure);
        }
    }

    private void Answer(Func<TaskCompletionSource<bool>, bool> answer)
    {
        foreach (var one in GetCurrentBatchOfUpdates().Where(one => one.ResultPromise is not null))
        {
            answer(one.ResultPromise!);
            one.ResultPromise = null;
        }
    }

    internal sealed class Submission : SubmissionEntry<TEvent>
    {
        public ReadOnlyMemory<byte> Record { get; init; }
    }
}

/// <summary>What a grain's <c>OnConnectionIssue</c> gets while its log is unavailable.</summary>
[GenerateSerializer, Alias("caspaxos.LogIssue")]
internal sealed class LogIssue : PrimaryOperationFailed
{
    public override string ToString() => Exception.Message;
}
