using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>One silo's access to the expiry clock of a storage (rule E4). Times are milliseconds.</summary>
internal sealed class ExpiryKeeper(
    ExpirySettings settings, UpdateExpiry update, IRegisterClient registers, IExpirySilo silo, TimeProvider time)
{
    /// <summary>When each grain type whose states expire was last seen on a live silo. Only the looks use it.</summary>
    private readonly Dictionary<string, long> _seenAt = [];

    private volatile Reading? _last;

    // Only the looks use these, one after the other.
    private Moment? _counted;
    private long _count;
    private bool _hasJumped;
    private (long Since, long Milliseconds) _waits = (time.GetTimestamp(), 0);

    public ExpirySettings Settings => settings;

    public IExpirySilo Silo => silo;

    /// <summary>The record at the last reading; null before the first.</summary>
    public ExpiryRecord? Last => _last?.Record;

    /// <summary>True if a team did not answer at the last look.</summary>
    public bool LacksTeam { get; private set; }

    /// <summary>
    /// Returns a stamp for a use that begins now. A stamp that is too late only keeps a state longer. So it takes the
    /// faster of the two clocks, and needs no new reading: a silent team 0 must not stop the states of other teams.
    /// </summary>
    public long Estimate()
    {
        var (record, began) = _last ?? throw new InvalidOperationException("The clock has not been read yet.");
        var (byTimer, byDay) = Between(began, NewMoment());
        return record.Now + Math.Max(byTimer, byDay);
    }

    /// <summary>Enters this silo in the record, and advances the clock if it may.</summary>
    public async Task LookAsync(CancellationToken cancellationToken)
    {
        // Use renews only states. So only their clock depends on shards, classes, and on Orleans' time of day.
        var isOfStates = !settings.IsOfRegisters;
        LacksTeam = isOfStates && !await AllTeamsAnswerAsync(cancellationToken);
        var isUnusable = isOfStates && (AwaitsClass() || LacksTeam);
        await ChangeAsync(
            record =>
            {
                var now = NewMoment();
                var (byTimer, byDay) = Between(_counted ?? now, now);

                // Nobody can use or renew the states of a silent team or an absent class, so they must not age.
                _count = isUnusable ? record.Now : ExpiryClock.Count(_count, byTimer, byDay, record.Now, settings.Step);
                _counted = now;
                _hasJumped |= isOfStates && Math.Abs(byDay - byTimer) > ExpiryClock.Jump;
                var look = new ClockLook(silo.Self, silo.ListLive(), settings, _count, _hasJumped, now.Day)
                {
                    MissingTypes = [.. settings.ListProtectedTypes().Where(type => !silo.HasType(type))],
                };
                return ExpiryClock.Look(record, look);
            },
            cancellationToken);
        _hasJumped = false;
    }

    public Task<ExpiryRecord> ReadAsync(CancellationToken cancellationToken) =>
        ChangeAsync(static record => record, cancellationToken);

    /// <summary>Changes the record, unless the function returns the same object. The function may run again.</summary>
    public async Task<ExpiryRecord> ChangeAsync(
        Func<ExpiryRecord, ExpiryRecord> change, CancellationToken cancellationToken)
    {
        var (began, after) = (NewMoment(), default(ExpiryRecord));
        await update(
            found =>
            {
                var all = found ?? ExpiryRecords.None;
                var before = all.Find(settings) ?? new(settings);
                after = change(before);
                return ReferenceEquals(after, before) ? null : all.With(after);
            },
            cancellationToken);
        _last = new(after!, began);
        return after!;
    }

    /// <summary>Says why this silo must not sweep by a record; null if it may.</summary>
    public string? FindRest(ExpiryRecord record) => ExpiryClock.FindRest(record, settings, silo.ListLive());

    /// <summary>True if the last silo with some class has left recently (rule F15). It may only restart.</summary>
    private bool AwaitsClass()
    {
        var now = time.GetTimestamp();
        var present = silo.ListTypes()
            .Where(type => settings.Rules.Any(rule => rule.Age > TimeSpan.Zero && (rule.Type ?? type) == type))
            .ToHashSet();
        foreach (var type in present)
        {
            _seenAt[type] = now;
        }

        // A worker that comes and goes all day must not slow the clock for all other classes.
        if (time.GetElapsedTime(_waits.Since, now) >= TimeSpan.FromDays(1))
        {
            _waits = (now, 0);
        }

        var isAway = _seenAt.Any(
            one => !present.Contains(one.Key) && time.GetElapsedTime(one.Value, now) < GrainPresence.UsualPatience);
        return isAway && (_waits.Milliseconds += settings.Step) < GrainPresence.UsualPatience.TotalMilliseconds;
    }

    /// <summary>The clock is on team 0 alone, but a listing needs a quorum of each team that has states.</summary>
    private async Task<bool> AllTeamsAnswerAsync(CancellationToken cancellationToken)
    {
        try
        {
            // It begins behind the states. Otherwise each store would first pass all that it has recently erased.
            var behind = new RegisterKey($"{settings.DataPrefix}\U0010FFFF");
            await registers.ListAsync(
                new(settings.DataPrefix) { After = behind, Limit = 1, IsProbe = true }, cancellationToken);
            return true;
        }
        catch (Exception failure) when (Outages.IsOutage(failure) || failure is AcceptorUnavailableException)
        {
            return false;
        }
    }

    private Moment NewMoment() => new(time.GetTimestamp(), time.GetUtcNow());

    private (long ByTimer, long ByDay) Between(Moment from, Moment to) => (
        (long)time.GetElapsedTime(from.Timer, to.Timer).TotalMilliseconds,
        (long)(to.Day - from.Day).TotalMilliseconds);

    private readonly record struct Moment(long Timer, DateTimeOffset Day);

    private sealed record Reading(ExpiryRecord Record, Moment Began);
}
