namespace CasPaxos.Orleans.Admin;

/// <summary>The options of growing and draining.</summary>
public sealed class GrowthRequest : AdminRequest
{
    /// <summary>The longest wait while nothing moves, as for a node that is down. Default 2 minutes.</summary>
    public TimeSpan Wait { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>True to report what would happen, and to change nothing.</summary>
    public bool DryRun { get; init; }

    internal TimeSpan ReadPatience() =>
        Wait >= TimeSpan.Zero ? Wait : throw AdminException.Invalid($"Wait is {Wait}, but must be zero or more.");
}
