using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>Finds out whose data a register holds, and lets the build try it. Safe for concurrent use.</summary>
internal sealed class RegisterCheck(RehearsedBuild build, FindingTally tally)
{
    private const string Events = LogKeys.Prefix + GrainLogNames.Events;
    private const string Journals = LogKeys.Prefix + GrainLogNames.Journals;

    private static readonly Observation Damaged = new(
        FindingKind.Refused, "", "", "The record is damaged, lacks a part, or has the format of a later release.");

    public static bool NeedsParts(string root) => root.StartsWith(Events, StringComparison.Ordinal) || MayBeState(root);

    public async ValueTask RunAsync(ExportLine line, PartSpool spool, CancellationToken stop)
    {
        var key = line.Key!;
        if (line.Value is not { } value)
        {
            if (line.Unreadable is not null)
            {
                Skip(key, "The source has no value for this register. It is damaged, or changed while it was read.");
            }
        }
        else if (key.StartsWith(Events, StringComparison.Ordinal))
        {
            await CheckJournalAsync(key, value, spool, stop);
        }
        else if (key.StartsWith(Journals, StringComparison.Ordinal))
        {
            Skip(key, "Durable collections and jobs are not rehearsed.");
        }
        else if (key.StartsWith(LogKeys.Prefix + ProviderName.AllQueues, StringComparison.Ordinal))
        {
            Skip(key, "The events in the queues of streams are not rehearsed.");
        }
        else if (MayBeState(key))
        {
            await CheckStateAsync(new RegisterKey(key), value, spool, stop);
        }
    }

    private static bool MayBeState(string key) => (key.Count('/') == 4 || GrainStateKey.IsHashed(key))
        && !ReservedKeys.Prefixes.Any(
            prefix => prefix != ReservedKeys.Grains && key.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>A grain's key may contain line breaks, or codes that a terminal would obey.</summary>
    private static string Show(GrainId grain) =>
        $"{grain.Type}/{GrainStateKey.Escape(grain.Key.AsSpan())}";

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

        var (check, obstacle) = build.FindState(name);
        if (check is not null)
        {
            tally.CountState();
        }

        Add(name.Grain, check is null ? [obstacle] : await check.RunAsync(name, record));
    }

    private async Task CheckJournalAsync(
        string key, ReadOnlyMemory<byte> value, PartSpool spool, CancellationToken stop)
    {
        try
        {
            var state = new LogState(LogRootFormat.Decode(value));
            if (!GrainLogNames.TryParseEvents(state.Name, out var name))
            {
                Skip(key, "The name of this journal is a hash, which does not show its grain.");
                return;
            }

            var (check, obstacle) = build.FindJournal(name.Service, name.Grain.Type);
            if (check is null)
            {
                Add(name.Grain, [obstacle]);
                return;
            }

            await using var logs = new LogClient(new RegisterCopy(new RegisterKey(key), value, spool));
            Add(name.Grain, await check.RunAsync(logs.GetLog(state.Name), state, stop));
            tally.CountJournal(state.Next - state.First);
        }
        catch (Exception failure) when (failure is FormatException or LogDamagedException)
        {
            tally.Add("", key, [Damaged]);
        }
    }

    private void Add(GrainId grain, IReadOnlyCollection<Observation> observations)
    {
        if (observations.Count > 0)
        {
            tally.Add($"{grain.Type}", Show(grain), observations);
        }
    }

    private void Skip(string key, string reason) => tally.Add("", key, [Observation.NotChecked(reason)]);
}
