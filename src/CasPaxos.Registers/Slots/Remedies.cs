namespace CasPaxos.Registers.Slots;

/// <summary>
/// How the messages about slots name a remedy that depends on the caller. A program sets an option where the command
/// line has a flag. The caller hands these in, because some messages reach it only as the reason of an outcome.
/// </summary>
internal sealed record Remedies
{
    public static Remedies InCode { get; } = new();

    /// <summary>Follows "For development,".</summary>
    public string AllowSharedServer { get; init; } = "set the option AllowSharedServer";

    /// <summary>Follows "Run it again". Empty if the caller always finishes an interrupted init.</summary>
    public string Resume { get; init; } = " with the option Resume";

    /// <summary>Follows "If the cluster is new,".</summary>
    public string Initialize { get; init; } = "initialise it once with 'caspaxos init'";
}
