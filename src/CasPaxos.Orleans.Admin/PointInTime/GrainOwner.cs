using System.Net;
using System.Text.Json;
using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.PointInTime;

/// <summary>The grain that a register belongs to, as its key shows. A key with a hash needs the value too.</summary>
/// <param name="Service">The service id.</param>
/// <param name="Type">The type of the grain.</param>
/// <param name="Key">The key of the grain, as Orleans writes it.</param>
/// <param name="What">Names the register for people, such as "state basket".</param>
internal sealed record GrainOwner(string Service, string Type, string Key, string What)
{
    public const string Events = LogKeys.Prefix + "orleans/events/";
    public const string Journals = LogKeys.Prefix + "orleans/journals/";

    private const string StateWord = "state ";

    public string Grain => $"{Type}/{Key}";

    public bool IsState => What.StartsWith(StateWord, StringComparison.Ordinal);

    /// <summary>Returns null for a register of no grain.</summary>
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

    private static GrainOwner? OfState(string key, ReadOnlyMemory<byte> value)
    {
        var isHashed = key.Count('/') is 1 or 2 && key.Contains("/#", StringComparison.Ordinal);
        if ((!isHashed && key.Count('/') != 4) || ReservedKeys.OfProcesses.Any(
            prefix => key.StartsWith(prefix, StringComparison.Ordinal)))
        {
            return null;
        }

        // A storage may have any key prefix, so only the value tells a state from an application's own register.
        var name = value.IsEmpty || Root.IsRoot(value.Span) ? key
            : !GrainStateRecord.HasKnownHead(value.Span) ? ""
            : GrainStateRecord.Parse(new RegisterKey(key), value, withContent: false).FullName ?? key;
        return Array.ConvertAll(name.Split('/'), Uri.UnescapeDataString)
            is [_, var service, var type, var id, var state]
            ? new(service, type, id, StateWord + state)
            : null;
    }

    private static GrainOwner? OfLog(string key, ReadOnlyMemory<byte> value)
    {
        var name = key.Contains('#', StringComparison.Ordinal) && !value.IsEmpty
            ? LogKeys.Prefix + LogRootFormat.Decode(value).Name
            : key;
        return name.StartsWith(Events, StringComparison.Ordinal)
            && name[Events.Length..].Split('/') is [var service, var type, var id]
                ? new(WebUtility.UrlDecode(service), WebUtility.UrlDecode(type), WebUtility.UrlDecode(id), "events")
            : name.StartsWith(Journals, StringComparison.Ordinal)
            && name[Journals.Length..].Split('/', 4) is [var owner, var storage, var kind, var rest]
            && $"{kind}/" != OrleansInternals.Jobs.JournalPrefix
                ? new(Uri.UnescapeDataString(owner), kind, rest, $"journal {Uri.UnescapeDataString(storage)}")
            : null;
    }

    private static GrainOwner? OfReminder(string key, ReadOnlyMemory<byte> value) =>
        Array.ConvertAll(key.Split('/'), Uri.UnescapeDataString) is [_, var service, _, var grain, var name]
        && (grain is ['#', ..] && !value.IsEmpty ? Documents.Read<Reminder>(value.Span).Grain : grain).Split('/', 2)
            is [var type, var id]
            ? new(service, type, id, $"reminder {name}")
            : null;

    private sealed record Reminder(string Grain);
}
