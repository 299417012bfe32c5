using System.Collections.Concurrent;
using CasPaxos.Coordination;
using CasPaxos.Coordination.Watches;
using CasPaxos.Orleans.Routing;
using CasPaxos.Orleans.Wire;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Orleans;

/// <summary>
/// Accesses the registers of an Orleans cluster, from its clients and its grains. Safe for concurrent use. Create one
/// for a process and share it.
/// </summary>
/// <remarks>
/// If a silo is killed, its answers are lost and no error is reported. So if an operation gets no answer within
/// <see cref="GrainRegisterClientOptions.ResendAfter"/>, it is sent again with the same operation id, and is never
/// applied twice (rule 12). The first certain answer counts.
/// </remarks>
#pragma warning disable CA1001 // The semaphore needs no disposal: nobody uses its wait handle.
public sealed class GrainRegisterClient : IRegisterClient, IWatchable, IHasParts, IHasEnvironment
#pragma warning restore CA1001
{
    private const int PositionsMax = 100_000;

    /// <summary>An operation is sent at least this long before its timeout.</summary>
    private static readonly TimeSpan ReserveMin = TimeSpan.FromSeconds(2);

    /// <summary>How long a silo may take to probe a store.</summary>
    internal static readonly TimeSpan ProbeTime = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<RegisterKey, Position> _positions = new();
    private readonly GrainRegisterClientOptions _options;
    private readonly TimeProvider _running;
    private readonly SemaphoreSlim _room;
    private readonly SemaphoreSlim _sessionRoom; // Heartbeats must not wait behind a flood of other operations.
    private readonly ServiceRoutes _routes;
    private readonly ResponseTimes _times;
    private readonly ResponseTimes _pageTimes;
    private readonly ResponseTimes _outcomeTimes; // Of operations, with all their requests.
    private readonly PartStore _parts;
    private long _positionsAdded;

    /// <summary>Creates a client.</summary>
    /// <param name="grains">The cluster.</param>
    /// <param name="options">Limits; null for the defaults.</param>
    /// <param name="time">The clock; null for the system's.</param>
    public GrainRegisterClient(
        IGrainFactory grains, GrainRegisterClientOptions? options = null, TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(grains);
        _options = options ?? new GrainRegisterClientOptions();
        Time = time ?? TimeProvider.System;
        _running = RunningTime.Of(Time);
        (_room, _sessionRoom) = (new(_options.OperationsMax), new(_options.OperationsMax));
        _routes = new ServiceRoutes(key => grains.GetGrain<IRegisterServiceGrain>(key), _options, _running);
        _times = new ResponseTimes(_options.ResendAfter, _running);
        _outcomeTimes = new ResponseTimes(_options.ResendAfter, _running);
        _pageTimes = new ResponseTimes(5 * _options.ResendAfter, _running); // Each request lists the whole page.
        _parts = ServicePartRegisters.StoreOf(this, _options.Timeout);
    }

    PartStore IHasParts.Parts => _parts;

    HostEnvironment IHasEnvironment.HostEnvironment => HostEnvironment;

    internal HostEnvironment HostEnvironment { get; init; } = HostEnvironment.Default;

    /// <inheritdoc/>
    public TimeProvider Time { get; }

    /// <inheritdoc/>
    public Exception ToException(RegisterKey key, Outcome outcome) => GrainOutcomes.ToException(key, outcome);

    /// <inheritdoc/>
    public async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(operation);
        RegisterClientOptions.ThrowIfTooLong(timeout);
        var routes = RoutesOf(key);
        cancellationToken.ThrowIfCancellationRequested();

        // Copy once, before the first await: each request sends these bytes, and a proposer on the same silo uses them
        // without a copy (rule 23).
        var own = operation with { Change = operation.Change.Copy() };
        var outcome = await DeliverAsync(key, routes, own, timeout ?? _options.Timeout, cancellationToken);
        outcome = outcome is Outcome.Unknown unknown ? unknown with { TimeToLive = operation.TimeToLive } : outcome;
        return cancellationToken.IsCancellationRequested && outcome is Outcome.Unknown or Outcome.Unavailable
            ? throw new RegisterCanceledException(key, outcome, cancellationToken)
            : outcome;
    }

    /// <summary>
    /// Sends an operation when there is room for it (rule 24). Operations beyond the capacity of the service are
    /// answered late and sent again, which makes the service slower still.
    /// </summary>
    private async Task<Outcome> DeliverAsync(
        RegisterKey key,
        RegisterRoutes routes,
        Operation operation,
        TimeSpan timeout,
        CancellationToken cancellationToken)
    {
        var (began, room) = (_running.GetTimestamp(), SessionKeys.Contains(key) ? _sessionRoom : _room);
        if (!room.Wait(0, CancellationToken.None))
        {
            var turn = room.WaitAsync(timeout - Reserve(timeout), _running, cancellationToken);
            await ((Task)turn).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!turn.IsCompletedSuccessfully || !await turn)
            {
                var reason = $"{_options.OperationsMax} operations of this client were in flight all the time.";
                return operation.RetryPosition is { } since && !operation.Change.IsRead
                    ? new Outcome.Unknown(operation.Id, since, reason)
                    : new Outcome.Unavailable($"{reason} Send fewer at a time, or use a longer timeout.");
            }
        }

        try
        {
            var left = timeout - _running.GetElapsedTime(began);
            var sender = new OperationSender(routes, key, operation, left, _times, _running);
            var outcome = await _outcomeTimes.MeasureAsync(sender.RunAsync(
                _positions.TryGetValue(key, out var position) ? position : null, cancellationToken));
            Remember(key, sender.Position);
            return outcome;
        }
        finally
        {
            room.Release();
        }
    }

    /// <summary>
    /// Returns how long before its timeout an operation must be sent. If it were sent later, the timeout might end
    /// before the answer arrives, and the outcome would be unknown.
    /// </summary>
    private TimeSpan Reserve(TimeSpan timeout)
    {
        var least = timeout / 3 < ReserveMin ? timeout / 3 : ReserveMin;
        var wanted = _outcomeTimes.Long;
        return wanted < least ? least : OperationSender.Clamp(wanted, timeout / 2);
    }

    /// <inheritdoc/>
    public async Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default)
    {
        var (routes, request) = (RoutesOf(key), new RequestMessage(RequestVerb.ReadPossiblyStale, key.Text));
        try
        {
            var message = await AskAsync(
                _times, _options.Timeout, stop => routes.SendAsync(request, stop), cancellationToken);
            Remember(key, message.Position?.ToPosition());
            return message.ToOutcome();
        }
        catch (RegisterGrainUnavailableException failure)
        {
            return new Outcome.Unavailable(failure.Message);
        }
    }

    /// <inheritdoc/>
    /// <exception cref="RegisterGrainUnavailableException">No silo answered, or none reached a quorum.</exception>
    public async Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        query.Validate();
        var message = ListQueryMessage.From(query);
        var page = await AskAsync(
            _pageTimes,
            query.PageTime(_options.Timeout),
            OfAnySilo((silo, stop) => silo.ListAsync(message, stop)),
            cancellationToken);
        return page.ToPage();
    }

    /// <summary>Returns the silos, slots and acceptors, as the silo that answers sees them.</summary>
    /// <exception cref="RegisterGrainUnavailableException">No silo answered.</exception>
    public Task<ServiceStatus> StatusAsync(CancellationToken cancellationToken = default) =>
        AskAsync(_times, _options.Timeout, OfAnySilo(static (silo, stop) => silo.StatusAsync(stop)), cancellationToken);

    /// <summary>Returns the members, their lag and their sizes.</summary>
    /// <exception cref="RegisterGrainUnavailableException">No silo answered.</exception>
    internal async Task<ClusterSurvey> SurveyAsync(CancellationToken cancellationToken) =>
        Documents.Read<ClusterSurvey>(await AskAsync(
            _pageTimes,
            _options.Timeout + ClusterSurvey.MeasuringMax,
            OfAnySilo(static (silo, stop) => silo.SurveyAsync(stop)),
            cancellationToken));

    /// <inheritdoc cref="IRegisterServiceGrain.ProbeAsync"/>
    internal Task<string?> ProbeAsync(string address, CancellationToken cancellationToken) => AskAsync(
        _pageTimes,
        _options.Timeout + ProbeTime,
        OfAnySilo((silo, stop) => silo.ProbeAsync(address, stop)),
        cancellationToken);

    /// <summary>
    /// Returns the whole cluster. It prefers one silo, because that one keeps the history of the load.
    /// </summary>
    internal async Task<Overviews.Overview> OverviewAsync(CancellationToken cancellationToken) =>
        Documents.Read<Overviews.Overview>(await AskAsync(
            _pageTimes,
            _options.Timeout,
            OfAnySilo(static (silo, stop) => silo.OverviewAsync(stop), hash: 0),
            cancellationToken));

    /// <summary>Sends a request that may be repeated, first to the silo of a key.</summary>
    internal Task<T> AskSiloAsync<T>(
        string key,
        TimeSpan timeout,
        Func<IRegisterServiceGrain, CancellationToken, Task<T>> ask,
        CancellationToken cancellationToken) =>
        AskAsync(_pageTimes, timeout, OfAnySilo(ask, StableHash.ComputeHash(key)), cancellationToken);

    WatchSource IWatchable.CreateSource(ProcessContext process) => new ServiceWatchSource(process, _routes, _options);

    private RegisterRoutes RoutesOf(RegisterKey key) => new(_routes, StableHash.ComputeHash(key.Text));

    /// <summary>Returns a function that asks another silo each time it is called.</summary>
    private Func<CancellationToken, Task<T>> OfAnySilo<T>(
        Func<IRegisterServiceGrain, CancellationToken, Task<T>> ask, uint? hash = null)
    {
        var routes = new RegisterRoutes(_routes, hash ?? (uint)Random.Shared.Next());
        return stop => routes.Next().AskAsync(silo => ask(silo, stop));
    }

    /// <summary>
    /// Sends a request that changes nothing, and repeats it until there is an answer. The first answer counts.
    /// </summary>
    private async Task<T> AskAsync<T>(
        ResponseTimes times,
        TimeSpan timeout,
        Func<CancellationToken, Task<T>> ask,
        CancellationToken cancellationToken)
    {
        CallerToken.Show(_options.Token);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var began = _running.GetTimestamp();
        var asked = new List<Task<T>>();
        var failures = 0;
        Exception? failure = null;
        try
        {
            // If a silo is unavailable, another one may answer, or the same one later. Other errors are the same
            // everywhere.
            while (_running.GetElapsedTime(began) < timeout
                && failure is not RegisterGrainException or RegisterGrainUnavailableException)
            {
                cancellationToken.ThrowIfCancellationRequested();
                asked.Add(times.MeasureAsync(OperationSender.Begin(() => ask(end.Token))));
                var any = Task.WhenAny(asked);
                var left = timeout - _running.GetElapsedTime(began);
                await ((Task)any).WaitAsync(
                    OperationSender.Clamp(times.ResendAfter(asked.Count), left), _running, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!any.IsCompleted)
                {
                    continue;
                }

                var done = await any;
                asked.Remove(done);
                if (done.IsCompletedSuccessfully)
                {
                    return await done;
                }

                failure = done.Exception?.InnerException;
                OperationSender.ThrowIfForbidden(failure);
                left = timeout - _running.GetElapsedTime(began);
                var delay = OperationSender.Clamp(OperationSender.DelayAfter(failures++), left);
                await Task.Delay(delay, _running, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        finally
        {
            await end.CancelAsync();
            asked.ForEach(OperationSender.Forget);
        }

        throw failure as RegisterGrainException
            ?? new RegisterGrainUnavailableException($"No silo answered in time. {failure?.Message}");
    }

    /// <summary>
    /// Stores a register's position, so that the next operation can be sent at once. Without it, the next operation
    /// costs one more request.
    /// </summary>
    private void Remember(RegisterKey key, Position? position)
    {
        if (position is not { } known)
        {
            return;
        }

        // The dictionary would take all its locks to count its entries.
        if (!_positions.ContainsKey(key) && Interlocked.Increment(ref _positionsAdded) % PositionsMax == 0)
        {
            _positions.Clear();
        }

        _positions[key] = known;
    }
}
