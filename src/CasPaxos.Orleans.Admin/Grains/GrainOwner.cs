using System.Text.Json;
using System.Text.Json.Serialization;
using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Storage;

/// <summary>The grain that a register belongs to. Commands print it as JSON.</summary>
/// <param name="Service">The service id.</param>
/// <param name="Id">The grain.</param>
/// <param name="Kind">What the register holds.</param>
/// <param name="Name">The name of the state, the reminder or the journal storage.</param>
internal sealed record GrainOwner(
    string Service,
    [property: JsonIgnore] GrainId Id,
    [property: JsonIgnore] GrainKeyKind Kind,
    [property: JsonIgnore] string Name = "")
{
    public const string Events = LogKeys.Prefix + GrainLogNames.Events;
    public const string Journals = LogKeys.Prefix + GrainLogNames.Journals;

    public string Type => $"{Id.Type}";

    public string Key => $"{Id.Key}";

    /// <summary>Names the register for people, such as "state basket".</summary>
    public string What => Kind switch
    {
        GrainKeyKind.Events => "events",
        GrainKeyKind.Journal => $"journal {Name}",
        GrainKeyKind.Reminder => $"reminder {Name}",
        _ => $"state {Name}",
    };

    public string Grain => $"{Type}/{Key}";

    public bool IsState => Kind is GrainKeyKind.State or GrainKeyKind.Hashed;

    /// <summary>Returns null for a register of no grain.</summary>
    /// <param name="key">The register.</param>
    /// <param name="value">May be empty, unless the key has a hash in place of the grain.</param>
    public static GrainOwner? Of(string key, ReadOnlyMemory<byte> value)
    {
        try
        {
            return key.StartsWith(LogKeys.Prefix, StringComparison.Ordinal) ? OfLog(key, value)
                : key.StartsWith(ReservedKeys.Reminders, StringComparison.Ordinal) ? OfReminder(key, value)
                : OfState(key, value);
        }
        catch (Exception wrong) when (wrong is FormatException or InvalidDataException or JsonException)
        {
            return null;
        }
    }

    /// <summary>Returns its type. For a journal, each slash may end the type, and the longest comes first.</summary>
    public IEnumerable<GrainType> ListPossibleTypes() => Kind != GrainKeyKind.Journal
        ? [Id.Type]
        : Grain.Index().Where(static one => one.Item == '/').Reverse()
            .Select(slash => GrainType.Create(Grain[..slash.Index]));

    private static GrainOwner? OfState(string key, ReadOnlyMemory<byte> value)
    {
        // A storage may have any key prefix, so only the value tells a state from an application's own register.
        var hasRecord = !value.IsEmpty && !Root.IsRoot(value.Span);
        if ((hasRecord && !GrainStateRecord.HasKnownHead(value.Span))
            || ReservedKeys.OfProcesses.Any(prefix => key.StartsWith(prefix, StringComparison.Ordinal)))
        {
            return null;
        }

        var fullName = hasRecord && GrainStateKey.IsHashed(key)
            ? GrainStateRecord.Parse(new RegisterKey(key), value, withContent: false).FullName
            : null;
        return GrainStateKey.TryParse(fullName ?? key, out var name)
            ? new(name.Service, name.Grain, fullName is null ? GrainKeyKind.State : GrainKeyKind.Hashed, name.State)
            : null;
    }

    private static GrainOwner? OfLog(string key, ReadOnlyMemory<byte> value)
    {
        var mayBeCut = key.Contains('#', StringComparison.Ordinal);
        var name = mayBeCut && !value.IsEmpty ? LogRootFormat.Decode(value).Name : key[LogKeys.Prefix.Length..];
        if (GrainLogNames.TryParseJournal(name, out var journal))
        {
            return $"{journal.Grain}".StartsWith(GrainKeys.JobShards, StringComparison.Ordinal)
                ? null
                : new(journal.Service, journal.Grain, GrainKeyKind.Journal, journal.Storage);
        }

        // The key of a long name is cut, but still shows the service and the type.
        var known = mayBeCut && value.IsEmpty ? name[..(name.LastIndexOf('/') + 1)] : name;
        return GrainLogNames.TryParseEvents(known, out var events)
            ? new(events.Service, events.Grain, GrainKeyKind.Events)
            : null;
    }

    private static GrainOwner? OfReminder(string key, ReadOnlyMemory<byte> value) =>
        ReminderKeys.TryParse(key, () => value.IsEmpty ? null : Documents.Read<Reminder>(value.Span).Grain, out var one)
            ? new(one.Service, one.Grain, GrainKeyKind.Reminder, one.Name)
            : null;

    private sealed record Reminder(string Grain);
}
