using CasPaxos.Changes;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Proposers;
using CasPaxos.Records;
using CasPaxos.Simulation;

namespace CasPaxos.Orleans.GrainStorage.Tests.Expiring;

/// <summary>
/// Silos with wrong clocks, pauses, late requests and retries write one register, beside a writer of release 0.8. The
/// clock may be lost. A judge knows the real time. Times are milliseconds.
/// </summary>
internal sealed class LifetimeRun(SimulationRandom random)
{
    private const long FaultsEnd = 600_000, DelayMax = 30_000, CalmStart = FaultsEnd + (2 * DelayMax), End = 900_000;

    private static readonly ChangeCatalog Catalog = new();
    private static readonly ExpirySettings Settings = ExpirySettings.OfRegisters;

    private readonly EventQueue _events = new();
    private readonly HashSet<OperationId> _applied = [];
    private readonly HashSet<string> _live = [];
    private readonly FencingToken? _token = random.Chance(0.5) ? new("lock", 1) : null;
    private ExpiryRecord _clock = new(Settings);
    private ushort _clockId = 1;
    private RegisterRecord _record = RegisterRecord.None;
    private string? _violation;
    private long? _deadline;
    private bool _mustExpire;
    private int _expired;

    private bool HasFaults => _events.Now < FaultsEnd;

    public static (string? Violation, int Expired) Run(long seed) => new LifetimeRun(new(seed)).Run();

    private (string?, int) Run()
    {
        foreach (var number in Enumerable.Range(0, random.Between(1, 3)))
        {
            var silo = new Silo($"{number}", HasRightTimer: random.Chance(0.5));
            _live.Add(silo.Name);
            Repeat(() => Look(silo), () => HasFaults && random.Chance(0.05) ? random.Between(1, 20_000) : 1000);
            Repeat(() => Call(silo), () => random.Between(1, HasFaults ? 8000 : 1000));
            Repeat(
                () => silo.Error += HasFaults ? random.Between(-20_000, 20_000) : 0, () => random.Between(1, 30_000));
        }

        Repeat(LoseClock, () => random.Between(1, 400_000));
        _events.After(CalmStart, () => _mustExpire = _deadline is not null);
        while (_violation is null && _events.RunNext())
        {
        }

        return (_violation ?? (_mustExpire ? "A counter in use has outlived its deadline." : null), _expired);
    }

    private void Repeat(Action action, Func<long> interval) => _events.After(interval(), () =>
    {
        if (_events.Now < End)
        {
            action();
            Repeat(action, interval);
        }
    });

    private void LoseClock()
    {
        if (HasFaults)
        {
            _clock = new(Settings);
            _clockId++;
        }
    }

    private void Look(Silo silo)
    {
        var now = silo.Read(_events.Now);
        var (timer, day) = silo.LookedAt ?? now;
        silo.Count = ExpiryClock.Count(silo.Count, now.Timer - timer, now.Day - day, _clock.Now, Settings.Step);
        _clock = ExpiryClock.Look(_clock, new(silo.Name, _live, Settings, silo.Count, HasJumped: false, default));
        silo.LookedAt = now;
        silo.Reading = new(_clockId, _clock.Now);
    }

    private void Call(Silo silo)
    {
        var write = random.Pick<Change>(new Change.Put("1"u8.ToArray()), new Change.Create("2"u8.ToArray()));
        var change = random.Chance(0.6) ? new Change.Read()
            : HasFaults && random.Chance(0.3) ? write
            : _token is not null && random.Chance(0.2) ? new Change.Fence()
            : (Change)new Change.Increment(1);
        var seconds = random.Chance(0.8) ? random.Between(1, 20) : default(int?);
        if (_record.Lifetime is { } lost && lost.Clock != _clockId && random.Chance(0.3))
        {
            // This is what the scan does.
            change = new Change.CompareAndSwap(_record.ETag, _record.Payload);
            seconds = lost.Seconds;
        }

        var operation = new Operation(new(random.NextGuid()), change, FirstPosition: _record.Position)
        {
            Token = _token,
            TimeToLive = seconds is { } time && LifetimeRules.Takes(change) ? TimeSpan.FromSeconds(time) : null,
        };
        if (HasFaults && random.Chance(0.1))
        {
            Apply(operation with { TimeToLive = null }, _events.Now, isOld: true);
            return;
        }

        Send(silo, operation);
        if (HasFaults && random.Chance(0.3))
        {
            var retry = operation.Retry(_record.Position);
            _events.After(random.NextDelay(1, DelayMax / 2), () => Send(silo, retry));
        }
    }

    private void Send(Silo silo, Operation operation)
    {
        var (now, calledAt) = (silo.Read(_events.Now), _events.Now);
        if (silo is not { Reading: { } reading, LookedAt: var (timer, day) })
        {
            return;
        }

        var elapsed = Math.Max(now.Timer - timer, now.Day - day);
        var lifetime = operation.TimeToLive is { } time ? LifetimeRules.Begin(time, reading, elapsed) : null;
        _events.After(
            HasFaults && random.Chance(0.1) ? random.NextDelay(0, DelayMax) : 0,
            () => Apply(operation with { Clock = reading, Lifetime = lifetime }, calledAt, isOld: false));
    }

    private void Apply(Operation operation, long calledAt, bool isOld)
    {
        // Release 0.8 takes the lifetime for a finalized operation.
        var seen = isOld && _record.Lifetime is not null
            ? _record with
            {
                Lifetime = null,
                Recent = _record.Recent.WithFinalized([LifetimeEntry.AddTo(_record)[^1]], _record.Version, most: 64),
            }
            : _record;
        var ballot = new Ballot(_events.Executed + 1, new(Guid.AllBitsSet));
        var proposal = Proposal.Build(seen, [new(0, operation)], Catalog, ballot: ballot);
        var before = _record;
        _record = RecordCodec.Decode(RecordCodec.Encode(proposal.Record).Bytes);

        var change = operation.Change;
        var isApplied = proposal.Outcomes[0].Outcome is Outcome.Applied { Recovered: false } && !change.IsRead;
        if (_record.Version - before.Version > (isApplied ? 1 : 0))
        {
            Require(_events.Now >= _deadline, $"It is deleted at {_events.Now}, but its deadline is {_deadline}.");
            Require(proposal.NeedsAccept, "The deletion is not stored.");
            _deadline = null;
            _mustExpire = false;
            _expired++;
        }

        if (isApplied)
        {
            Require(_applied.Add(operation.Id), "An operation is applied twice.");
            var given = calledAt + (long?)operation.TimeToLive?.TotalMilliseconds;
            _deadline = isOld || change is not (Change.Increment or Change.Fence) ? given : _deadline ?? given;
        }

        Require(_record.Lifetime is null == _deadline is null, $"{change} has left a wrong deadline.");
        Require(before.Fence is null || _record.Fence is not null, "The fence is gone.");
    }

    private void Require(bool holds, string violation) => _violation ??= holds ? null : violation;

    /// <summary>One of its two clocks is right, and the other one jumps.</summary>
    private sealed record Silo(string Name, bool HasRightTimer)
    {
        public long Error { get; set; }

        public long Count { get; set; }

        public (long Timer, long Day)? LookedAt { get; set; }

        public ClockReading? Reading { get; set; }

        public (long Timer, long Day) Read(long now) => HasRightTimer ? (now, now + Error) : (now + Error, now);
    }
}
