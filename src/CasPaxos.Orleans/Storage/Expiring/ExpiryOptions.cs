using CasPaxos.Orleans.Expiry;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>Checks the settings of expiry, and turns them into rules.</summary>
internal static class ExpiryOptions
{
    private const string Rules = nameof(CasPaxosGrainStorageOptions.ExpiryRules);

    public static bool AreGiven(CasPaxosGrainStorageOptions options) =>
        options.ExpireAfter != TimeSpan.Zero || options.ExpiryRules.Count > 0;

    public static void Check(
        CasPaxosGrainStorageOptions options, IServiceProvider services, ValidateOptionsResultBuilder errors)
    {
        if (!AreGiven(options))
        {
            return;
        }

        CheckAge(options.ExpireAfter, nameof(options.ExpireAfter), errors);
        var (exempt, named) = (ExemptStates.Of(services), new HashSet<(string?, string?)>());
        foreach (var (index, item) in options.ExpiryRules.Index())
        {
            var name = $"{Rules}:{index}";
            CheckAge(item.ExpireAfter, $"{name}:{nameof(item.ExpireAfter)}", errors);
            if (string.IsNullOrWhiteSpace(item.GrainType))
            {
                errors.AddError(
                    $"is missing. Name a grain type, or set {nameof(options.ExpireAfter)} for the whole storage.",
                    $"{name}:{nameof(item.GrainType)}");
            }

            foreach (var (type, state, age) in Resolve(item, services, exempt))
            {
                var subject = state is null ? $"The grain type '{type}'" : $"The state '{state}' of '{type}'";
                var problem = !named.Add((type, state)) ? "has another rule too. Remove one."
                    : age != TimeSpan.Zero && exempt.FindReason(type!, state) is { } reason
                        ? $"{reason}, and can never expire. Remove the rule."
                    : null;
                if (problem is not null)
                {
                    errors.AddError($"{subject} {problem}", name);
                }
            }
        }
    }

    public static ExpirySettings ToSettings(
        string name, string serviceId, CasPaxosGrainStorageOptions options, IServiceProvider services)
    {
        var whole = new AgeRule(null, null, RoundUp(options.ExpireAfter));
        var rules = options.ExpiryRules.Count == 0 ? [] : ResolveAll(options, services, ExemptStates.Of(services));
        return new(
            serviceId,
            name,
            options.KeyPrefix,
            IsMoving: options.MovePhase != MovePhase.None,
            [.. whole.Age > TimeSpan.Zero ? rules.Prepend(whole) : rules]);
    }

    /// <summary>Returns the names in the rules for which this silo has no grain. Other silos may have one.</summary>
    public static IEnumerable<string> FindUnknown(CasPaxosGrainStorageOptions options, IServiceProvider services) =>
        options.ExpiryRules.Select(static item => item.GrainType?.Trim() ?? "")
            .Where(name => name is not "" && StateCodec.FindTypes(name, services) is []);

    /// <summary>Returns the rules for states that their classes do not declare. A grain may make them itself.</summary>
    public static IEnumerable<AgeRule> FindUnknownStates(CasPaxosGrainStorageOptions options, IServiceProvider services)
    {
        var classes = ExemptStates.Of(services);
        return ResolveAll(options, services, classes)
            .Where(rule => rule is { Type: { } type, State: { } state } && classes.Lacks(type, state));
    }

    private static IEnumerable<AgeRule> ResolveAll(
        CasPaxosGrainStorageOptions options, IServiceProvider services, ExemptStates classes) =>
        options.ExpiryRules.SelectMany(item => Resolve(item, services, classes));

    private static IEnumerable<AgeRule> Resolve(StateExpiryRule item, IServiceProvider services, ExemptStates classes)
    {
        var name = item.GrainType?.Trim() ?? "";
        var state = string.IsNullOrWhiteSpace(item.StateName) ? null : item.StateName.Trim();
        return (name is "" ? [] : StateCodec.FindTypes(name, services).Distinct().DefaultIfEmpty(name))
            .Select(type => new AgeRule(type, classes.Spell(type, state), RoundUp(item.ExpireAfter ?? TimeSpan.Zero)));
    }

    private static TimeSpan RoundUp(TimeSpan age) =>
        TimeSpan.FromSeconds(Math.Ceiling(Math.Clamp(age.TotalSeconds, 0, AgeRule.AgeMax.TotalSeconds)));

    private static void CheckAge(TimeSpan? age, string name, ValidateOptionsResultBuilder errors)
    {
        if (age != TimeSpan.Zero && !(age >= AgeRule.AgeMin && age <= AgeRule.AgeMax))
        {
            errors.AddError(
                $"{(age is null ? "is missing" : $"{age} is outside 10 s to 10,000 days")}. Give a time such " +
                "as 30d, or 0 for states that never expire.",
                name);
        }
    }
}
