using CasPaxos.Changes;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans;

/// <summary>
/// Orleans' reminder table in registers. Each reminder has its own, which is changed by compare-and-swap. See
/// <see cref="ReminderKeys"/>.
/// </summary>
/// <remarks>
/// Cost: to read one reminder takes one read. A change takes one round trip and one commit at each database if this
/// silo made the previous change. Otherwise it takes two of each, and a read. To read all reminders of a grain or of a
/// range of the ring takes one scan of the databases for every 1,000 reminders, without a commit.
/// </remarks>
internal sealed partial class CasPaxosReminderTable(
    IRegisterClient registers, string serviceId, TimeLimit timeout, ILogger logger) : IReminderTable, IDisposable
{
    private readonly ReminderKeys _keys = new(serviceId);
    private readonly ProviderCalls _calls = new("The reminder table");

    /// <summary>
    /// True during a move: a removal leaves an empty register, so that no copy from the source can undo it.
    /// </summary>
    public bool LeavesMarkers { get; init; }

    public RangeReads RangeReads { get; init; } = new(services: null);

    /// <summary>Gets the reminders that owe their first tick, before Orleans' service plans them.</summary>
    /// <remarks>The second argument is true for one that was just written, and false for one in a listing.</remarks>
    public Action<ReminderEntry, bool>? OnFirstTickOwed { get; set; }

    /// <summary>Gets the reminders with a stored tick that was missed, and its time, when Orleans loads them.</summary>
    public Action<ReminderEntry, DateTime>? OnTickMissed { get; set; }

    /// <summary>Throws for a reminder that Orleans would refuse only after it has been stored.</summary>
    public static void RequirePeriod(ReminderEntry entry)
    {
        if (entry.Period <= TimeSpan.Zero)
        {
            throw new ArgumentOutOfRangeException(
                nameof(entry),
                $"Reminder '{entry.ReminderName}' has the period {entry.Period}, which must be greater than zero. " +
                "Nothing was changed. For a single tick, choose a long period, and unregister it in that tick.");
        }
    }

    /// <summary>Leaves out the reminders without a period. Orleans would load no other of their range.</summary>
    public ReminderTableData OnlyRunnable(ReminderTableData range)
    {
        foreach (var row in range.Reminders.Where(static row => row.Period <= TimeSpan.Zero))
        {
            LogUnreadable(
                $"Reminder '{row.ReminderName}' of grain {row.GrainId} has the period {row.Period}. Unregister it, " +
                "or register it again with a period greater than zero.");
        }

        return new(range.Reminders.Where(static row => row.Period > TimeSpan.Zero));
    }

    public Task StartAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    /// <summary>Cancels the calls in flight, and all later ones.</summary>
    public Task StopAsync(CancellationToken cancellationToken = default) => _calls.EndAsync();

    public Task<ReminderTableData> ReadRows(GrainId grainId) => ReadRows(grainId, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(GrainId grainId, CancellationToken cancellationToken) => _calls.RunAsync(
        async stop =>
        {
            var found = new List<ReminderEntry>();
            await ReadAsync(new ListQuery(_keys.PrefixOf(grainId)), found, owing: null, stop);
            return new ReminderTableData(found);
        },
        cancellationToken);

    public Task<ReminderTableData> ReadRows(uint begin, uint end) => ReadRows(begin, end, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(uint begin, uint end, CancellationToken cancellationToken) =>
        RangeReads.RunAsync(begin, end, onSilentTeam => _calls.RunAsync(
            async stop =>
            {
                var found = new List<ReminderEntry>();
                var owing = RangeReads.IsService ? new List<(ReminderRecord, ReminderEntry)>() : null;
                if (onSilentTeam is not null && Obstacle is not null)
                {
                    // Orleans' service would never start, and its callers would wait instead of learning the reason.
                    return new ReminderTableData(found);
                }

                // During a move, a missing marker would bring a removed reminder back from the source.
                var all = new ListQuery(_keys.Prefix)
                {
                    OnSilentTeam = LeavesMarkers || onSilentTeam is null ? null : onSilentTeam + LogLeftOut,
                };

                // The ring has no end: a range can cross zero, and a range from a place to itself is the whole ring.
                if (begin < end)
                {
                    var range = all with { After = _keys.Behind(begin), Through = _keys.Behind(end) };
                    await ReadAsync(range, found, owing, stop);
                }
                else
                {
                    await ReadAsync(all with { After = _keys.Behind(begin) }, found, owing, stop);
                    await ReadAsync(all with { Through = _keys.Behind(end) }, found, owing, stop);
                }

                owing?.ForEach(ReportOwed);
                return OnlyRunnable(new(found));
            },
            cancellationToken));

    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) =>
        ReadRow(grainId, reminderName, CancellationToken.None);

    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName, CancellationToken cancellationToken) =>
        _calls.RunAsync(
            async stop =>
            {
                var key = _keys.Of(grainId, reminderName);
                var seen = await registers.ReadAsync(key, timeout, stop);
                return HasReminder(seen) ? ReminderRecord.Decode(key, seen.Payload) : null;
            },
            cancellationToken);

    public Task<string?> UpsertRow(ReminderEntry entry) => UpsertRow(entry, CancellationToken.None);

    public Task<string?> UpsertRow(ReminderEntry entry, CancellationToken cancellationToken) =>
        _calls.RunAsync(stop => UpsertAsync(entry, stop), cancellationToken);

    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) =>
        RemoveRow(grainId, reminderName, eTag, CancellationToken.None);

    public Task<bool> RemoveRow(
        GrainId grainId, string reminderName, string eTag, CancellationToken cancellationToken) =>
        _calls.RunAsync(stop => RemoveAsync(_keys.Of(grainId, reminderName), eTag, stop), cancellationToken);

    public Task TestOnlyClearTable() => TestOnlyClearTable(CancellationToken.None);

    public Task TestOnlyClearTable(CancellationToken cancellationToken) => _calls.RunAsync(
        async stop =>
        {
            await foreach (var register in registers.ListAllAsync(_keys.Prefix, stop))
            {
                await registers.RemoveAsync(register.Key, timeout, stop);
            }

            return true;
        },
        cancellationToken);

    /// <summary>Stores a reminder of another table with its ETag. Returns false if it has a register.</summary>
    public Task<bool> TryCopyAsync(ReminderEntry entry, CancellationToken cancellationToken)
    {
        var copy = ReminderRecord.From(entry);
        var value = (copy with { ETag = entry.ETag ?? copy.ETag }).Encode();
        return TryCreateAsync(_keys.Of(entry.GrainId, entry.ReminderName), value, cancellationToken);
    }

    /// <summary>True if the reminder is stored unchanged, and no tick of it is known to have ended.</summary>
    public Task<bool> OwesFirstTickAsync(ReminderEntry entry, CancellationToken cancellationToken) => AmendAsync(
        entry.GrainId, entry.ReminderName, record => Owes(record, entry) ? record : null, cancellationToken);

    /// <summary>Stores that the first tick has come.</summary>
    public Task SettleFirstTickAsync(ReminderEntry entry, CancellationToken cancellationToken) => AmendAsync(
        entry.GrainId,
        entry.ReminderName,
        record => Owes(record, entry) ? record with { OwesFirstTick = false } : null,
        cancellationToken);

    /// <summary>Stores a missed tick, unless one is stored. False if the reminder is gone, or begins later.</summary>
    public Task<bool> StoreMissedTickAsync(GrainId grain, string name, DateTime time, CancellationToken stop) =>
        AmendAsync(
            grain, name, one => one.StartAt <= time ? one with { MissedTick = one.MissedTick ?? time } : null, stop);

    /// <summary>Removes the missed tick. Of several callers, only one gets true.</summary>
    public Task<bool> TakeMissedTickAsync(GrainId grain, string name, CancellationToken stop) =>
        AmendAsync(grain, name, static one => one.MissedTick is null ? null : one with { MissedTick = null }, stop);

    /// <summary>Stores the marker of a removal, unless the reminder has a register.</summary>
    public Task TryMarkAsync(GrainId grainId, string reminderName, CancellationToken cancellationToken) =>
        TryCreateAsync(_keys.Of(grainId, reminderName), [], cancellationToken);

    /// <summary>Deletes the markers of a move that has ended.</summary>
    public async Task DeleteMarkersAsync(CancellationToken cancellationToken)
    {
        var all = registers.ListReadableAsync(
            new ListQuery(_keys.Prefix) { WithValues = true }, static _ => { }, cancellationToken);
        await foreach (var marker in all.Where(static one => one.Value.IsEmpty))
        {
            await registers.DecideAsync(marker.Key, new Change.Delete(marker.ETag), timeout, cancellationToken);
        }
    }

    /// <summary>Cancels the calls in flight, and all later ones. A second call has no effect.</summary>
    public void Dispose() => _calls.Dispose();

    /// <summary>Why no reminder can run until replicas are replaced; null if they can, or during a move.</summary>
    private string? Obstacle => LeavesMarkers ? null : registers.Find<HostedRegisters>()?.Needs.Obstacle;

    private static bool HasReminder(Snapshot seen) => seen.Exists && !seen.Payload.IsEmpty;

    private static bool Owes(ReminderRecord record, ReminderEntry entry) =>
        record.OwesFirstTick && record.ETag == entry.ETag;

    private void ReportOwed((ReminderRecord Record, ReminderEntry Entry) owing)
    {
        if (owing.Record.OwesFirstTick)
        {
            OnFirstTickOwed?.Invoke(owing.Entry, false);
        }
        else if (owing.Record.MissedTick is { } time)
        {
            OnTickMissed?.Invoke(owing.Entry, time);
        }
    }

    /// <summary>
    /// Changes what a reminder owes. Its ETag stays, because the grain may hold it. Returns false if the reminder is
    /// gone, or if the function returns null. An equal record is not written.
    /// </summary>
    private Task<bool> AmendAsync(
        GrainId grain, string name, Func<ReminderRecord, ReminderRecord?> amend, CancellationToken cancellationToken) =>
        _calls.RunAsync(
            async stop =>
            {
                var key = _keys.Of(grain, name);
                var seen = await registers.ReadAsync(key, timeout, stop);
                while (HasReminder(seen) && ReminderRecord.Read(key, seen.Payload) is var old && amend(old) is { } next)
                {
                    var change = new Change.CompareAndSwap(seen.ETag, next.Encode());
                    if (next == old
                        || await registers.DecideAsync(key, change, timeout, stop) is not Outcome.Refused refused)
                    {
                        return true;
                    }

                    seen = refused.Current;
                }

                return false;
            },
            cancellationToken);

    private Task<bool> TryCreateAsync(RegisterKey key, byte[] value, CancellationToken cancellationToken) =>
        _calls.RunAsync(
            async stop => await registers.DecideAsync(key, new Change.Create(value), timeout, stop) is Outcome.Applied,
            cancellationToken);

    private async Task<string?> UpsertAsync(ReminderEntry entry, CancellationToken cancellationToken)
    {
        RequirePeriod(entry);
        if (Obstacle is { } obstacle)
        {
            throw new NotSupportedException($"Reminder '{entry.ReminderName}' would never run. {obstacle}");
        }

        // What a tool copies into the table has had its first tick.
        var made = ReminderRecord.From(entry) with { OwesFirstTick = RangeReads.IsService };
        var key = _keys.Of(entry.GrainId, entry.ReminderName);
        var seen = await registers.ReadSeenAsync(key, timeout, cancellationToken);
        while (true)
        {
            if (HasReminder(seen))
            {
                _ = ReminderRecord.Decode(key, seen.Payload); // Throws for a newer format.
            }

            var change = new Change.CompareAndSwap(seen.ETag, made.Encode());
            switch (await registers.DecideAsync(key, change, timeout, cancellationToken))
            {
                case Outcome.Applied:
                    if (made.OwesFirstTick)
                    {
                        OnFirstTickOwed?.Invoke(made.ToEntry(key), true);
                    }

                    return made.ETag;
                case Outcome.Refused refused:
                    seen = refused.Current;
                    break;
            }
        }
    }

    private async Task<bool> RemoveAsync(RegisterKey key, string eTag, CancellationToken cancellationToken)
    {
        var seen = await registers.ReadAsync(key, timeout, cancellationToken);
        while (HasReminder(seen) && ReminderRecord.Decode(key, seen.Payload).ETag == eTag)
        {
            Change change = LeavesMarkers
                ? new Change.CompareAndSwap(seen.ETag, ReadOnlyMemory<byte>.Empty)
                : new Change.Delete(seen.ETag);
            if (await registers.DecideAsync(key, change, timeout, cancellationToken) is not Outcome.Refused refused)
            {
                return true;
            }

            seen = refused.Current;
        }

        return false;
    }

    /// <summary>
    /// Reads the reminders of a listing. Unreadable ones are skipped and logged, so that the others still work.
    /// </summary>
    private async Task ReadAsync(
        ListQuery query,
        List<ReminderEntry> found,
        List<(ReminderRecord, ReminderEntry)>? owing,
        CancellationToken cancellationToken)
    {
        var readable = registers.ListReadableAsync(
            query with { WithValues = true },
            skipped => LogUnreadable($"Register '{skipped.Key}': {skipped.Problem}"),
            cancellationToken);
        await foreach (var register in readable.Where(static one => !one.Value.IsEmpty))
        {
            try
            {
                var record = ReminderRecord.Read(register.Key, register.Value);
                var entry = record.ToEntry(register.Key);
                if (_keys.Of(entry.GrainId, entry.ReminderName) != register.Key)
                {
                    // It would run on the silo that owns this key's place on the ring, and a copy would run twice.
                    throw new InvalidDataException(
                        $"Register '{register.Key}' contains reminder '{entry.ReminderName}' of grain " +
                        $"{entry.GrainId}, which belongs in another register.");
                }

                found.Add(entry);
                if (record.OwesFirstTick || record.MissedTick is not null)
                {
                    owing?.Add((record, entry));
                }
            }
            catch (InvalidDataException failure)
            {
                LogUnreadable(failure.Message);
            }
        }
    }

    [LoggerMessage(3007, LogLevel.Error, "A reminder cannot be read, and does not run until it can. {Problem}")]
    private partial void LogUnreadable(string problem);

    [LoggerMessage(3023, LogLevel.Warning, "The reminders of a shard are not loaded until it answers. {Problem}")]
    private partial void LogLeftOut(string problem);
}
