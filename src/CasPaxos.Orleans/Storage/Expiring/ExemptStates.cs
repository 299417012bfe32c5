using System.Reflection;
using CasPaxos.Orleans.Direct.Expiry;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Providers;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>
/// The records that Orleans itself keeps in a grain storage: of transactions, subscriptions and journaled grains. Other
/// data depends on them, however long they lie unused (rule E1). The type of a state's object shows them. So do the
/// classes of the grains, because a wrapper of the storage may hide that type, and a sweep never sees it.
/// </summary>
internal sealed class ExemptStates
{
    // By name, because this library does not reference the packages of transactions and event sourcing.
    private const string Transactional = "Orleans.Transactions.Abstractions.TransactionalStateAttribute";
    private const string Journaled = "Orleans.EventSourcing.LogConsistentGrain`1";

    /// <summary>Orleans' name for the state of a <see cref="Grain{TGrainState}"/>.</summary>
    private const string InheritedState = "state";

    /// <summary>The reasons. A null in place of a state stands for all states of the type.</summary>
    private readonly Dictionary<(string Type, string? State), string> _reasons = [];

    /// <summary>The names of the states that this silo's grain classes declare, by grain type.</summary>
    private readonly Dictionary<string, HashSet<string?>> _declared = [];

    /// <summary>The names of the ordinary ones among them, by grain type and storage.</summary>
    private readonly Dictionary<(string Type, string Storage), List<string>> _stored = [];

    public static ExemptStates None { get; } = new();

    public static ExemptStates Of(IServiceProvider services)
    {
        var resolver = services.GetService<GrainTypeResolver>();
        var classes = resolver is null ? null : services.GetService<IOptions<GrainTypeOptions>>()?.Value.Classes;
        return Of((classes ?? []).Select(one => (ScannedState.NameOf(resolver!.GetGrainType(one).ToString()), one)));
    }

    public static ExemptStates Of(IEnumerable<(string Type, Type Class)> grains)
    {
        var found = new ExemptStates();
        foreach (var (type, grain) in grains)
        {
            found.Add(type, grain);
        }

        return found;
    }

    public static bool IsRecordOfOrleans<T>() => Origin<T>.IsOrleans;

    /// <summary>Says why a state never expires; null if it may.</summary>
    public string? FindReason(string type, string? state) =>
        _reasons.GetValueOrDefault((type, null)) ?? _reasons.GetValueOrDefault((type, state));

    /// <summary>False if this silo lacks the class of a grain type, and so cannot tell what is exempt.</summary>
    public bool Knows(string type) => _declared.ContainsKey(type);

    /// <summary>True if this silo has the class of a grain type, and the class declares no such state.</summary>
    public bool Lacks(string type, string state) => _declared.GetValueOrDefault(type)?.Contains(state) == false;

    /// <summary>Returns the name of a state as the class writes it, if it differs only in case.</summary>
    public string? Spell(string type, string? state) => _declared.GetValueOrDefault(type)
        ?.Where(one => string.Equals(one, state, StringComparison.OrdinalIgnoreCase)).ToList() is [var declared]
        ? declared
        : state;

    /// <summary>Returns the ordinary states that the class of a grain type keeps in a storage.</summary>
    public IEnumerable<string> ListDeclared(string type, string storage) =>
        _stored.GetValueOrDefault((type, storage)) ?? [];

    public static bool IsOfOrleans(Assembly assembly) => assembly.GetName().Name is { } name
        && (name is "CasPaxos.Orleans" or "CasPaxos.Orleans.Streams" or "CasPaxos.Orleans.EventSourcing"
            || (name.StartsWith("Orleans.", StringComparison.Ordinal)
                && assembly.GetCustomAttribute<AssemblyCompanyAttribute>()?.Company == "Microsoft"));

    private void Add(string type, Type grain)
    {
        var parameters = grain.GetConstructors().SelectMany(static one => one.GetParameters()).ToList();
        var declared = _declared[type] = _declared.GetValueOrDefault(type) ?? [];
        foreach (var parameter in parameters)
        {
            if (parameter.GetCustomAttribute<PersistentStateAttribute>() is { } one)
            {
                Declare(type, string.IsNullOrEmpty(one.StateName) ? parameter.Name! : one.StateName, one.StorageName);
            }
        }

        if (IsOfOrleans(grain.Assembly))
        {
            _reasons[(type, null)] = "belongs to Orleans itself";
        }

        for (var parent = grain.BaseType; parent is not null; parent = parent.BaseType)
        {
            var definition = parent.IsGenericType ? parent.GetGenericTypeDefinition() : null;
            if (definition == typeof(Grain<>))
            {
                Declare(type, InheritedState, grain.GetCustomAttribute<StorageProviderAttribute>()?.ProviderName);
            }
            else if (definition?.FullName == Journaled)
            {
                declared.Add(grain.FullName);
                _reasons[(type, grain.FullName)] = "is the journal of a journaled grain";
            }
        }

        var names = parameters.SelectMany(static parameter => parameter.CustomAttributes)
            .Where(static attribute => attribute.AttributeType.FullName == Transactional)
            .Select(static attribute => attribute.ConstructorArguments[0].Value).OfType<string>();
        foreach (var name in names)
        {
            declared.Add(name);
            _reasons[(type, name)] = "is transactional";
        }
    }

    private void Declare(string type, string state, string? storage)
    {
        storage = string.IsNullOrWhiteSpace(storage) ? ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME : storage;
        _declared[type].Add(state);
        _stored[(type, storage)] = [.. ListDeclared(type, storage), state];
    }

    private static class Origin<T>
    {
        public static readonly bool IsOrleans = IsOfOrleans(typeof(T).Assembly);
    }
}
