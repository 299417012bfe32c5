using System.Runtime.CompilerServices;
using System.Text;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Moving;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Storage;

/// <summary>Where the grains of a service have their registers.</summary>
/// <param name="Id">The service id.</param>
/// <param name="Storages">The key prefixes of the grain storages.</param>
/// <param name="Journals">The keys of the journal storages, each up to its last slash.</param>
/// <param name="Types">The types that have ordinary states, events or journals.</param>
internal sealed record StoredService(
    string Id, IReadOnlyList<string> Storages, IReadOnlyList<string> Journals, HashSet<GrainType> Types);

/// <summary>Finds the storages, services and grain types of a cluster in its keys. Nothing else lists them.</summary>
internal sealed class StoredGrains(IRegisterClient registers)
{
    private const int TypesShownMax = 100;

    /// <summary>How many values of a folder are read to learn whether it is a storage.</summary>
    private const int SamplesMax = 8;

    /// <summary>Ends the message for a grain that was not found. Only silos see the attributes of classes.</summary>
    public static string DescribeTypes(IEnumerable<StoredService> services)
    {
        var types = services.SelectMany(static service => service.Types).Select(static type => $"{type}")
            .Distinct().Order(StringComparer.Ordinal).ToList();
        return types.Count == 0
            ? "The cluster has no grains of such a service. Check --service-id and --direct."
            : "Keys are case-sensitive, and [GrainType] gives a class another name. The stored types are: " +
                ShellText.Escape(string.Join(", ", types.Take(TypesShownMax))) +
                (types.Count > TypesShownMax ? ", and more, which the console's page of grains shows." : ".");
    }

    /// <summary>The root of a large value shows neither that it is a state, nor whose.</summary>
    public static async Task<ReadOnlyMemory<byte>> ReadWholeAsync(
        IRegisterClient registers, RegisterKey key, Snapshot stored, CancellationToken stop)
    {
        try
        {
            return Root.IsRoot(stored.Payload.Span)
                ? (await LargeValues.ReadAsync(registers, key, stored, stop)).Payload
                : stored.Payload;
        }
        catch (InvalidDataException)
        {
            return stored.Payload;
        }
    }

    /// <param name="service">Null for all services that have silos, data or a move.</param>
    /// <param name="stop">Stops the work.</param>
    public async Task<List<StoredService>> ListServicesAsync(string? service, CancellationToken stop)
    {
        var storages = await ListStoragesAsync(stop);
        var services = new List<StoredService>();
        foreach (var id in service is null ? await ListServiceIdsAsync(storages, stop) : [service])
        {
            services.Add(await ReadServiceAsync(id, storages, stop));
        }

        return services;
    }

    public async Task<StoredService> ReadServiceAsync(string id, IReadOnlyList<string> storages, CancellationToken stop)
    {
        var top = StoredKinds.Journals.PrefixOf(id);
        var journals = (await ListFoldersAsync(top, stop)).Select(folder => $"{top}{folder.Key}/").ToList();
        var service = new StoredService(id, storages, journals, Types: []);

        // The catalogue has the states last, but messages name their types first.
        foreach (var prefix in StoredKinds.OfGrains.Reverse().SelectMany(kind => kind.ListTypeFolders(service)))
        {
            service.Types.UnionWith((await ListFoldersAsync(prefix, stop)).SelectMany(static folder => folder)
                .Select(static key => GrainOwner.Of(key.Text, default)?.Id.Type).OfType<GrainType>());
        }

        return service;
    }

    /// <summary>Adds the types that have only hashed states or reminders. It has to read all of these.</summary>
    public async Task AddRareTypesAsync(StoredService service, CancellationToken stop)
    {
        await foreach (var (_, owner) in ListHashedAsync(service, stop)
            .Concat(ListOwnedAsync(StoredKinds.Reminders.PrefixOf(service.Id), stop)))
        {
            service.Types.Add(owner.Id.Type);
        }
    }

