using System.Text.Json;
using CasPaxos.Changes;
using CasPaxos.Records;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers;

/// <summary>The expiry clock of a cluster's registers. The first write with a time to live creates it.</summary>
/// <param name="Clock">Silos advance it.</param>
/// <param name="Prefixes">Cover each key that has had a time to live. Only these are scanned.</param>
/// <param name="Silos">What the silos share about the clock and the scan.</param>
internal sealed record LifetimeRecord(ClockReading Clock, IReadOnlyList<string> Prefixes, JsonElement? Silos = null)
{
    private const int PrefixesMax = 32;

    public bool Covers(RegisterKey key) => Prefixes.Any(one => key.Text.StartsWith(one, StringComparison.Ordinal));

    /// <summary>Adds the first segment of a key. The empty prefix, which covers all, replaces the others.</summary>
    public LifetimeRecord Cover(RegisterKey key)
    {
        var segment = key.Text[..(key.Text.AsSpan().IndexOfAny('/', ':') + 1)];
        return Covers(key) ? this
            : this with { Prefixes = segment is "" || Prefixes.Count >= PrefixesMax ? [""] : [.. Prefixes, segment] };
    }
}

/// <summary>One client's access to the <see cref="LifetimeRecord"/> (rule E9). Safe for concurrent use.</summary>
internal sealed class Lifetimes(RegisterClient client)
{
    /// <summary>An older reading gives no stamp. So a clock that jumps ahead cannot make a register last.</summary>
    private const long FreshMilliseconds = 5 * LifetimeRules.Step;

    private readonly SystemRecord<LifetimeRecord> _record = new(client, "lifetimes");
    private volatile Reading? _last;

    /// <summary>The record at the last reading; null if none has found it.</summary>
    public LifetimeRecord? Last => _last?.Record;

    /// <summary>Says why a key can have no time to live, by what only the host knows; null if it can.</summary>
    public Func<RegisterKey, string?> FindRefusal { get; set; } = static _ => null;

    public Task<LifetimeRecord?> ReadAsync(CancellationToken stop) => UpdateAsync(static record => record, stop);

    /// <summary>Changes the record, unless the function returns the same object. The function may run again.</summary>
    /// <returns>Null if the cluster has no record.</returns>
    /// <exception cref="RegisterException">No quorum has answered.</exception>
    public async Task<LifetimeRecord?> UpdateAsync(
        Func<LifetimeRecord, LifetimeRecord> change, CancellationToken stop) =>
        (await TakeReadingAsync(change, stop))?.Record;

