using CasPaxos.Changes;
using CasPaxos.Orleans.Routing;
using CasPaxos.Orleans.Wire;

namespace CasPaxos.Orleans.Tests;

/// <summary>Silos whose answers depend on the number of the try.</summary>
internal sealed class ScriptedRoutes(Func<int, Task<OutcomeMessage>> answer)
    : RegisterRoutes(null!, hash: 0)
{
    /// <summary>The shortest time after which a request is sent again.</summary>
    public static readonly TimeSpan ResendAfter = TimeSpan.FromSeconds(0.2);

    private readonly RecordingTime _time = new();
    private readonly TaskCompletionSource _askedAgain = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>How long the sender wanted to wait, each time.</summary>
    public List<TimeSpan> Waits => _time.Waits;

    public List<OperationMessage> Sent { get; } = [];

    public int Located { get; private set; }

    /// <summary>How often the sender has asked to use the same silo again.</summary>
    public int Stays { get; private set; }

    public Position? Position { get; init; }

    public int SilentLocates { get; init; }

    public TimeSpan LocateDelay { get; init; }

    public bool Throws { get; init; }

    public Task<Outcome> DeliverAsync(
        Change change,
        Position? position,
        ETag? retrySince = null,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        var operation = new Operation(new OperationId(Guid.NewGuid()), change, retrySince);
        var sender = new OperationSender(
            this, new("scripted"), operation, timeout ?? TimeSpan.FromSeconds(60), new(ResendAfter, _time), _time);
        return sender.RunAsync(position, cancellationToken);
    }

    public override Task<OutcomeMessage> SendAsync(RequestMessage request, CancellationToken cancellationToken)
    {
        if (request.Operation is not { } operation)
        {
            return LocateAsync(Located++);
        }

        Sent.Add(operation);
        return answer(Sent.Count - 1);
    }

    public override void Stay() => Stays++;

    private Task<OutcomeMessage> LocateAsync(int attempt)
    {
        var known = new Outcome.Applied(ETag.Absent, Snapshot.Absent);
        return LocateDelay > TimeSpan.Zero ? LocateLateAsync(known, attempt)
            : Throws ? throw new InvalidOperationException("not connected")
            : attempt < SilentLocates ? Silence()
            : Position is { } position
            ? Task.FromResult(OutcomeMessage.From(known, position))
            : Task.FromResult(OutcomeMessage.From(new Outcome.Unavailable("nobody knows"), null));
    }

    /// <summary>No answer comes before the second question, however late the timer of the sender fires.</summary>
    private async Task<OutcomeMessage> LocateLateAsync(Outcome known, int attempt)
    {
        if (attempt > 0)
        {
            _askedAgain.TrySetResult();
        }

        var answered = await LateAsync(known, LocateDelay, Position);
        await _askedAgain.Task;
        return answered;
    }

    /// <summary>Never answers.</summary>
    public static Task<OutcomeMessage> Silence() => new TaskCompletionSource<OutcomeMessage>().Task;

    /// <summary>Answers after a delay.</summary>
    public static async Task<OutcomeMessage> LateAsync(Outcome outcome, TimeSpan delay, Position? position = null)
    {
        await Task.Delay(delay);
        return OutcomeMessage.From(outcome, position);
    }

    /// <summary>
    /// Records how long the callers wanted to wait. Its timers are real, but each lets only its due time pass, so a
    /// stall of the machine costs the sender nothing.
    /// </summary>
    private sealed class RecordingTime : TimeProvider
    {
        private const long TicksPerLook = 100; // So that even a sender that never waits reaches its timeout.

        private long _ticks;

        public List<TimeSpan> Waits { get; } = [];

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Interlocked.Add(ref _ticks, TicksPerLook);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Waits.Add(dueTime);
            return base.CreateTimer(Fire, state, dueTime, period);

            void Fire(object? given)
            {
                Interlocked.Add(ref _ticks, dueTime.Ticks);
                callback(given);
            }
        }
    }
}
