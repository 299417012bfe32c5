using CasPaxos.Orleans.Validation;

namespace CasPaxos.Orleans.Storage;

/// <summary>After how long the states of one grain type expire; an item of <c>ExpiryRules</c>.</summary>
public sealed class StateExpiryRule
{
    /// <summary>The grain type or its class, such as <c>basket</c> or <c>BasketGrain</c>. Required.</summary>
    public string? GrainType { get; set; }

    /// <summary>
    /// The name in <c>[PersistentState]</c>. With it, the rule also covers the states that were written before the
    /// rule, and their age begins now. Default null: all states of the type, from their next write on.
    /// </summary>
    public string? StateName { get; set; }

    /// <summary>How long a state may stay unused. Required; 10 s to 10,000 days, or 0 for never.</summary>
    [MayBeNever]
    public TimeSpan? ExpireAfter { get; set; }
}
