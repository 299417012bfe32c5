using CasPaxos.Coordination;
using CasPaxos.Logs;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Placement;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Owns the log of a queue. It is placed beside the queue's pulling agent, but works without it. If it is activated
/// twice, the log refuses the older writer, which then deactivates.
/// </summary>
[Reentrant, QueuePlacement, Immovable]
internal abstract partial class QueueGrain(IServiceProvider services, ILogger<QueueGrain> logger) : Grain, IQueueGrain
{
    public const string TypeName = "caspaxos.queue";

    private const int SendersMax = 10_000;
    private const int IdleTicks = 10;
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PollTime = TimeSpan.FromSeconds(2);

    private readonly Dictionary<Guid, (long Number, Task<AppendReply> Reply)> _senders = [];
    private readonly SubscriberNotices _subscribed = new();
    private readonly StreamTelemetry _telemetry = StreamTelemetry.Of(HostEnvironment.Of(services));
    private Guid _session = Guid.NewGuid();
    private long _ticks;
    private int _queues;
    private StreamHost _host = null!;
    private QueueName _name;
    private Signal _changed = null!;
    private QueueLog _log = null!;
    private QueueKeeper _keeper = null!;
    private IDisposable? _gauges;

    private SiloOutages Outages => field ??= services.GetRequiredService<SiloOutages>();

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        var number = this.GetPrimaryKeyLong(out var provider);
        _host = services.GetKeyedService<StreamHost>(provider) is { } host
            && number is >= 0 and < SplitRules.QueuesMax
            ? host
            : throw new OrleansException($"This silo has no queue {number} of a stream provider '{provider}'.");
        (_name, _changed) = (new QueueName(host.Provider, (int)number), new Signal(host.Time));
        try
        {
            var (writer, queue, counts) = await new QueueOpener(host, other => GrainOf(other.Number).DescribeAsync())
                .OpenAsync(_name, cancellationToken);
            (host.Counts, _queues) = (counts, queue.Queues);
            _log = new QueueLog(writer, queue, new QueueFamily(host.Logs), _changed, host.Time);
            _keeper = new QueueKeeper(host, queue, _log);
            await _keeper.OpenAsync();
        }
        catch (LogException failure)
        {
            throw Unavailable(failure);
        }

        _gauges = _telemetry.Observe(_name, () => new(
            _log.State.Next - _keeper.Progress.Delivered,
            _log.State.NextOffset - _keeper.DeliveredOffset,
            _keeper.DeadLetters));
        this.RegisterGrainTimer(MaintainAsync, new GrainTimerCreationOptions(Tick, Tick) { Interleave = true });
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        _gauges?.Dispose();
        if (_log is not null)
        {
            _host.Histories.Remember(_name, _log.State);
        }

