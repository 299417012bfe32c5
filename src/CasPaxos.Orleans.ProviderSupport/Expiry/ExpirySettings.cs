using System.Text;
using System.Text.Json.Serialization;
using CasPaxos.Orleans.Storage;
using CasPaxos.Records;

namespace CasPaxos.Orleans.Expiry;

/// <summary>After how long some states of a storage expire.</summary>
/// <param name="Type">The grain type without its type arguments; null for all.</param>
/// <param name="State">The name of the state; null for all.</param>
/// <param name="Age">Whole seconds; 0 for never.</param>
internal sealed record AgeRule(string? Type, string? State, TimeSpan Age)
{
    public static readonly TimeSpan AgeMin = TimeSpan.FromSeconds(10);
    public static readonly TimeSpan AgeMax = TimeSpan.FromDays(10_000);

    /// <summary>Only such a rule tells that a state without a mark belongs to the storage (rule E1).</summary>
    [JsonIgnore]
    public bool NamesState => State is not null;

    [JsonIgnore]
    public long Milliseconds => (long)Age.TotalMilliseconds;
}

/// <summary>What the silos of a storage must agree on before its states expire (rule E5).</summary>
/// <param name="Service">The service id.</param>
/// <param name="Storage">The name of the storage.</param>
/// <param name="KeyPrefix">Its <c>KeyPrefix</c>.</param>
/// <param name="IsMoving">True in all phases of a move.</param>
/// <param name="Rules">In any order. No two name the same states.</param>
internal sealed record ExpirySettings(
    string Service, string Storage, string KeyPrefix, bool IsMoving, IReadOnlyList<AgeRule> Rules)
{
    /// <summary>Those of the registers with a time to live. The age only sets the step, and the scan's pace.</summary>
    public static ExpirySettings OfRegisters { get; } = new(
        "", "registers", "", IsMoving: false, [new(null, null, TimeSpan.FromMilliseconds(50 * LifetimeRules.Step))]);

    [JsonIgnore]
    public bool IsOfRegisters => Service is "" && KeyPrefix is "";

    /// <summary>Names the storage in marks.</summary>
    [JsonIgnore]
    public uint Id { get; } = StableHash.ComputeHash(Storage);

    [JsonIgnore]
    public bool IsOn => Rules.Any(static rule => rule.Age > TimeSpan.Zero);

    /// <summary>In milliseconds. Only settings that are on have one.</summary>
    [JsonIgnore]
    public long ShortestAge => Rules.Select(static rule => rule.Milliseconds).Where(static age => age > 0).Min();

    /// <summary>The milliseconds between two looks of a silo at the clock.</summary>
    [JsonIgnore]
    public long Step => ExpiryRules.StepOf(ShortestAge);

    /// <summary>The beginning of the keys of the service's states.</summary>
    [JsonIgnore]
    public string DataPrefix => $"{KeyPrefix}/{Escape(Service)}/";

    /// <summary>Returns the most specific rule for a state; null if the state does not expire.</summary>
    public AgeRule? Find(string type, string state)
    {
        AgeRule? best = null;
        foreach (var rule in Rules)
        {
            var fits = (rule.Type ?? type) == type && (rule.State ?? state) == state;
            best = fits && (best?.Type is null || rule.NamesState) ? rule : best;
        }

        return best?.Age > TimeSpan.Zero ? best : null;
    }

    /// <summary>
    /// Returns the grain types of the rules that keep states longer than a wider rule does. If such a name is
    /// misspelled, the wider rule deletes the states. That may be the rule of any type, for the same reason.
    /// </summary>
    public IEnumerable<string> ListProtectedTypes() => Rules
        .Where(rule => Rules.Any(wider => !wider.NamesState && (wider.Type is null || rule.NamesState)
            && wider.Age > TimeSpan.Zero && (rule.Age == TimeSpan.Zero || rule.Age > wider.Age)))
        .Select(static rule => rule.Type).OfType<string>().Distinct().Order(StringComparer.Ordinal);

    public bool IsOfSameStorage(ExpirySettings other) => Service == other.Service && Storage == other.Storage;

    public bool IsSameAs(ExpirySettings other) => IsOfSameStorage(other)
        && KeyPrefix == other.KeyPrefix && IsMoving == other.IsMoving && Rules.ToHashSet().SetEquals(other.Rules);

    /// <summary>Returns scopes that cover each key of the rules' states once.</summary>
    public List<SweepScope> ListScopes()
    {
        var ages = Rules.Where(static rule => rule.Age > TimeSpan.Zero)
            .ToLookup(static rule => rule.Type, static rule => rule.Milliseconds);

        // A generic type goes on with a backtick, and a very long name is a hash.
        List<SweepScope> named =
        [
            .. from type in ages.Select(static one => one.Key).OfType<string>().Order(StringComparer.Ordinal)
               from end in "/`"
               select new SweepScope($"{DataPrefix}{Escape(type)}{end}", ages[type].Concat(ages[null]).Min(), []),
        ];
        named.AddRange(named is [] ? [] : [new SweepScope($"{DataPrefix}#", ShortestAge, [])]);
        return ages.Contains(null)
            ? [.. named, new(DataPrefix, ages[null].Min(), named.ConvertAll(static scope => scope.Prefix))]
            : named;
    }

    private static string Escape(string part)
    {
        var text = new StringBuilder();
        GrainStateKey.Escape(text, Encoding.UTF8.GetBytes(part));
        return text.ToString();
    }
}
