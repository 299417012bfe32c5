using System.Collections.Concurrent;
using System.Reflection;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Rehearsing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>
/// The records that Orleans itself keeps in a grain storage: of transactions, subscriptions and journaled grains. Other
/// data depends on them, however long they lie unused (rule E1). The type of a state's object shows them. So do the
/// classes of the grains, because a wrapper of the storage may hide that type, and a sweep never sees it.
/// </summary>
internal sealed partial class ExemptStates(ILogger logger)
{
    /// <summary>A grain may make up any number of names for its states.</summary>
    private const int WarningsMax = 1_000;

    /// <summary>The reasons. A null in place of a state stands for all states of the type.</summary>
    private readonly Dictionary<(string Type, string? State), string> _reasons = [];

    /// <summary>The states that this silo's grain classes declare, by grain type.</summary>
    private readonly Dictionary<string, List<DeclaredState>> _declared = [];

    private readonly ConcurrentDictionary<(string Type, string State), bool> _warned = [];

    public static ExemptStates None { get; } = new(NullLogger.Instance);

    public static ExemptStates Of(IServiceProvider services)
    {
        var resolver = services.GetService<GrainTypeResolver>();
        var classes = resolver is null ? null : services.GetService<IOptions<GrainTypeOptions>>()?.Value.Classes;
        return Of(
            (classes ?? []).Select(one => (ScannedState.NameOf(resolver!.GetGrainType(one).ToString()), one)),
            services.GetService<ILogger<ExpiryWatch>>());
    }

    public static ExemptStates Of(IEnumerable<(string Type, Type Class)> grains, ILogger? logger = null)
    {
        var found = new ExemptStates(logger ?? NullLogger.Instance);
        foreach (var (type, grain) in grains)
        {
            found.Add(type, grain);
        }

        return found;
    }

    /// <summary>
    /// True if the type of a state's object exempts it. A grain may keep any other type of Orleans in a persistent
    /// state. If its class does not declare that state, it may be a record after all, and so it stays.
    /// </summary>
    /// <param name="type">The grain type.</param>
    /// <param name="state">The name of the state.</param>
    /// <param name="rule">The rule that covers it.</param>
    public bool IsRecordOfOrleans<T>(string type, string state, AgeRule rule)
    {
        if (!Origin<T>.MayBeRecord || (!Origin<T>.IsRecord && IsPersistent(type, state)))
        {
            return false;
        }

        if (!Origin<T>.IsRecord)
        {
            Warn(type, state, Origin<T>.Doubt);
        }
        else if (rule.Type is not null || IsPersistent(type, state))
        {
            Warn(type, state, "is a record of Orleans, on which other data depends");
        }

        return true;
    }

    /// <summary>Says why a state never expires; null if it may.</summary>
    public string? FindReason(string type, string? state) =>
        _reasons.GetValueOrDefault((type, null)) ?? _reasons.GetValueOrDefault((type, state));

    /// <summary>False if this silo lacks the class of a grain type, and so cannot tell what is exempt.</summary>
    public bool Knows(string type) => _declared.ContainsKey(type);

    /// <summary>True if this silo has the class of a grain type, and the class declares no such state.</summary>
    public bool Lacks(string type, string state) => Knows(type) && !StatesOf(type).Exists(one => one.Name == state);

    /// <summary>Returns the name of a state as the class writes it, if it differs only in case.</summary>
    public string? Spell(string type, string? state) => StatesOf(type).Select(static one => one.Name).Distinct()
        .Where(one => string.Equals(one, state, StringComparison.OrdinalIgnoreCase)).ToList() is [var declared]
        ? declared
        : state;

    /// <summary>Returns the ordinary states that the class of a grain type keeps in a storage.</summary>
    public IEnumerable<string> ListDeclared(string type, string storage) => StatesOf(type)
        .Where(one => one.Kind == StateKind.Persistent && one.Storage == storage).Select(static one => one.Name);

    /// <summary>
    /// Warns of the exempt states that the user may expect to expire: those of a type that a rule names, and persistent
    /// ones that have the name of a record.
    /// </summary>
    public void WarnOfDeclared(ExpirySettings settings)
    {
        foreach (var ((type, name), reason) in _reasons)
        {
            if (name is null || settings.Find(type, name) is not { } rule)
            {
                continue;
            }

            if (ListDeclared(type, settings.Storage).Contains(name))
            {
                Warn(type, name, $"has the name of another state, which {reason}. Rename one of them");
            }
            else if (rule.Type is not null)
            {
                Warn(type, name, reason);
            }
        }
    }

    /// <summary>Says once why a state stays although a setting covers it.</summary>
    public void Warn(string type, string state, string reason)
    {
        if (!_warned.ContainsKey((type, state)) && _warned.Count < WarningsMax && _warned.TryAdd((type, state), true))
        {
            LogKept(logger, state, type, reason);
        }
    }

    public static bool IsOfOrleans(Assembly assembly) => assembly.GetName().Name is { } name
        && (name is "CasPaxos.Orleans" or "CasPaxos.Orleans.Streams" or "CasPaxos.Orleans.EventSourcing"
            || (name.StartsWith("Orleans.", StringComparison.Ordinal)
                && assembly.GetCustomAttribute<AssemblyCompanyAttribute>()?.Company == "Microsoft"));

    private void Add(string type, Type grain)
    {
        var states = DeclaredState.ListOf(grain).ToList();
        _declared[type] = [.. _declared.GetValueOrDefault(type) ?? [], .. states];
        if (IsOfOrleans(grain.Assembly))
        {
            _reasons[(type, null)] = "belongs to Orleans itself";
        }

        foreach (var state in states.Where(static one => one.Kind != StateKind.Persistent))
        {
            _reasons[(type, state.Name)] =
                state.Kind == StateKind.Journal ? "is the journal of a journaled grain" : "is transactional";
        }
    }

    private List<DeclaredState> StatesOf(string type) => _declared.GetValueOrDefault(type) ?? [];

    private bool IsPersistent(string type, string state)
    {
        foreach (var one in StatesOf(type))
        {
            if (one.Kind == StateKind.Persistent && one.Name == state)
            {
                return true;
            }
        }

        return false;
    }

    [LoggerMessage(4026, LogLevel.Warning,
        "The state '{State}' of '{Type}' does not expire, although a setting covers it. It {Reason}.")]
    private static partial void LogKept(ILogger logger, string state, string type, string reason);

    private static class Origin<T>
    {
        /// <summary>Only Orleans can use a class that is not public.</summary>
        public static readonly bool IsRecord = MayBe(typeof(T)) && (!typeof(T).IsPublic
            || typeof(T).Assembly.GetName().Name is "Orleans.Transactions" or "Orleans.EventSourcing");

        public static readonly bool MayBeRecord = MayBe(typeof(T));

        public static readonly string Doubt =
            $"has Orleans' class {typeof(T).Name}, and the grain's class does not declare it. If it is a state of " +
            "your own, add a rule with its StateName";

        /// <summary>A record is a class that a storage can create. Ids, references and handles are none.</summary>
        private static bool MayBe(Type type) => IsOfOrleans(type.Assembly) && type.Assembly != typeof(GrainId).Assembly
            && type is { IsClass: true, IsAbstract: false, IsArray: false };
    }
}
