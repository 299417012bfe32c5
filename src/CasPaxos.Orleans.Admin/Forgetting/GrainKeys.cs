using System.Net;
using System.Security.Cryptography;
using System.Text;
using CasPaxos.Logs;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Forgetting;

/// <summary>What a key would be for a grain.</summary>
internal enum GrainKeyKind
{
    /// <summary>A state, if the first segment of the key is the prefix of a grain storage.</summary>
    State,

    /// <summary>A state of any grain whose name is too long for a key. Only the value shows whose it is.</summary>
    Hashed,
    Events,
    Journal,
    Reminder,
}

/// <summary>
/// The keys of one grain (rule 52). It encodes the grain as each provider does, and compares whole segments. To decode
/// a key would confuse grains: the byte FF and the text "%FF" look the same afterwards. Pure.
/// </summary>
internal sealed class GrainKeys
{
    /// <summary>A slash, a number sign, and the digits of a SHA-256.</summary>
    private const int HashChars = 66;

    private const int PrefixCharsMax = 64;

    /// <summary>The journals of durable jobs lie among those of grains.</summary>
    private const string JobShards = OrleansInternals.Jobs.JournalPrefix + "shards/";

    private readonly string _service;
    private readonly string _stem;

    public GrainKeys(string service, GrainId grain)
    {
        (Service, Grain, _service) = (service, grain, $"/{Escape(Encoding.UTF8.GetBytes(service))}");
        _stem = $"{_service}/{Escape(grain.Type.AsSpan())}/{Escape(grain.Key.AsSpan())}/";
        Reminders = new ReminderKeys(service).PrefixOf(grain);
        Journals = $"{LogKeys.Prefix}orleans/journals/{Uri.EscapeDataString(service)}/";
        EventsName = NameEvents(service, grain);
        Events = LogKeys.Of(EventsName);
    }

    public string Service { get; }

    public GrainId Grain { get; }

    /// <summary>The prefix of its reminders.</summary>
    public string Reminders { get; }

    /// <summary>The prefix of all journals of the service. The name of a journal storage follows.</summary>
    public string Journals { get; }

    public string EventsName { get; }

    public RegisterKey Events { get; }

    /// <summary>Returns the name of a grain's events. Names are stored forever, so it must not change.</summary>
    public static string NameEvents(string service, GrainId grain)
    {
        var name = $"orleans/events/{Encode(Encoding.UTF8.GetBytes(service))}/" +
            $"{Encode(grain.Type.AsSpan())}/{Encode(grain.Key.AsSpan())}";
        return name.Length <= LogKeys.NameBytesMax
            ? name
            : $"orleans/events/#{Convert.ToHexStringLower(SHA256.HashData(Encoding.ASCII.GetBytes(name)))}";

        static string Encode(ReadOnlySpan<byte> bytes) =>
            Encoding.ASCII.GetString(WebUtility.UrlEncodeToBytes(bytes.ToArray(), 0, bytes.Length));
    }

    /// <summary>Returns null for a key that is surely not the grain's.</summary>
    public GrainKeyKind? KindOf(string key) =>
        key == Events.Text ? GrainKeyKind.Events
        : IsDirectlyIn(key, Reminders) ? GrainKeyKind.Reminder
        : key.StartsWith(Journals, StringComparison.Ordinal)
            ? key == JournalIn(key[..(key.IndexOf('/', Journals.Length) + 1)])?.Text ? GrainKeyKind.Journal : null
        : StorageOf(key) is not { } storage ? null
        : IsStateName(storage, key) ? GrainKeyKind.State
        : HashedIn(storage) is var hashed && IsDirectlyIn(key, hashed) && key.Length == hashed.Length + HashChars - 2
            ? GrainKeyKind.Hashed
        : null;

    /// <summary>True for the whole name of one of its states in a storage.</summary>
    public bool IsStateName(string storage, string name) => IsDirectlyIn(name, storage + _stem);

    /// <summary>Returns the first segment of a key; null if no grain storage can have it as its prefix.</summary>
    public static string? StorageOf(string key) =>
        key.IndexOf('/', StringComparison.Ordinal) is > 0 and <= PrefixCharsMax and var slash
        && !key.AsSpan(0, slash).ContainsAnyExceptInRange('!', '~')
            ? key[..slash]
            : null;

    /// <summary>Returns the prefixes that cover its states in a storage.</summary>
    public IEnumerable<string> PrefixesIn(string storage) => new[] { storage + _stem, HashedIn(storage) }
        .Where(static prefix => Encoding.UTF8.GetByteCount(prefix) <= RegisterKey.BytesMax);

    /// <summary>Returns the key of its journal in a journal storage; null if it can have none.</summary>
    /// <param name="folder"><see cref="Journals"/>, the name of the storage, and a slash.</param>
    public RegisterKey? JournalIn(string folder) =>
        folder.Length > Journals.Length && !$"{Grain}".StartsWith(JobShards, StringComparison.Ordinal)
        && $"{folder[LogKeys.Prefix.Length..]}{Grain}" is var name
        && Encoding.UTF8.GetByteCount(name) <= LogKeys.NameBytesMax
            ? LogKeys.Of(name)
            : null;

    private static bool IsDirectlyIn(string key, string folder) =>
        key.StartsWith(folder, StringComparison.Ordinal) && key.IndexOf('/', folder.Length) < 0;

    private static string Escape(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder();
        GrainStateKey.Escape(text, bytes);
        return text.ToString();
    }

    /// <summary>A key with a hash has the service only if that fits.</summary>
    private string HashedIn(string storage) =>
        Encoding.UTF8.GetByteCount(storage + _service) + HashChars <= RegisterKey.BytesMax
            ? $"{storage}{_service}/#"
            : $"{storage}/#";
}
