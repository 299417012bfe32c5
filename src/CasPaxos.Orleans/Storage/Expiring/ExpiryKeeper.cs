using CasPaxos.Orleans.Direct.Expiry;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>One silo's access to the expiry clock of a storage (rule E4). Times are milliseconds.</summary>
internal sealed class ExpiryKeeper(ExpirySettings settings, UpdateExpiry update, IExpirySilo silo, TimeProvider time)
{
    private volatile Reading? _last;

    // Only the looks use these, one after the other.
    private Moment? _counted;
    private long _count;
    private bool _hasJumped;

    public ExpirySettings Settings => settings;

    public IExpirySilo Silo => silo;

    /// <summary>The record at the last reading; null before the first.</summary>
    public ExpiryRecord? Last => _last?.Record;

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
        await ChangeAsync(
            record =>
            {
                var now = NewMoment();
                var (byTimer, byDay) = Between(_counted ?? now, now);
                (_counted, _count) = (now, ExpiryClock.Count(_count, byTimer, byDay, record.Now, settings.Step));
                _hasJumped |= Math.Abs(byDay - byTimer) > ExpiryClock.Jump;
                return ExpiryClock.Look(record, new(silo.Self, silo.ListLive(), settings, _count, _hasJumped, now.Day));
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

    private Moment NewMoment() => new(time.GetTimestamp(), time.GetUtcNow());

    private (long ByTimer, long ByDay) Between(Moment from, Moment to) => (
        (long)time.GetElapsedTime(from.Timer, to.Timer).TotalMilliseconds,
        (long)(to.Day - from.Day).TotalMilliseconds);

    private readonly record struct Moment(long Timer, DateTimeOffset Day);

    private sealed record Reading(ExpiryRecord Record, Moment Began);
}
