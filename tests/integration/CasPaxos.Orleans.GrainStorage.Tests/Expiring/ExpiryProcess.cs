using System.Text.Json;
using CasPaxos.Changes;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Roots;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Coordinating;

namespace CasPaxos.Orleans.GrainStorage.Tests.Expiring;

/// <summary>A simulated silo or command line: its threads, its two clocks, and its way to the registers.</summary>
internal sealed class ExpiryProcess : IRegisterClient, IHasParts
{
    public static readonly RegisterKey ClockKey = new("expiry");

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(0.2);

    /// <summary>How long an operation waits for a silent team.</summary>
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(5);

    /// <summary>All silos read the same record many times between two changes.</summary>
    [ThreadStatic]
    private static (ReadOnlyMemory<byte> Payload, ExpiryRecords? Records) _decoded;

    private readonly EventQueue _events;
    private readonly ExpiryStore _store;
    private readonly ExpiryJudge _judge;
    private long _listedAt;

    /// <param name="events">The true time.</param>
    /// <param name="store">The registers.</param>
    /// <param name="judge">The judge.</param>
    /// <param name="rates">The speeds of its timer, and of its time of day.</param>
    public ExpiryProcess(EventQueue events, ExpiryStore store, ExpiryJudge judge, (double Timer, double Day) rates)
    {
        (_events, _store, _judge, Threads) = (events, store, judge, new(events, rates.Timer));
        Time = new Clocks(this, rates.Day);
        Parts = new PartStore(this, this) { NextRandom = () => events.Executed };
    }

    public SimulatedProcess Threads { get; }

    public TimeProvider Time { get; }

    public PartStore Parts { get; }

    public bool IsOperator { get; init; }

    /// <summary>The age of its setting.</summary>
    public TimeSpan Age { get; init; }

    /// <summary>By how much its time of day is wrong.</summary>
    public TimeSpan Offset { get; set; }

    /// <summary>Its requests are lost.</summary>
    public bool IsCutOff { get; set; }

    /// <summary>It reaches the states, but not the clock, which is on another team.</summary>
    public bool LacksClock { get; set; }

    /// <summary>It does not reach team 1.</summary>
    public bool LacksTeam { get; set; }

    /// <summary>Says which answers it does not get; null for none.</summary>
    public Func<RegisterKey, Change, bool>? LosesAnswer { get; set; }

    /// <summary>The ETag in its last answer.</summary>
    public ETag LastSeen { get; private set; }

    public static int TeamOf(RegisterKey key) => key.Text.Contains("/far", StringComparison.Ordinal) ? 1 : 0;

    public async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        if (operation.Change is Change.Delete && key.Text.StartsWith("grains/", StringComparison.Ordinal)
            && _judge.RestsSince < _listedAt)
        {
            _judge.Fail($"{key} is deleted by a listing that began while expiry must rest");
        }

        var (sentAt, isSilent) = (_events.Now, LacksTeam && TeamOf(key) == 1);
        var outcome = await CallAsync(
            () => _store.Execute(this, key, operation, sentAt),
            isLost: isSilent || (LacksClock && key == ClockKey),
            isSilent ? Deadline : Patience);
        outcome = LosesAnswer?.Invoke(key, operation.Change) == true ? null : outcome;
        LastSeen = (outcome as Outcome.Applied)?.ETag ?? default;
        return outcome ?? (operation.Change.IsRead
            ? new Outcome.Unavailable("No answer.")
            : new Outcome.Unknown(operation.Id, default, "No answer."));
    }

    public async Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
    {
        _listedAt = query.WithValues ? _events.Now : _listedAt;
        var isSilent = LacksTeam && query.Team != 0 && query.Prefix.StartsWith("grains/", StringComparison.Ordinal);
        var page = await CallAsync(() => _store.List(query), isLost: isSilent && query.OnSilentTeam is null, Patience)
            ?? throw ToException(ClockKey, null);
        return (isSilent ? 0 : query.Team) is { } team
            ? page with { Registers = [.. page.Registers.Where(one => TeamOf(one.Key) == team)] }
            : page;
    }

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        throw new InvalidOperationException("Expiry must not use stale reads.");

    public Exception ToException(RegisterKey key, Outcome? outcome) =>
        new RegisterUnavailableException(key, new("No answer."));

    /// <summary>Does what a system record does.</summary>
    public async Task UpdateAsync(Func<ExpiryRecords?, ExpiryRecords?> change, CancellationToken cancellationToken)
    {
        while (true)
        {
            var found = (await this.GetAsync(ClockKey, cancellationToken) as Outcome.Applied)?.Current
                ?? throw ToException(ClockKey, null);
            var outcome = change(Decode(found)) is { } next
                ? await this.CompareAndSwapAsync(ClockKey, found.ETag, Documents.Write(next), cancellationToken)
                : null;
            if (outcome is not Outcome.Refused)
            {
                _ = outcome is null or Outcome.Applied ? outcome : throw ToException(ClockKey, outcome);
                return;
            }
        }
    }

    /// <exception cref="JsonException">The record does not survive its encoding.</exception>
    public static ExpiryRecords? Decode(Snapshot register)
    {
        if (!_decoded.Payload.Equals(register.Payload))
        {
            var records = register.Exists ? Documents.Read<ExpiryRecords>(register.Payload.Span) : null;
            _decoded = (register.Payload, records);
        }

        return _decoded.Records;
    }

    private async Task<T?> CallAsync<T>(Func<T?> serve, bool isLost, TimeSpan patience)
        where T : class
    {
        var answer = new TaskCompletionSource<T?>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var timer = Time.CreateTimer(_ => answer.TrySetResult(null), null, patience, Timeout.InfiniteTimeSpan);
        if (!IsCutOff && !isLost)
        {
            _store.Inner.Transmit(() => Answer(serve()));
        }

        return await answer.Task;

        void Answer(T? result) => _store.Inner.Transmit(() => answer.TrySetResult(result));
    }

    /// <summary>The time of day goes on while the machine is suspended, and the timer does not.</summary>
    private sealed class Clocks(ExpiryProcess process, double rate) : TimeProvider
    {
        private readonly TimeProvider _timer = process.Threads.Clock;

        public override long TimestampFrequency => _timer.TimestampFrequency;

        public override long GetTimestamp() => _timer.GetTimestamp();

        public override DateTimeOffset GetUtcNow() =>
            DateTimeOffset.UnixEpoch.AddTicks((long)(process._events.Now * rate)) + process.Offset;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            _timer.CreateTimer(_ => new Task(() => callback(state)).Start(process.Threads), null, dueTime, period);
    }
}
