namespace CasPaxos.Following;

/// <summary>Says what a target is made from.</summary>
/// <param name="Cluster">The cluster of the registers.</param>
/// <param name="Service">The service of the grains.</param>
/// <param name="Version">The version that the user has given the definition.</param>
/// <param name="Shape">Names what is mapped. It must not change within a version.</param>
internal sealed record TargetDefinition(Guid Cluster, string Service, int Version, string Shape);

internal enum TargetState
{
    /// <summary>A follower writes it, or has died.</summary>
    Followed,

    /// <summary>Its follower has stopped, so the next one need not wait.</summary>
    Released,

    /// <summary>Nobody may write it again.</summary>
    Closed,
}

/// <summary>Why a follower must leave a target alone.</summary>
internal enum TargetRefusal
{
    Closed,
    OtherSource,
    NewerVersion,
    OtherShape,
}

/// <summary>A target's row in <c>caspaxos_followers</c>.</summary>
/// <param name="Definition">What it is made from.</param>
/// <param name="Stamp">Random, and new with each transaction (rule Q5).</param>
/// <param name="Build">
/// Random, and new with each definition. A key whose entry in the ledger has another one must be mapped again.
/// </param>
/// <param name="Positions">How far it has come.</param>
internal sealed record TargetHead(TargetDefinition Definition, long Stamp, long Build, JournalPositions Positions)
{
    public TargetState State { get; init; }

    /// <summary>The number of failures in the ledger. The target counts them.</summary>
    public long FailedKeys { get; init; }

    /// <summary>True for the first head of a definition.</summary>
    public bool BeginsBuild => Stamp == Build;

    /// <summary>Returns the head with which a follower takes a target that does not refuse it.</summary>
    public static TargetHead Claim(TargetHead? found, TargetDefinition own, long random) => found?.Definition == own
        ? found with { Stamp = random, State = TargetState.Followed }
        : new(own, Stamp: random, Build: random, JournalPositions.None);

    /// <summary>Rules Q7 and Q9.</summary>
    public TargetRefusal? FindRefusal(TargetDefinition own) => Definition switch
    {
        _ when own.Cluster != Definition.Cluster || own.Service != Definition.Service => TargetRefusal.OtherSource,
        _ when State == TargetState.Closed => TargetRefusal.Closed,
        _ when own.Version < Definition.Version => TargetRefusal.NewerVersion,
        _ when own.Version == Definition.Version && own.Shape != Definition.Shape => TargetRefusal.OtherShape,
        _ => null,
    };
}
