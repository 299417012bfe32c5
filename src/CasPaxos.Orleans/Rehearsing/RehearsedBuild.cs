using System.Collections.Concurrent;
using System.Reflection;
using CasPaxos.Logs;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Storage;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>Tries the journals of one grain class. Safe for concurrent use.</summary>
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

    private const string NoClass =
        "This build has no grain class of this type. If the class was renamed, keep its type with [GrainType].";

    private readonly ConcurrentDictionary<GrainStateName, (IStateCheck?, Observation)> _states = [];
    private readonly ConcurrentDictionary<(string Service, GrainType), (IJournalCheck?, Observation)> _journals = [];
    private readonly Dictionary<string, (string Prefix, CasPaxosGrainStorageOptions Options)> _storages = [];
    private readonly ConcurrentDictionary<string, StateCodec> _codecs = [];
    private readonly IServiceProvider _services;
    private readonly GrainClassMap _classes;

    public RehearsedBuild(IServiceProvider services)
    {
        (_services, Providers) = (services, AddedProvider.ListIn(services));
        _classes = (Providers is [] ? null : services.GetService<GrainClassMap>()) ?? throw new ArgumentException(
            "These are not the services of a silo with CASPaxos grain storage or event sourcing. Pass the Services " +
            "of the host that the application runs.");
        foreach (var provider in Providers)
        {
            if (provider.Options is CasPaxosGrainStorageOptions storage)
            {
                _storages[provider.Name] = (GrainStateKey.PrefixOf(storage.KeyPrefix, provider.ServiceId), storage);
            }
        }
    }

    public IReadOnlyList<AddedProvider> Providers { get; }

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
        if (FindGrain(name.Service, name.Grain.Type, out var obstacle) is not { } grain)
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

        if (state.Type is null)
        {
            return None(FindingKind.NotChecked, "The records of Orleans' own event sourcing are not rehearsed.");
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

        var codec = _codecs.GetOrAdd(state.Storage, _ => new StateCodec(storage.Options, RegisterCopy.None, _services));
        var payloads = new PayloadCheck(storage.Options.GrainStorageSerializer, _services);
        return (IStateCheck.Create(state.Type, codec, payloads), default);

        (IStateCheck?, Observation) None(FindingKind kind, string reason) => (null, new(kind, "", name.State, reason));
    }

    private (IJournalCheck?, Observation) ResolveJournal(string service, GrainType type)
    {
        if (FindGrain(service, type, out var obstacle) is not { } grain)
        {
            return (null, obstacle);
        }

        var name = DeclaredState.OrDefault(grain.GetCustomAttribute<LogConsistencyProviderAttribute>()?.ProviderName);
        var check = Providers.Where(provider => provider.Name == name && provider.ServiceId == service)
            .Select(provider => _services.GetService<JournalCheckFactory>()?.Invoke(grain, provider, _services))
            .FirstOrDefault(static check => check is not null);
        var reason = $"It has events, but {MemberLoss.NameOf(grain)} is not journaled, or its log consistency " +
            $"provider '{name}' was not added with AddCasPaxosLogConsistencyProvider.";
        return (check, new(FindingKind.Unclaimed, "", "", reason));
    }

    private Type? FindGrain(string service, GrainType type, out Observation obstacle)
    {
        if (!Providers.Any(provider => provider.ServiceId == service))
        {
            obstacle = Observation.NotChecked(
                $"It belongs to the service '{service}', and this build's ServiceId is '{Providers[0].ServiceId}'.");
            return null;
        }

        var grain = FindClass(type);
        if (grain is not null && ExemptStates.IsOfOrleans(grain.Assembly))
        {
            obstacle = Observation.NotChecked("It belongs to Orleans itself.");
            return null;
        }

        obstacle = new(FindingKind.Unclaimed, "", "", NoClass);
        return grain;
    }

    private Type? FindClass(GrainType type)
    {
        try
        {
            return _classes.TryGetGrainClass(type, out var grain) && !grain.ContainsGenericParameters ? grain : null;
        }
        catch (Exception failure)
            when (failure is TypeLoadException or ArgumentException or InvalidOperationException or IOException)
        {
            return null; // The argument of a generic grain is gone.
        }
    }

    private bool HasStorage(string name) =>
        _services.GetService<IServiceProviderIsKeyedService>()?.IsKeyedService(typeof(IGrainStorage), name) != false;
}
