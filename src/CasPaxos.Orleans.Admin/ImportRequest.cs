namespace CasPaxos.Orleans.Admin;

/// <summary>The options of an import.</summary>
public sealed class ImportRequest : RestoreRequest
{
    /// <summary>Only the keys that begin with this text are imported.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>True to overwrite registers that have another value. Later changes are then lost.</summary>
    public bool Overwrite { get; init; }
}