    /// <summary>Executes an operation with the last reading, and with a stamp if it has a time to live.</summary>
    /// <exception cref="ArgumentException">The key can have no time to live, or not this one.</exception>
    public Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken stop) =>
        operation.TimeToLive is { } time && LifetimeRules.Takes(operation.Change)
            ? StampAndExecuteAsync(key, operation, time, timeout, stop)
            : client.ExecuteUntilAsync(key, WithClock(operation), timeout, stop);

    /// <summary>Adds the time to live to an outcome. Only a first read waits for the clock.</summary>
    public async ValueTask<Outcome> AddTimeAsync(
        RegisterKey key, Operation operation, Outcome outcome, CancellationToken stop)
    {
        if (outcome is not Outcome.Applied { Lifetime: { } lifetime } applied)
        {
            return outcome is Outcome.Unknown unknown ? unknown with { TimeToLive = operation.TimeToLive } : outcome;
        }

        // The key is covered already, unless the record was lost.
        var reading = operation.Change.IsRead && Last?.Covers(key) != true
            ? UpdateAsync(one => one.Cover(key), stop)
            : Task.CompletedTask;
        await reading.ConfigureAwait(Surroundings.AnyOutcome);
        var now = _last is { Record.Clock: var clock } last ? clock with { Now = clock.Now + Elapsed(last) } : null;
        return applied with { TimeToLive = LifetimeRules.FindLeft(lifetime, now) };
    }

    /// <summary>An old reading decides nothing, because an accepted loss may have set the clock back since.</summary>
    private Operation WithClock(Operation operation) =>
        _last is { } last && operation.OfStorage is null && Elapsed(last) <= FreshMilliseconds
            ? operation with { Clock = last.Record.Clock }
            : operation;

    private async Task<Outcome> StampAndExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan time, TimeSpan? timeout, CancellationToken stop)
    {
        Validate(key, operation, time);
        var reading = _last;
        try
        {
            if (reading is null || !reading.Record.Covers(key) || Elapsed(reading) > FreshMilliseconds)
            {
                reading = await TakeReadingAsync(one => one.Cover(key), stop).ConfigureAwait(Surroundings.AnyThread);
            }
        }
        catch (Exception failure) when (failure is RegisterException or OperationCanceledException)
        {
            var reason = "The clock of expiry cannot be read, because no quorum of shard 0 has answered in time.";
            return operation.RetryPosition is { } since // An earlier request may still take effect (rule 11).
                ? new Outcome.Unknown(operation.Id, since, reason)
                : new Outcome.Unavailable(reason);
        }

        operation = operation with { Lifetime = LifetimeRules.Begin(time, reading!.Record.Clock, Elapsed(reading)) };
        return await client.ExecuteUntilAsync(key, WithClock(operation), timeout, stop)
            .ConfigureAwait(Surroundings.AnyThread);
    }

    private void Validate(RegisterKey key, Operation operation, TimeSpan time)
    {
        if (time <= TimeSpan.Zero || time > LifetimeRules.Longest)
        {
            throw new ArgumentException(
                $"The time to live is {time}, but must be above 0 and at most 10,000 days. Leave it out for a " +
                "register that never expires.");
        }

        // Only silos know the prefixes of their storages. Imports and the scan write what had a time to live already.
        var value = (operation.Change as Change.Put)?.Payload ?? (operation.Change as Change.Create)?.Payload
            ?? (operation.Change as Change.CompareAndSwap)?.Payload ?? default;
        var ofState = !operation.KeepsPacked && PackedState.IsKeyOfState(key.Text)
            && PackedState.LooksLikeState(value.Span)
            ? "Its key and value have the form of a grain's state. Use a key with another number of slashes."
            : null;
        if ((ManagedKeys.FindRefusal(key.Text) ?? FindRefusal(key) ?? ofState) is { } refusal)
        {
            throw new ArgumentException($"The register '{key}' cannot have a time to live. {refusal}");
        }
    }

    private async Task<Reading?> TakeReadingAsync(Func<LifetimeRecord, LifetimeRecord> change, CancellationToken stop)
    {
        var (timer, day) = (client.Time.GetTimestamp(), client.Time.GetUtcNow());
        LifetimeRecord? after = null;
        await _record.UpdateAsync(
            found =>
            {
                // A record that was lost has taken its prefixes along.
                var before = found ?? new(new((ushort)Surroundings.Random.Next(1, 1 << 16), Now: 1), Prefixes: []);
                var wasLost = Last is { } known && known.Clock.Id != before.Clock.Id;
                var next = change(wasLost ? before with { Prefixes = [""] } : before);
                var isNew = !ReferenceEquals(next, before);
                after = isNew ? next : found;
                return isNew ? next : null;
            },
            stop);
        return after is null ? null : _last = new(after, timer, day);
    }

    /// <summary>The greater advance of the two clocks, because a timer stops while its machine is suspended.</summary>
    private long Elapsed(Reading since) => (long)Math.Ceiling(TimeSpans.Max(
        client.Time.GetElapsedTime(since.Timer), client.Time.GetUtcNow() - since.Day).TotalMilliseconds);

    private sealed record Reading(LifetimeRecord Record, long Timer, DateTimeOffset Day);
}