        return _keeper is null || _log?.Failure is not null
            ? Task.CompletedTask
            : TranslateAsync(_keeper.StoreAsync(cancellationToken));
    }

    public Task<ProviderLimits> DescribeAsync() => Task.FromResult(_host.Limits);

    public Task<AppendReply> AppendAsync(AppendRequest request)
    {
        if (_senders.Count >= SendersMax)
        {
            _senders.Clear();
            _session = Guid.NewGuid();
        }

        if (request.Session != _session)
        {
            return Task.FromResult(new AppendReply(_session, null));
        }

        if (_senders.TryGetValue(request.Sender, out var last) && request.Number <= last.Number)
        {
            return request.Number == last.Number
                ? last.Reply
                : throw new OrleansException("The sender has given this request up.");
        }

        return (_senders[request.Sender] = (request.Number, AdmitAsync(request))).Item2;
    }

    public Task<QueueProgress> GetProgressAsync() => Task.FromResult(_keeper.Progress);

    public async Task<QueuePage> ReadAsync(long from)
    {
        try
        {
            return await _log.ReadAsync(from);
        }
        catch (LogException failure)
        {
            throw Unavailable(failure);
        }
    }

    public async Task<QueuePage> PollAsync(long from)
    {
        if (from >= _log.State.Next && _subscribed.IsEmpty)
        {
            await Outages.WaitForEventsAsync(_changed, PollTime);
        }

        var page = await ReadAsync(from);
        var progress = _keeper.Progress;
        return _subscribed.MoveTo(page with { Delivered = progress.Delivered, Passed = progress.Passed });
    }

    public async Task ReportAsync(QueueProgress progress, bool isLast)
    {
        await TranslateAsync(_keeper.AdvanceAsync(progress));
        if (isLast)
        {
            _changed.Raise(); // The receiver's last poll would delay a deactivation.
            await TranslateAsync(_keeper.StoreAsync(CancellationToken.None));
        }
    }

    public async Task BuryAsync(long number, byte[] record, string consumer, string error)
    {
        await TranslateAsync(_keeper.BuryAsync(number, record, consumer, error));
        LogBuried(_name.Provider.Name, new LetterName(_name, number).Id, consumer, error);
    }

    public Task SubscribedAsync(StreamId stream, SubscriptionStart? start)
    {
        if (SplitRules.FindHeir(stream, _name.Number, _log.Splits) is { } heir)
        {
            return GrainOf(heir).SubscribedAsync(stream, start);
        }

        _subscribed.Add(stream, start);
        _changed.Raise();
        return Task.CompletedTask;
    }

    private IQueueGrain GrainOf(int queue) => QueueMap.GetQueue(GrainFactory, _name.Provider.Name, queue);

    private async Task<AppendReply> AdmitAsync(AppendRequest request)
    {
        var admitted = new List<byte[]>(request.Records.Length);
        var bytes = 0L;
        Exception?[]? refusals = null;
        foreach (var (place, record) in request.Records.Index())
        {
            if (FindRefusal(record, bytes) is { } refusal)
            {
                (refusals ??= new Exception?[request.Records.Length])[place] = refusal;
                continue;
            }

            admitted.Add(record);
            bytes += record.Length;
        }

        var reply = new AppendReply(_session, refusals) { Splits = refusals is null ? null : _log.Splits };
        try
        {
            await (admitted.Count > 0 ? _log.AppendAsync(admitted) : Task.CompletedTask);
            return reply;
        }
        catch (Exception failure)
        {
            End(failure.Message);
            throw Unavailable(failure);
        }
    }

    private Exception? FindRefusal(byte[] record, long admitted)
    {
        if (EventRecord.TryRead(record)?.Stream is not { } stream
            || EventRecord.QueueOf(stream, _queues) != _name.Number)
        {
            return new StreamPublishException(
                $"The event is not one for {_name}, which has {_queues} queues. Restart its producer.", false);
        }

        if (StreamCallFilter.FindRefusalToPublish(_name.Provider.Name, stream) is { } forbidden)
        {
            return forbidden;
        }

        if ((_host.Limits.FindExcess(stream, record.Length) ?? _host.Implicit?.FindProblem(stream)) is { } problem)
        {
            return new ArgumentException(problem);
        }

        if (_keeper.FindShortage(stream, record.Length, admitted) is not { } shortage)
        {
            return null;
        }

        _telemetry.CountRefusal(_name);
        return new StreamQueueFullException(
            $"The event for stream '{stream}' was not stored, because {_name} is full: {shortage}");
    }

    private async Task MaintainAsync(CancellationToken cancellationToken)
    {
        try
        {
            // The first ticks pass, so that silos with different views do not send the queue back and forth.
            if (++_ticks > 2 && _host.Map.BelongsElsewhere(_name))
            {
                End("It belongs to another silo.");
            }
            else if (_host.Limits.Queues > _queues && _log.Failure is null)
            {
                End("It opens again to be split, because its provider has more queues.");
            }
            else if (_log.Failure is not null
                || ((_keeper.DeadLetters > 0 || _ticks % IdleTicks == 0)
                    && !await _keeper.RefreshAsync(cancellationToken)))
            {
                End(_log.Failure?.Message ?? "Its log has another writer.");
            }
            else
            {
                await _keeper.StoreAsync(cancellationToken);
                await _keeper.HandleLettersAsync(cancellationToken);
                await _keeper.StoreAsync(cancellationToken);
                await _keeper.TrimAsync(cancellationToken);
            }
        }
        catch (Exception failure) when (failure == _log.Failure)
        {
            End(failure.Message);
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            LogMaintenanceFailed(_name, failure.Message);
        }
    }

    private void End(string reason)
    {
        LogEnded(_name, reason);
        DeactivateOnIdle();
        _changed.Raise();
    }

    private async Task TranslateAsync(Task step)
    {
        try
        {
            await step;
        }
        catch (LogException failure)
        {
            throw Unavailable(failure);
        }
    }

    /// <summary>The exceptions of logs cannot cross silos.</summary>
    private Exception Unavailable(Exception failure) => failure is LogUnavailableException { IsLasting: true }
        ? new NotSupportedException($"The {_name} cannot be created: {failure.Message}")
        : new OrleansException($"The {_name} is unavailable: {failure.Message}");

    [LoggerMessage(4840, LogLevel.Warning,
        "An event of the stream provider '{Provider}' has become dead letter {Id}. " +
        "'caspaxos streams resend' publishes it again. Consumer {Consumer} failed: {Error}")]
    private partial void LogBuried(string provider, string id, string consumer, string error);

    [LoggerMessage(4841, LogLevel.Information, "This silo gives up {Queue}. {Reason}")]
    private partial void LogEnded(QueueName queue, string reason);

    [LoggerMessage(4842, LogLevel.Warning,
        "The checkpoint, retention or dead letters of {Queue} could not be updated. It is tried again. {Problem}")]
    private partial void LogMaintenanceFailed(QueueName queue, string problem);
}