    /// <summary>Returns the readable states whose names are too long for a key.</summary>
    public IAsyncEnumerable<(ListedRegister Register, GrainOwner Owner)> ListHashedAsync(
        StoredService service, CancellationToken stop) => service.Storages.ToAsyncEnumerable()
        .SelectMany(storage => ListOwnedAsync(GrainStateKey.HashPrefixOf(storage, service.Id), stop))
        .Where(one => one.Owner.Service == service.Id);

    private async IAsyncEnumerable<(ListedRegister Register, GrainOwner Owner)> ListOwnedAsync(
        string prefix, [EnumeratorCancellation] CancellationToken stop)
    {
        await foreach (var one in registers.ListReadableAsync(new(prefix) { WithValues = true }, static _ => { }, stop))
        {
            var value = await ReadWholeAsync(registers, one.Key, new Snapshot(one.ETag, one.Value), stop);
            if (GrainOwner.Of(one.Key.Text, value) is { } owner)
            {
                yield return (one, owner);
            }
        }
    }

    /// <summary>The first segment of a key is the prefix of a storage if the register holds a state.</summary>
    private async Task<List<string>> ListStoragesAsync(CancellationToken stop)
    {
        var storages = new List<string> { ReservedKeys.Grains.TrimEnd('/') };
        foreach (var folder in (await ListFoldersAsync("", stop)).Where(folder => folder.Key != storages[0]))
        {
            foreach (var key in folder.Where(static key => GrainKeys.StorageOf(key.Text) is not null
                && (GrainStateKey.IsHashed(key.Text) || GrainOwner.Of(key.Text, default) is { IsState: true }))
                .Take(SamplesMax))
            {
                var outcome = await registers.GetAsync(key, stop);
                var value = (outcome as Outcome.Applied ?? throw registers.ToException(key, outcome)).Current.Payload;
                if (Root.IsRoot(value.Span) || GrainStateRecord.HasKnownHead(value.Span))
                {
                    storages.Add(folder.Key);
                    break;
                }
            }
        }

        return storages;
    }

    private async Task<HashSet<string>> ListServiceIdsAsync(List<string> storages, CancellationToken stop)
    {
        var ids = (await MoveRecord.ListAsync(registers, null, stop))
            .Select(static move => move.Record.Subject.Service).ToHashSet();
        var others = StoredKinds.All
            .Where(static kind => kind is GrainKind and not GrainStateKind || kind.Prefix == ReservedKeys.Membership)
            .Select(static kind => (Top: kind.Prefix, Kind: kind));
        foreach (var (top, kind) in storages
            .Select(static storage => (Top: $"{storage}/", Kind: (StoredKind)StoredKinds.States)).Concat(others))
        {
            ids.UnionWith(
                from folder in await ListFoldersAsync(top, stop)
                where $"{top}{folder.Key}/" != StoredKinds.Moves.Prefix
                select kind.Unescape(folder.Key));
        }

        return ids;
    }

    /// <summary>Returns the segments that follow a prefix, each with its first keys. It skips the others.</summary>
    private async Task<ILookup<string, RegisterKey>> ListFoldersAsync(string prefix, CancellationToken stop)
    {
        var found = new List<(string Folder, RegisterKey Key)>();
        var fits = Encoding.UTF8.GetByteCount(prefix) <= RegisterKey.BytesMax;
        for (var query = fits ? new ListQuery(prefix) { Limit = 250 } : null; query is not null;)
        {
            var page = await registers.ListAsync(query, stop);
            found.AddRange(
                from one in page.Registers
                let slash = one.Key.Text.IndexOf('/', prefix.Length)
                where slash >= 0
                select (one.Key.Text[prefix.Length..slash], one.Key));
            var next = page.Next;
            if (found is [.., (var last, _)]
                && next?.Text.StartsWith($"{prefix}{last}/", StringComparison.Ordinal) == true)
            {
                next = new RegisterKey($"{prefix}{last}0"); // The character 0 follows the slash.
            }

            query = next is null ? null : query with { After = next };
        }

        return found.ToLookup(static one => one.Folder, static one => one.Key);
    }
}
