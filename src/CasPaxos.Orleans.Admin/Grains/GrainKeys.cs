using System.Text;
using CasPaxos.Logs;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// The keys of one grain (rule 52). It encodes the grain as each provider does, and compares whole segments. To decode
/// a key would confuse grains: the byte FF and the text "%FF" look the same afterwards. Pure.
/// </summary>
internal sealed class GrainKeys
{
    private const int PrefixCharsMax = 64;

    /// <summary>The journals of durable jobs lie among those of grains.</summary>
    public const string JobShards = OrleansInternals.Jobs.JournalPrefix + "shards/";

    private readonly string _stem;

    public GrainKeys(string service, GrainId grain)
    {
        (Service, Grain) = (service, grain);
        _stem = GrainStateKey.PrefixOf(prefix: "", service, grain);
        Reminders = new ReminderKeys(service).PrefixOf(grain);
        Journals = LogKeys.Prefix + GrainLogNames.JournalsPrefixOf(service);
        EventsName = GrainLogNames.EventsOf(service, grain);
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

    /// <summary>Returns prefixes that cover all grains of a type. Other grains may have them too.</summary>
    public static IEnumerable<string> PrefixesOf(StoredService service, GrainType type) =>
        Fitting([.. StoredKinds.OfGrains.SelectMany(kind => kind.ListPrefixes(service, type))]);

    /// <summary>True for an id that Orleans gives to a journal of durable jobs.</summary>
    public static bool IsJobShard(GrainId id) => $"{id}".StartsWith(JobShards, StringComparison.Ordinal);

    /// <summary>Returns prefixes that cover all its registers. Other grains may have them too.</summary>
    public IEnumerable<string> PrefixesIn(StoredService service) =>
        from kind in StoredKinds.OfGrains
        from storage in kind.ListStorages(service)
        from place in kind.ListPlaces(this, storage)
        select place.Text;

    /// <summary>Returns null for a key that is surely not the grain's.</summary>
    public GrainKind? KindOf(string key) => StoredKinds.OfGrains.FirstOrDefault(kind => kind.MayBeOf(this, key));

    /// <summary>True if the key alone shows the grain. That of a state with a long name has only a hash.</summary>
    public bool IsNamedIn(string key) => KindOf(key) is not null && !GrainStateKey.IsHashed(key);

    public bool IsJournal(string key) => key.StartsWith(Journals, StringComparison.Ordinal)
        && key == JournalIn(key[..(key.IndexOf('/', Journals.Length) + 1)])?.Text;

    /// <summary>True for the whole name of one of its states in a storage.</summary>
    public bool IsStateName(string storage, string name) => IsDirectlyIn(name, storage + _stem);

    /// <summary>Returns the first segment of a key; null if no grain storage can have it as its prefix.</summary>
    public static string? StorageOf(string key) =>
        key.IndexOf('/', StringComparison.Ordinal) is > 0 and <= PrefixCharsMax and var slash
        && !key.AsSpan(0, slash).ContainsAnyExceptInRange('!', '~')
            ? key[..slash]
            : null;

    /// <summary>Returns the prefixes that cover its states in a storage.</summary>
    public IEnumerable<string> PrefixesIn(string storage) => Fitting([storage + _stem, HashedIn(storage)]);

    /// <summary>Returns the key of its journal in a journal storage; null if it can have none.</summary>
    /// <param name="folder"><see cref="Journals"/>, the name of the storage, and a slash.</param>
    public RegisterKey? JournalIn(string folder) =>
        folder.Length > Journals.Length && !IsJobShard(Grain)
        && $"{folder[LogKeys.Prefix.Length..]}{Grain}" is var name
        && Encoding.UTF8.GetByteCount(name) <= LogKeys.NameBytesMax
            ? LogKeys.Of(name)
            : null;

    /// <summary>Returns the prefix of the hashed keys of its service in a storage.</summary>
    public string HashedIn(string storage) => GrainStateKey.HashPrefixOf(storage, Service);

    public static bool IsDirectlyIn(string key, string folder) =>
        key.StartsWith(folder, StringComparison.Ordinal) && key.IndexOf('/', folder.Length) < 0;

    /// <summary>A state with a longer name has a hash in its key.</summary>
    private static IEnumerable<string> Fitting(string[] prefixes) =>
        prefixes.Where(static prefix => Encoding.UTF8.GetByteCount(prefix) <= RegisterKey.BytesMax);
}
