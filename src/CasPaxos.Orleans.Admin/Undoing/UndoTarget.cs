using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Admin;

/// <summary>The registers of what an operator has named for an undo: a grain, a grain type or one key.</summary>
/// <param name="named">Null for a key.</param>
/// <param name="serviceId">Null if the data must show it.</param>
internal sealed class UndoTarget(GrainSelector? named, string? serviceId)
{
    private readonly Dictionary<(string, GrainType), (SelectedGrain Grain, GrainKeys? Keys)[]> _candidates = [];

    /// <summary>Registers whose key and value may not show their grain.</summary>
    private readonly Dictionary<string, GrainOwner> _hashed = [];

    /// <summary>Hashed keys of large states, whose grain only their parts show.</summary>
    private readonly HashSet<string> _large = [];

    private readonly HashSet<(SelectedGrain Grain, bool IsJournal)> _found = [];
    private readonly HashSet<string> _storages = [];
    private readonly GrainEvidence _evidence = new();

    public GrainSelector? Grains => field ??= named?.With(_evidence);

    /// <summary>Null for grains.</summary>
    public string? Key { get; private init; }

    /// <summary>What <see cref="SurveyAsync"/> has found.</summary>
    public List<StoredService> Services { get; private set; } = [];

    public static UndoTarget OfKey(string key) =>
        SystemKeys.Contains(new RegisterKey(key)) || StoredKinds.Of(key).IsOfProcesses
            ? throw AdminException.Invalid(
                $"'{ShellText.Escape(key)}' describes the cluster or a running process, and cannot be undone.")
            : new(named: null, serviceId: null) { Key = key };

    /// <summary>Learns from the cluster where the grains have their registers, and whose the hashed keys are.</summary>
    public async Task SurveyAsync(IRegisterClient registers, CancellationToken stop)
    {
        var stored = new StoredGrains(registers);
        Services = Grains is null ? [] : await stored.ListServicesAsync(serviceId, stop);
        await (Grains is null ? Task.CompletedTask : _evidence.ReadAsync(registers, Grains, Services, stop));
        foreach (var service in Services)
        {
            await foreach (var (register, owner) in stored.ListHashedAsync(service, stop)
                .Where(one => Match(one.Register.Key.Text, one.Owner).Any()))
            {
                _hashed[register.Key.Text] = owner;
            }

            foreach (var grain in ListCandidates(service).Where(static grain => grain.Key is not null))
            {
                _hashed[new GrainKeys(service.Id, grain.Id).Events.Text] =
                    new(service.Id, grain.Id, StoredKinds.Events);
            }
        }
    }

    /// <summary>Takes the place of <see cref="SurveyAsync"/> if only a backup is read.</summary>
    public void Survey(DeclaredKeys? ofBackup) => _evidence.Declare(ofBackup);

    /// <summary>Returns prefixes that cover its present registers. Other registers may have them too.</summary>
    public IEnumerable<string> ListPrefixes() => Key is not null ? [Key] :
        from stored in Services
        let service = stored with { Storages = [.. stored.Storages.Union(_storages)] }
        from grain in ListCandidates(service)
        from prefix in grain.Key is null
            ? GrainKeys.PrefixesOf(service, grain.Type)
            : new GrainKeys(service.Id, grain.Id).PrefixesIn(service)
        select prefix;

    public GrainOwner? FindOwner(string key, ReadOnlyMemory<byte> value) =>
        _hashed.GetValueOrDefault(key) ?? GrainOwner.Of(key, value);

    /// <summary>True for a register of any grain that may be meant. That grain counts as found from now on.</summary>
    public bool Take(string key, ReadOnlyMemory<byte> value)
    {
        if (Grains is null || FindOwner(key, value) is not { } owner)
        {
            if (Grains is not null && Root.IsRoot(value.Span) && GrainStateKey.IsHashed(key))
            {
                _large.Add(key);
            }

            return key == Key;
        }

        // An application's own keys can hide a storage from the survey.
        if (owner.IsState && GrainKeys.StorageOf(key) is { } storage)
        {
            _storages.Add(storage);
        }

        if (Grains.HasNumber)
        {
            _evidence.Observe(owner);
        }

        var matches = Match(key, owner).ToList();
        _found.UnionWith(matches.Select(grain => (grain, owner.Kind is JournalKind)));
        return matches.Count > 0;
    }

    /// <summary>Runs a selection, and repeats it if it has passed over a large state with a hashed key.</summary>
    /// <param name="lines">A backup.</param>
    /// <param name="again">Reads the same backup once more.</param>
    /// <param name="select">Calls <see cref="Take"/> for all lines.</param>
    /// <param name="stop">Stops the work.</param>
    public async Task<T> SelectAsync<T>(
        IEnumerable<ExportLine> lines,
        FileReading again,
        Func<IEnumerable<ExportLine>, Task<T>> select,
        CancellationToken stop)
    {
        var selected = await select(lines);
        var hasMissed = false;
        await (_large.Count == 0 ? Task.CompletedTask : again(IdentifyAsync));
        if (hasMissed)
        {
            (selected as IDisposable)?.Dispose();
            await again(async all => selected = await select(all));
        }

        return selected;

        async Task IdentifyAsync(IEnumerable<ExportLine> all)
        {
            await foreach (var state in FoundState.ReadAllAsync(all.Where(one => _large.Contains(one.Owner.Text)), stop)
                .Where(static one => one.Record is not null))
            {
                _hashed[state.Key] = new(state.Name.Service, state.Name.Grain, StoredKinds.States, state.Name.State);
                hasMissed |= Take(state.Key, value: default);
            }
        }
    }

    /// <summary>Returns the one grain or type that was found; see <see cref="GrainSelector.Choose"/>.</summary>
    public SelectedGrain? Choose(bool changes) => Grains?.Choose(_found, changes);

    private IEnumerable<SelectedGrain> ListCandidates(StoredService service) =>
        Grains!.ListCandidates(service.Id, service.Types.Union(_found.Select(static one => one.Grain.Type)));

    private IEnumerable<SelectedGrain> Match(string key, GrainOwner owner)
    {
        foreach (var type in owner.ListPossibleTypes().Where(_ => (serviceId ?? owner.Service) == owner.Service))
        {
            foreach (var (grain, keys) in FindCandidates(owner.Service, type))
            {
                if (keys is null || (owner.IsState ? owner.Id == keys.Grain : keys.KindOf(key) == owner.Kind))
                {
                    yield return grain;
                }
            }

            // The journals of the type eu/customer are not those of the type eu.
            if (Grains!.IsWholeType && Services.Exists(service => service.Types.Contains(type)))
            {
                yield break;
            }
        }
    }

    private (SelectedGrain Grain, GrainKeys? Keys)[] FindCandidates(string service, GrainType type)
    {
        if (_candidates.TryGetValue((service, type), out var known))
        {
            return known;
        }

        var found = Grains!.ListCandidates(service, type)
            .Select(grain => (grain, grain.Key is null ? null : new GrainKeys(service, grain.Id))).ToArray();
        return found.Length == 0 ? [] : _candidates[(service, type)] = found;
    }
}
