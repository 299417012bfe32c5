using System.Collections.Concurrent;
using System.Reflection;
using CasPaxos.Logs;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Configuration.Overrides;
using Orleans.Providers;
using Orleans.Storage;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>Tries the journals of a grain class, or the logs of a stream provider. Safe for concurrent use.</summary>
internal interface IJournalCheck
{
    Task<IReadOnlyCollection<Observation>> RunAsync(Log log, LogState state, CancellationToken stop);
}

/// <summary>The package of event sourcing adds this service. It returns null for a class that has no journal.</summary>
internal delegate IJournalCheck? JournalCheckFactory(Type grain, AddedProvider provider, IServiceProvider services);

/// <summary>Knows which class and provider of this build would get a stored record. Safe for concurrent use.</summary>
internal sealed class RehearsedBuild
{
    /// <summary>An application may make up names of states, so their number can grow with the data.</summary>
    private const int RememberedMax = 10_000;

    private const string OtherCluster = "The provider of this build uses another cluster of registers.";

    private readonly ConcurrentDictionary<GrainStateName, (IStateCheck?, Observation)> _states = [];
    private readonly ConcurrentDictionary<(string Service, GrainType), (IJournalCheck?, Observation)> _journals = [];
    private readonly Dictionary<string, (string Prefix, CasPaxosGrainStorageOptions Options)> _storages = [];
    private readonly ConcurrentDictionary<string, StateCodec> _codecs = [];
    private readonly IServiceProvider _services;
    private readonly RehearsedSource _source;

    public RehearsedBuild(IServiceProvider services, RehearsedSource source)
    {
        (_services, _source, Providers) = (services, source, AddedProvider.ListIn(services));
        Registered = services.GetService<ServiceList>() ?? throw new ArgumentException(
            "These are not the services of a silo with the register service, CASPaxos grain storage or event " +
            "sourcing. Pass the Services of the host that the application runs.");
        Classes = new(services, source.Keys);
        foreach (var provider in Providers)
        {
            if (provider.Options is CasPaxosGrainStorageOptions storage)
            {
                _storages[provider.Name] = (GrainStateKey.PrefixOf(storage.KeyPrefix, provider.ServiceId), storage);
            }
        }
    }

    public IReadOnlyList<AddedProvider> Providers { get; }

    public ServiceList Registered { get; }

    public GrainClasses Classes { get; }

    public IServiceProvider Services => _services;

    /// <summary>Returns the options of a provider, by the name of their class; null if the build lacks it.</summary>
    public object? FindOptions(string type, string name = "") => _services.GetServices<OptionsCheck>()
        .FirstOrDefault(check => check.Name == name && check.Type.Name == type)?.Read(_services);

    /// <summary>Says why a provider would not find data of the source; null if it would.</summary>
    /// <param name="options">The result of <see cref="FindOptions"/>.</param>
    /// <param name="service">The service of the data.</param>
    /// <param name="name">The name of the provider; empty if it has none.</param>
    /// <param name="call">The method that adds it.</param>
    public string? FindAbsence(object? options, string service, string name, string call) =>
        options is null ? $"This build does not call {call}{(name is "" ? "" : $" for '{name}'")}, or replaces it."
        : (name is "" ? Classes.ServiceId : _services.GetProviderClusterOptions(name).Value.ServiceId) != service
            ? $"The provider of this build has another ServiceId than '{service}'."
        : _source.IsUsedBy(options as DirectRegisterOptions) ? null
        : OtherCluster;

    public bool HasStatesAt(RegisterKey key) =>
        _storages.Values.Any(storage => key.Text.StartsWith(storage.Prefix, StringComparison.Ordinal));

    /// <summary>Says which data of this build the source may not have.</summary>
    /// <param name="hasOneCluster">True unless the rehearsal reads the databases of each provider.</param>
    public IEnumerable<string> ListGaps(bool hasOneCluster) =>
    [
        .. from grain in _services.GetRequiredService<IOptions<GrainTypeOptions>>().Value.Classes
           where !grain.ContainsGenericParameters && !ExemptStates.IsOfOrleans(grain.Assembly)
           from state in DeclaredState.ListOf(grain)
           where state.Type is not null && !_storages.ContainsKey(state.Storage) && HasStorage(state.Storage)
           select $"The storage '{state.Storage}' is another provider, or a wrapper.",
        .. from storage in _storages
           where storage.Value.Options is { MovePhase: not MovePhase.None, MoveFrom: not null }
           select $"The storage '{storage.Key}' is in a move. States that only its source has were not read.",
        .. from provider in Providers
           where hasOneCluster && provider.Options.HasDatabases && Providers.Count > 1
           select $"The provider '{provider.Name}' has databases of its own. Rehearse a backup of each cluster.",
    ];

    /// <summary>Says why the silo, or all grains of a class, would fail whatever is stored.</summary>
    public IEnumerable<Observation> ListRefusals()
    {
        var grains = _services.GetRequiredService<IOptions<GrainTypeOptions>>().Value.Classes;
        var ofGrains = grains.Select(StateClass.FindProblemOfGrain).OfType<string>().ToList();

        // Only the providers of data have names. The settings of a node may be incomplete where a rehearsal runs.
        var ofOptions = _services.GetServices<OptionsCheck>().Where(static check => check.Name is not "")
            .SelectMany(check => check.Find(_services)?.Failures ?? []);
        return
        [
            .. from problem in ofGrains.Union(ofOptions)
               select new Observation(FindingKind.Refused, "", "", $"The silo would not start: {problem}"),
            .. from grain in grains.Where(static one => !one.ContainsGenericParameters)
               from state in DeclaredState.ListOf(grain)
               where state.Type is not null && _storages.ContainsKey(state.Storage)
               let own = StateClass.Of(state.Type!)
               let problem = own.Problem
                   ?? (!own.IsFirst && _storages[state.Storage].Options.MovePhase is MovePhase.Prepare or MovePhase.Move
                       ? "A class with a version above 1 is refused until the move of its storage is done."
                       : null)
               where problem is not null
               select new Observation(FindingKind.Refused, MemberLoss.NameOf(state.Type!), "", problem),
        ];
    }

