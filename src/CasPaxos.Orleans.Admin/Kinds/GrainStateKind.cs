using CasPaxos.Roots;

namespace CasPaxos.Orleans.Storage;

/// <summary>The states of grains. Each storage chooses its prefix, so only the form of a key tells.</summary>
internal sealed class GrainStateKind() : GrainKind("states", prefix: "")
{
    public override bool Has(string key) => key.Count('/') == 4 || GrainStateKey.IsHashed(key);

    public override string Describe(string name) => $"state {name}";

    public override GrainOwner? FindOwner(string key, ReadOnlyMemory<byte> value)
    {
        // Only the value tells a state from an application's own register.
        var hasRecord = !value.IsEmpty && !Root.IsRoot(value.Span);
        if (hasRecord && !GrainStateRecord.HasKnownHead(value.Span))
        {
            return null;
        }

        var fullName = hasRecord && GrainStateKey.IsHashed(key)
            ? GrainStateRecord.Parse(new RegisterKey(key), value, withContent: false).FullName
            : null;
        return GrainStateKey.TryParse(fullName ?? key, out var name)
            ? new(name.Service, name.Grain, this, name.State)
            : null;
    }

    /// <summary>A hashed key may be that of any grain of the service. Only its value shows whose it is.</summary>
    public override bool MayBeOf(GrainKeys grain, string key) => GrainKeys.StorageOf(key) is { } storage
        && (grain.IsStateName(storage, key)
            || (GrainStateKey.IsHashed(key) && GrainKeys.IsDirectlyIn(key, grain.HashedIn(storage))));

    public override IEnumerable<KeyPlace> ListPlaces(GrainKeys grain, string storage) =>
        GrainKeys.StorageOf(storage) is { } name ? grain.PrefixesIn(name).Select(static one => new KeyPlace(one)) : [];

    public override IEnumerable<string> ListPrefixes(StoredService service, GrainType type) =>
    [
        .. service.Storages.Select(storage => GrainStateKey.PrefixOf(storage, service.Id, type)),
        .. service.Storages.Select(storage => GrainStateKey.HashPrefixOf(storage, service.Id)),
    ];

    public override IEnumerable<string> ListTypeFolders(StoredService service) =>
        service.Storages.Select(storage => GrainStateKey.PrefixOf(storage, service.Id));

    public override string? FolderOfStorages(GrainKeys grain) => "";

    public override IEnumerable<string> ListStorages(StoredService service) =>
        service.Storages.Select(static storage => $"{storage}/");
}
