namespace CasPaxos.Orleans.Admin;

/// <summary>The options of a restore.</summary>
public class RestoreRequest : AdminRequest
{
    /// <summary>True to report what would happen, and to change nothing.</summary>
    public bool DryRun { get; init; }

    /// <summary>True to accept a file of salvage, which may lack acknowledged changes.</summary>
    public bool AcceptLoss { get; init; }

    /// <summary>True to accept a file from the future. The clock of this machine must be right.</summary>
    public bool IgnoreFileTime { get; init; }
}
