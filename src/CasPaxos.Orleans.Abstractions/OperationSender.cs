using CasPaxos.Orleans.Routing;
using CasPaxos.Orleans.Wire;
using static CasPaxos.TimeSpans;

namespace CasPaxos.Orleans;

/// <summary>
/// Sends one operation to the cluster. It repeats the request while no silo answers, until an outcome is certain or the
/// timeout is over.
/// </summary>
/// <remarks>
/// A request without an answer may still be executed, even much later if its silo was paused. So every request carries
/// the position that the register had before the first one: the first request as <see cref="Operation.FirstPosition"/>,
/// and the others as <see cref="Operation.RetryPosition"/>. None is then applied to a record that could hide another
/// one (rule 12).
/// </remarks>
internal sealed class OperationSender(
    RegisterRoutes routes,
    RegisterKey key,
    Operation operation,
    TimeSpan timeout,
    ResponseTimes times,
    TimeProvider time)
{
    /// <summary>The shortest delay after a failed request.</summary>
    public static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(25);

    private const string Unfinalized =
        "The operation does not fit the register's current state. An earlier request may still take effect later, " +
        "since the register has no room to finalize the operation.";

    /// <summary>What a silo of release 0.8 answers to <see cref="RequestVerb.ExecuteExpiring"/>.</summary>
    private const string UnknownVerb = "The request 5 is unknown or incomplete.";

    private const string NoTimeToLive = "A silo of release 0.8 knows no time to live. Upgrade all silos first.";

    private readonly long _began = time.GetTimestamp();
    private readonly List<Task<OutcomeMessage>> _sent = [];
    private readonly List<Task<OutcomeMessage>> _asked = []; // Position requests.
    private readonly bool _isRead = operation.Change.IsRead;
    private Position? _since = operation.RetryPosition;
    private int _attempts;
    private int _locating;
    private int _failures; // Requests that ended without a certain outcome.
    private int _silent; // Requests without an answer within the usual time.
    private bool _lost; // A request ended without an answer. It may still be applied.
    private bool _overtaken; // The position was out of date when a request arrived.
    private bool _again; // Send again without a delay: only the position was out of date.
    private Outcome.Unknown? _unknown;
    private string _reason = "No silo answered in time.";

    /// <summary>The register's position in the latest answer. The next operation can start from it.</summary>
    public Position? Position { get; private set; }

    /// <summary>True if no other request can have an effect.</summary>
    private bool IsAlone => _sent.Count == 0 && !_lost && _unknown is null;

    /// <summary>
    /// True if another request can be answered in time. A repeated one needs at least <see cref="Moment"/>.
    /// </summary>
    private bool HasTimeForATry => Left() > (_attempts + _locating == 0 ? TimeSpan.Zero : Moment);

    /// <summary>Sends the operation until its outcome is certain, or time is up.</summary>
    /// <param name="position">An earlier position of the register; null if none is known.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<Outcome> RunAsync(Position? position, CancellationToken cancellationToken)
    {
        _since ??= position;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            while (HasTimeForATry && !cancellationToken.IsCancellationRequested)
            {
                await SendAsync(end.Token);
                if (await AnswerAsync(Min(times.ResendAfter(_silent), Left()), cancellationToken) is { } outcome)
                {
                    return outcome;
                }
            }

            // The silo has the same deadline. A short wait gives its last answer time to arrive.
            return await AnswerAsync(4 * Moment, CancellationToken.None) ?? Undecided();
        }
        finally
        {
            if (_sent.Count + _asked.Count > 0)
            {
                await end.CancelAsync();
                _sent.ForEach(Forget);
                _asked.ForEach(Forget);
            }
        }
    }

    private async Task SendAsync(CancellationToken cancellationToken)
    {
        if (!_isRead && _since is null && !await LocateAsync(cancellationToken))
        {
            return; // The position is not known, and a request without it could not be repeated.
        }

        if (Left() <= TimeSpan.Zero)
        {
            return; // No time is left after the search for the position.
        }

        var next = _isRead ? operation
            : IsAlone && operation.RetryPosition is null
                ? operation with { FirstPosition = _since, Overtaken = _overtaken }
            : operation with { RetryPosition = _since };
        _attempts++;
        var message = OperationMessage.From(next, Left());
        var verb = message.TimeToLive is not null ? RequestVerb.ExecuteExpiring
            : operation.Token is null ? RequestVerb.Execute
            : RequestVerb.ExecuteFenced;
        _sent.Add(AskAsync(new(verb, key.Text, message), cancellationToken));
    }

    private async Task<OutcomeMessage> AskAsync(RequestMessage request, CancellationToken cancellationToken)
    {
        var began = time.GetTimestamp();
        var answer = await routes.SendAsync(request, cancellationToken);
        if (!cancellationToken.IsCancellationRequested) // Otherwise the time is how long this client has waited.
        {
            times.Took(time.GetElapsedTime(began));
        }

        return answer;
    }

    /// <summary>Finds the register's position. This changes nothing, so it may fail or be late.</summary>
    private async Task<bool> LocateAsync(CancellationToken cancellationToken)
    {
        _locating++;
        _asked.Add(AskAsync(new(RequestVerb.Locate, key.Text), cancellationToken));
        var any = Task.WhenAny(_asked);
        var patience = Min(times.ResendAfter(_silent), Max(Left(), Moment));
        await ((Task)any).WaitAsync(patience, time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!any.IsCompleted)
        {
            _silent++;
            return false; // A later answer is still useful.
        }

        var locating = await any;
        _asked.Remove(locating);
        if (!locating.IsCompletedSuccessfully)
        {
            Forget(locating);
            ThrowIfForbidden(locating.Exception?.InnerException);
            _reason = locating.Exception?.InnerException?.Message ?? _reason;
            return false;
        }

        var message = await locating;
        _reason = message.Reason ?? _reason;
        _since = message.Kind == OutcomeKind.Applied ? message.Position?.ToPosition() : null;
        if (_since is not null)
        {
            routes.Stay();
        }

        return _since is not null;
    }

    /// <summary>
    /// Waits for the first certain outcome; null if there is none in time, or after the delay for a failed request.
    /// </summary>
    private async Task<Outcome?> AnswerAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        var began = time.GetTimestamp();
        _again = false;
        while (_sent.Count > 0 && !_again)
        {
            var any = Task.WhenAny(_sent);
            var left = Max(patience - time.GetElapsedTime(began), TimeSpan.Zero);
            await ((Task)any).WaitAsync(left, time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!any.IsCompleted)
            {
                _silent++;
                return null;
            }

            var done = await any;
            _sent.Remove(done);
            if ((done.IsCompletedSuccessfully ? Take(await done) : Lose(done)) is { } outcome)
            {
                return outcome;
            }

            patience = Min(patience, time.GetElapsedTime(began) + DelayAfter(_failures++));
        }

        if (!_again)
        {
            // Wait, so that the next request takes another route.
            var rest = _attempts == 0 ? Moment : patience - time.GetElapsedTime(began);
            await Task.Delay(Max(Min(rest, patience), TimeSpan.Zero), time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return null;
    }

    /// <summary>
    /// The delay after a failed request. It doubles with each failure, up to 16 times, to protect an overloaded
    /// cluster.
    /// </summary>
    public static TimeSpan DelayAfter(int before) => Moment * (1 << Math.Min(before, 4));

    /// <summary>Returns the outcome that an answer proves for the whole operation; null if it proves none.</summary>
    private Outcome? Take(OutcomeMessage message)
    {
        Position = message.Position?.ToPosition() ?? Position;
        Outcome outcome;
        try
        {
            outcome = message.ToOutcome();
        }
        catch (ArgumentException failure)
        {
            // A newer silo has sent an outcome that this client does not know. The operation may have been applied.
            (_lost, _reason) = (true, failure.Message);
            return null;
        }

        switch (outcome)
        {
            case Outcome.Applied { Final: true } or Outcome.Refused { Final: true }:
                return outcome;
            case Outcome.Unknown unknown:
                _unknown ??= unknown with { RetryPosition = _since ?? unknown.RetryPosition };
                return _sent.Count == 0 ? _unknown : null; // Another request may get a certain answer.
            case Outcome.Unavailable { Overtaken: true } when IsAlone:
                _since = Position;
                _again = _overtaken = true;
                routes.Stay();
                return null;
            case Outcome.Unavailable unavailable:
                _reason = unavailable.Reason;
                return null; // This says nothing about other requests, and another silo may reach a quorum.
            default:
                // Another request may still be applied. The next one finalizes the operation, if the register has room.
                return !IsAlone ? null
                    : operation.RetryPosition is { } since && outcome is not Outcome.Faulted
                    ? new Outcome.Unknown(operation.Id, since, Unfinalized)
                    : outcome;
        }
    }

    /// <summary>Records that a request ended without an answer.</summary>
    /// <exception cref="ArgumentException">
    /// The silo refused the operation before it proposed anything. Every silo would do the same.
    /// </exception>
    /// <exception cref="UnauthorizedAccessException">
    /// The caller may not use the register. Every silo would refuse it.
    /// </exception>
    private Outcome? Lose(Task<OutcomeMessage> done)
    {
        var failure = done.Exception?.InnerException;
        _reason = failure?.Message ?? "The call was cancelled.";
        if (failure is not (ArgumentException or UnauthorizedAccessException))
        {
            _lost = true;
            return null;
        }

        // This request had no effect. Another one may still have one: its silo may have other limits.
        if (_isRead || IsAlone)
        {
            ThrowIfForbidden(failure);
            throw new ArgumentException(failure.Message is UnknownVerb ? NoTimeToLive : failure.Message, failure);
        }

        return null;
    }

    /// <summary>Throws if access was denied: every silo would deny it.</summary>
    public static void ThrowIfForbidden(Exception? failure)
    {
        if (failure is UnauthorizedAccessException forbidden)
        {
            throw new UnauthorizedAccessException(forbidden.Message, forbidden);
        }
    }

    private Outcome Undecided() => _isRead || (IsAlone && operation.RetryPosition is null)
        ? new Outcome.Unavailable(_reason)
        : _unknown ?? new Outcome.Unknown(operation.Id, _since ?? ETag.Absent, _reason);

    /// <summary>
    /// Starts a call. If the call throws at once, as a client without a connection does, returns a failed task.
    /// </summary>
    public static Task<T> Begin<T>(Func<Task<T>> call)
    {
        try
        {
            return call();
        }
#pragma warning disable CA1031 // The task passes every exception on.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            return Task.FromException<T>(failure);
        }
    }

    /// <summary>Limits a wait to the time that is left; zero if none is left.</summary>
    public static TimeSpan Clamp(TimeSpan wait, TimeSpan left) => Max(Min(wait, left), TimeSpan.Zero);

    /// <summary>Ignores how a call ends.</summary>
    public static void Forget(Task task) => _ = task.ContinueWith(
        static late => late.Exception,
        CancellationToken.None,
        TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously,
        TaskScheduler.Default);

    private TimeSpan Left() => timeout - time.GetElapsedTime(_began);
}
