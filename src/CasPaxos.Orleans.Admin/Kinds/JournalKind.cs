using CasPaxos.Logs;
using CasPaxos.Logs.Formats;

namespace CasPaxos.Orleans.Storage;

/// <summary>The logs of grains with durable collections. A grain has one in each journal storage.</summary>
internal sealed class JournalKind()
    : GrainKind("journals of durable collections", LogKeys.Prefix + GrainLogNames.Journals)
{
    public override string Describe(string name) => $"journal {name}";

    public override GrainOwner? FindOwner(string key, ReadOnlyMemory<byte> value)
    {
        var mayBeCut = key.Contains('#', StringComparison.Ordinal);
        var name = mayBeCut && !value.IsEmpty ? LogRootFormat.Decode(value).Name : key[LogKeys.Prefix.Length..];
        return GrainLogNames.TryParseJournal(name, out var journal) && !GrainKeys.IsJobShard(journal.Grain)
            ? new(journal.Service, journal.Grain, this, journal.Storage)
            : null;
    }

    public override bool MayBeOf(GrainKeys grain, string key) => grain.IsJournal(key);

    public override IEnumerable<KeyPlace> ListPlaces(GrainKeys grain, string storage) =>
        grain.JournalIn(storage) is { } journal ? [new(journal.Text, IsKey: true)] : [];

    public override IEnumerable<string> ListPrefixes(StoredService service, GrainType type) =>
        service.Journals.Select(storage => LogKeys.PrefixOf($"{storage[LogKeys.Prefix.Length..]}{type}/"));

    public override IEnumerable<string> ListTypeFolders(StoredService service) => service.Journals;

    public override string? FolderOfStorages(GrainKeys grain) => grain.Journals;

    public override IEnumerable<string> ListStorages(StoredService service) => service.Journals;
}