    /// <summary>Finds the storage in which Orleans looks for the subscriptions of a stream provider.</summary>
    /// <inheritdoc cref="FindState"/>
    public (IStateCheck? Check, string? Absence) FindSubscriptions(GrainStateName name, string provider, Type state)
    {
        var used = HasStorage(provider) ? provider : ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME;
        var options = _storages.GetValueOrDefault(used).Options
            ?? (Registered.IsOurs(nameof(IGrainStorage), used)
                ? _services.GetRequiredService<IOptionsMonitor<CasPaxosGrainStorageOptions>>().Get(used)
                : null);
        var absence = FindAbsence(options, name.Service, used, "AddCasPaxosGrainStorage")
            ?? (options!.KeyPrefix == name.Prefix ? null : $"The storage '{used}' has another KeyPrefix.");
        return (absence is null ? CreateCheck(state, used, options!) : null, absence);
    }

    /// <returns>The check, or else why there is none.</returns>
    public (IStateCheck? Check, Observation Obstacle) FindState(GrainStateName name)
    {
        var kind = name with { Grain = new GrainId(name.Grain.Type, default) };
        if (_states.TryGetValue(kind, out var known))
        {
            return known;
        }

        if (_states.Count >= RememberedMax)
        {
            _states.Clear();
        }

        return _states.GetOrAdd(kind, ResolveState);
    }

    /// <inheritdoc cref="FindState"/>
    public (IJournalCheck? Check, Observation Obstacle) FindJournal(string service, GrainType type) =>
        _journals.GetOrAdd((service, type), _ => ResolveJournal(service, type));

    private (IStateCheck?, Observation) ResolveState(GrainStateName name)
    {
        if (Classes.FindGrain(name.Service, name.Grain.Type, out var obstacle) is not { } grain)
        {
            return (null, obstacle);
        }

        // Two states of a grain may have one name, if their storages have different prefixes.
        var prefix = GrainStateKey.PrefixOf(name.Prefix, name.Service);
        var state = DeclaredState.ListOf(grain).Where(one => one.Name == name.State)
            .MaxBy(one => _storages.GetValueOrDefault(one.Storage).Prefix == prefix);
        if (state is null)
        {
            return None(FindingKind.Unclaimed, $"{MemberLoss.NameOf(grain)} declares no state with this name.");
        }

        if (!_storages.TryGetValue(state.Storage, out var storage))
        {
            return HasStorage(state.Storage)
                ? None(FindingKind.Unclaimed, $"The grain uses '{state.Storage}', which is another provider or a " +
                    "wrapper. The rehearsal cannot tell whether it reads these states.")
                : None(FindingKind.Refused, $"The grain uses the storage '{state.Storage}', which this build lacks.");
        }

        if (storage.Prefix != prefix)
        {
            return None(FindingKind.Unclaimed, $"It is under '{prefix}', and the grain reads '{storage.Prefix}'.");
        }

        return !_source.IsUsedBy(storage.Options) ? None(FindingKind.Unclaimed, OtherCluster)
            : state.Type is not null ? (CreateCheck(state.Type, state.Storage, storage.Options), default)
            : FindOptions("CasPaxosLogConsistencyOptions", LogProviderOf(grain)) is { } events
                && events.GetType().GetProperty("TakeOver")!.GetValue(events) is false
                ? None(FindingKind.Unclaimed, "Orleans' own event sourcing has written it, and TakeOver is false.")
            : None(FindingKind.NotChecked, "The records of Orleans' own event sourcing are not rehearsed.");

        (IStateCheck?, Observation) None(FindingKind kind, string reason) => (null, new(kind, "", name.State, reason));
    }

    private static string LogProviderOf(Type grain) =>
        DeclaredState.OrDefault(grain.GetCustomAttribute<LogConsistencyProviderAttribute>()?.ProviderName);

    private IStateCheck CreateCheck(Type state, string storage, CasPaxosGrainStorageOptions options) =>
        IStateCheck.Create(
            state,
            _codecs.GetOrAdd(storage, _ => new StateCodec(options, RegisterCopy.None, _services)),
            new PayloadCheck(DefaultJson.For(options.GrainStorageSerializer, _services), _services));

    private (IJournalCheck?, Observation) ResolveJournal(string service, GrainType type)
    {
        if (Classes.FindGrain(service, type, out var obstacle) is not { } grain)
        {
            return (null, obstacle);
        }

        var name = LogProviderOf(grain);
        if (Providers.Any(provider => provider.Name == name && provider.Options is not CasPaxosGrainStorageOptions
            && !_source.IsUsedBy(provider.Options)))
        {
            return (null, new(FindingKind.Unclaimed, "", "", OtherCluster));
        }

        var check = Providers.Where(provider => provider.Name == name && provider.ServiceId == service)
            .Select(provider => _services.GetService<JournalCheckFactory>()?.Invoke(grain, provider, _services))
            .FirstOrDefault(static check => check is not null);
        var reason = $"It has events, but {MemberLoss.NameOf(grain)} is not journaled, or its log consistency " +
            $"provider '{name}' was not added with AddCasPaxosLogConsistencyProvider.";
        return (check, new(FindingKind.Unclaimed, "", "", reason));
    }

    private bool HasStorage(string name) =>
        _services.GetService<IServiceProviderIsKeyedService>()?.IsKeyedService(typeof(IGrainStorage), name) != false;
}
