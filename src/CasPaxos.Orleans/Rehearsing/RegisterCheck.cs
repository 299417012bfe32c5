using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>Finds out whose data a register holds, and lets the build try it. Safe for concurrent use.</summary>
internal sealed class RegisterCheck(RehearsedBuild build, FindingTally tally)
{
    private static readonly Observation Damaged = new(
        FindingKind.Refused, "", "", "The record is damaged, lacks a part, or has the format of a later release.");

    private readonly ProviderChecks _providers = new(build, tally);

    public static bool NeedsParts(string root) =>
        StoredKinds.Of(root) is GrainStateKind or SharedKind or GrainKind { IsLog: true };

    public async ValueTask RunAsync(ExportLine line, PartSpool spool, CancellationToken stop)
    {
        var (key, kind) = (line.Key!, StoredKinds.Of(line.Key!));
        if (line.Value is not { } value)
        {
            if (line.Unreadable is not null)
            {
                Skip(key, "The source has no value for this register. It is damaged, or changed while it was read.");
            }
        }
        else if (kind is SharedKind or GrainKind { IsLog: true })
        {
            await CheckLogAsync(kind, key, value, spool, stop);
        }
        else if (kind is ReminderKind)
        {
            // A move leaves an empty marker for a removed reminder.
            if (!value.IsEmpty && GrainOwner.Of(key, value) is { } reminder)
            {
                _providers.CheckReminder(reminder);
            }
        }
        else if (kind is GrainStateKind)
        {
            await CheckStateAsync(new RegisterKey(key), value, spool, stop);
        }
        else if (kind is GrainKind)
        {
            Skip(key, kind);
        }
    }

    private async ValueTask CheckStateAsync(
        RegisterKey key, ReadOnlyMemory<byte> value, PartSpool spool, CancellationToken stop)
    {
        GrainStateRecord record;
        try
        {
            var whole = await new RegisterCopy(key, value, spool).ReadWholeAsync(stop);
            if (!whole.Exists || !(GrainStateRecord.HasKnownHead(whole.Payload.Span) || build.HasStatesAt(key)))
            {
                return;
            }

            record = GrainStateRecord.Parse(key, whole.Payload);
        }
        catch (InvalidDataException)
        {
            // Elsewhere, it is probably one of the application's own registers.
            tally.Add("", key.Text, build.HasStatesAt(key) ? [Damaged] : []);
            return;
        }

        if (record.Cleared || !GrainStateKey.TryParse(record.FullName ?? key.Text, out var name))
        {
            return;
        }

        if ($"{name.Grain.Type}" == ProviderChecks.SubscriptionsType)
        {
            _providers.CheckSubscriptions(name, record);
            return;
        }

        var (check, obstacle) = build.FindState(name);
        if (check is not null)
        {
            tally.CountState();
        }

        var found = check is null ? [obstacle] : await check.RunAsync(name, record);
        tally.Add(name.Grain, [.. found, .. build.Classes.CheckKey(name.Service, name.Grain)]);
    }

    private async Task CheckLogAsync(
        StoredKind kind, string key, ReadOnlyMemory<byte> value, PartSpool spool, CancellationToken stop)
    {
        try
        {
            var state = new LogState(LogRootFormat.Decode(value));
            await using var logs = new LogClient(new RegisterCopy(new RegisterKey(key), value, spool));
            var log = logs.GetLog(state.Name);
            if (kind is EventLogKind)
            {
                await CheckEventsAsync(key, log, state, stop);
            }
            else if (kind is JournalKind or JobShardKind)
            {
                await _providers.CheckJournalAsync(log, state, stop);
            }
            else if (kind != StoredKinds.Queues && kind != StoredKinds.DeadLetters)
            {
                Skip(key, kind);
            }
            else if ((QueueName.FromLog(state.Name) ?? LetterName.FromLog(state.Name)?.Queue) is { } queue)
            {
                await _providers.CheckEventsAsync(queue.Provider, log, state, stop);
            }
        }
        catch (Exception failure) when (failure is FormatException or LogDamagedException)
        {
            tally.Add("", key, [Damaged]);
        }
    }

    private async Task CheckEventsAsync(string key, Log log, LogState state, CancellationToken stop)
    {
        if (!GrainLogNames.TryParseEvents(state.Name, out var name))
        {
            Skip(key, "The name of this journal is a hash, which does not show its grain.");
            return;
        }

        var (check, obstacle) = build.FindJournal(name.Service, name.Grain.Type);
        if (check is null)
        {
            tally.Add(name.Grain, [obstacle]);
            return;
        }

        var found = await check.RunAsync(log, state, stop);
        tally.Add(name.Grain, [.. found, .. build.Classes.CheckKey(name.Service, name.Grain)]);
        tally.CountJournal(state.Next - state.First);
    }

    /// <summary>A kind with data of grains that has no check here must not seem to have passed.</summary>
    private void Skip(string key, StoredKind kind) => Skip(key, $"The rehearsal has no check for {kind.Title}.");

    private void Skip(string key, string reason) => tally.Add("", key, [Observation.NotChecked(reason)]);
}
