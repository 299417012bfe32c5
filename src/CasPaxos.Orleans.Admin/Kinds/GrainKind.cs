namespace CasPaxos.Orleans.Storage;

/// <summary>Where a grain may have registers.</summary>
/// <param name="Text">A prefix of keys. Other grains may have it too.</param>
/// <param name="IsKey">True if it is a whole key, so that no listing is needed.</param>
internal readonly record struct KeyPlace(string Text, bool IsKey = false);

/// <summary>Registers that each belong to one grain. Forget deletes them, and undo restores them (rule 52).</summary>
internal abstract class GrainKind(string title, string prefix) : StoredKind(title, prefix)
{
    /// <summary>Names one register for people, such as "state basket".</summary>
    /// <param name="name">The <see cref="GrainOwner.Name"/>.</param>
    public abstract string Describe(string name);

    /// <inheritdoc cref="GrainOwner.Of"/>
    public abstract GrainOwner? FindOwner(string key, ReadOnlyMemory<byte> value);

    /// <summary>False for a key that is surely not the grain's. Compare encoded keys, and never decoded ones.</summary>
    public abstract bool MayBeOf(GrainKeys grain, string key);

    /// <summary>Returns where a grain has its registers.</summary>
    /// <param name="grain">The grain.</param>
    /// <param name="storage">The keys of a storage, up to their last slash; empty if the kind has no storages.</param>
    public abstract IEnumerable<KeyPlace> ListPlaces(GrainKeys grain, string storage);

    /// <summary>Returns prefixes that cover all grains of a type. Other grains may have them too.</summary>
    public abstract IEnumerable<string> ListPrefixes(StoredService service, GrainType type);

    /// <summary>Returns the prefixes that the type of a grain follows.</summary>
    public abstract IEnumerable<string> ListTypeFolders(StoredService service);

    /// <summary>Returns the prefix that the name of a storage follows; null if the kind has no storages.</summary>
    public virtual string? FolderOfStorages(GrainKeys grain) => null;

    /// <summary>Returns the storages that a survey has found, for <see cref="ListPlaces"/>.</summary>
    public virtual IEnumerable<string> ListStorages(StoredService service) => [""];
}
