using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Admin;

/// <summary>The registers of what an operator has named for an undo: grains, a grain type or one key.</summary>
internal sealed class UndoTarget
{
    private const int UnknownShownMax = 10;

    private readonly string? _serviceId;

    /// <summary>By the text of their grains, so that a long list does not slow each line of a backup.</summary>
    private readonly Dictionary<(string, GrainType), ILookup<string, Candidate>> _candidates = [];

    /// <summary>Registers whose key and value may not show their grain.</summary>
    private readonly Dictionary<string, GrainOwner> _hashed = [];

    /// <summary>Hashed keys of large states, whose grain only their parts show.</summary>
    private readonly HashSet<string> _large = [];

    private readonly HashSet<(GrainSelector By, SelectedGrain Grain, bool IsJournal)> _found = [];
    private readonly HashSet<string> _storages = [];
    private readonly GrainEvidence _evidence = new();
    private readonly bool _hasNumber;

    /// <param name="named">One grain or type.</param>
    /// <param name="serviceId">Null if the data must show it.</param>
    public UndoTarget(GrainSelector named, string? serviceId)
        : this([named], serviceId)
    {
    }

    public UndoTarget(GrainList list, string? serviceId)
        : this(list.Grains.ConvertAll(static grain => grain.Selector), serviceId) => List = list;

    private UndoTarget(List<GrainSelector> named, string? serviceId)
    {
        Selectors = named.ConvertAll(selector => selector.With(_evidence));
        _hasNumber = named.Exists(static selector => selector.HasNumber);
        _serviceId = serviceId;
    }

    /// <summary>None for a key.</summary>
    public List<GrainSelector> Selectors { get; }

    /// <summary>Null for one grain, a type or a key.</summary>
    public GrainList? List { get; }

    public bool IsWholeType => Selectors is [{ IsWholeType: true }];

    /// <summary>True for a type or a list.</summary>
    public bool IsBulk => IsWholeType || List is not null;

    /// <summary>Null for grains.</summary>
    public string? Key { get; private init; }

    /// <summary>What <see cref="SurveyAsync"/> has found.</summary>
    public List<StoredService> Services { get; private set; } = [];

    public static UndoTarget OfKey(string key) =>
        SystemKeys.Contains(new RegisterKey(key)) || StoredKinds.Of(key).IsOfProcesses
            ? throw AdminException.Invalid(
                $"'{ShellText.Escape(key)}' describes the cluster or a running process, and cannot be undone.")
            : new(new List<GrainSelector>(), serviceId: null) { Key = key };

    /// <summary>Learns from the cluster where the grains have their registers, and whose the hashed keys are.</summary>
    public async Task SurveyAsync(IRegisterClient registers, CancellationToken stop)
    {
        var stored = new StoredGrains(registers);
        Services = Key is not null ? [] : await stored.ListServicesAsync(_serviceId, stop);
        await _evidence.ReadAsync(registers, Selectors, Services, stop);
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
        if (Key is not null || FindOwner(key, value) is not { } owner)
        {
            if (Key is null && Root.IsRoot(value.Span) && GrainStateKey.IsHashed(key))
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

        if (_hasNumber)
        {
            _evidence.Observe(owner);
        }

        var matches = Match(key, owner).ToList();
        _found.UnionWith(matches.Select(match => (match.By, match.Grain, owner.Kind is JournalKind)));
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

    /// <summary>Returns the grains or the type that were found; see <see cref="GrainSelector.Choose"/>.</summary>
    /// <exception cref="AdminException">A name is not clear, or a grain of a list is unknown.</exception>
    public List<SelectedGrain> Choose(bool changes)
    {
        var found = _found.ToLookup(static one => one.By, static one => (one.Grain, one.IsJournal));
        if (List is null)
        {
            return [.. Selectors.Select(one => one.Choose(found[one], changes)).OfType<SelectedGrain>()];
        }

        var chosen = Selectors.Zip(List.Grains, (one, listed) => (Listed: listed, Grain: Choose(one, listed))).ToList();
        if (chosen is [({ IsHeader: true } header, not null), ..])
        {
            throw AdminException.Invalid(
                $"Nothing was changed. {header.Place} may be a header, or the grain {ShellText.Escape(header.Text)}. " +
                "Begin the list with the header grain_key.");
        }

        chosen.RemoveAll(static one => one.Listed.IsHeader);
        if (!List.IsProven && chosen.FindAll(static one => one.Grain is null) is [_, ..] unknown)
        {
            var lines = unknown.Take(UnknownShownMax).Select(static one =>
                $"{one.Listed.Place}: '{ShellText.Escape(one.Listed.Text)}' has stored nothing.\n");
            throw new AdminException(
                AdminFailure.NotFound,
                $"Nothing was changed. Unknown grains in the list: {unknown.Count:N0}.\n{string.Concat(lines)}" +
                $"Correct or remove them. {(Services is [] ? "" : StoredGrains.DescribeTypes(Services))}".TrimEnd());
        }

        List<SelectedGrain> grains = [.. chosen.Select(static one => one.Grain).OfType<SelectedGrain>().Distinct()];
        return grains.TrueForAll(grain => grain.Service == grains[0].Service) ? grains
            : throw AdminException.Invalid("The list has grains of several services. Undo each service by itself.");

        // A preview refuses the same, because it cannot advise an exact name for each grain.
        SelectedGrain? Choose(GrainSelector selector, GrainEntry listed)
        {
            try
            {
                return selector.Choose(found[selector], changes: true);
            }
            catch (AdminException unclear)
            {
                throw AdminException.Invalid($"{listed.Place}: {unclear.Message}");
            }
        }
    }

    private IEnumerable<SelectedGrain> ListCandidates(StoredService service)
    {
        var types = service.Types.Union(_found.Select(static one => one.Grain.Type)).ToList();
        return Selectors.SelectMany(selector => selector.ListCandidates(service.Id, types));
    }

    private IEnumerable<Candidate> Match(string key, GrainOwner owner)
    {
        // A key with a hash may lack the end of its grain's name.
        var isNamed = !IsWholeType && (owner.IsState || !key.Contains('#', StringComparison.Ordinal));
        foreach (var type in owner.ListPossibleTypes().Where(_ => (_serviceId ?? owner.Service) == owner.Service))
        {
            var all = FindCandidates(owner, type);
            foreach (var candidate in isNamed ? all[owner.Grain] : all.SelectMany(static same => same))
            {
                if (candidate.Keys is not { } keys
                    || (owner.IsState ? owner.Id == keys.Grain : keys.KindOf(key) == owner.Kind))
                {
                    yield return candidate;
                }
            }

            // The journals of the type eu/customer are not those of the type eu.
            if (IsWholeType && Services.Exists(service => service.Types.Contains(type)))
            {
                yield break;
            }
        }
    }

    private ILookup<string, Candidate> FindCandidates(GrainOwner owner, GrainType type)
    {
        if (_candidates.TryGetValue((owner.Service, type), out var known))
        {
            return known;
        }

        var found = Selectors.SelectMany(
                selector => selector.ListCandidates(owner.Service, type),
                static (by, grain) => new Candidate(by, grain, grain.Key is null ? null : new(grain.Service, grain.Id)))
            .ToLookup(static one => $"{one.Grain}");

        // Each slash in the key of a journal makes another possible type, and these would fill the memory.
        return found.Count == 0 && type != owner.Id.Type ? found : _candidates[(owner.Service, type)] = found;
    }

    private sealed record Candidate(GrainSelector By, SelectedGrain Grain, GrainKeys? Keys);
}
