namespace CasPaxos.Orleans.Wire;

/// <summary>What a <see cref="RequestMessage"/> asks for. Zero is invalid, so that there is no default.</summary>
internal enum RequestVerb : byte
{
    /// <summary>Apply an operation.</summary>
    Execute = 1,

    /// <summary>Return a current or earlier position of the register, as an outcome without the value.</summary>
    Locate,

    /// <summary>Return the latest state that the silo has seen; a linearizable read if it has seen none.</summary>
    ReadPossiblyStale,

    /// <summary>Apply an operation with a token.</summary>
    ExecuteFenced,

    /// <summary>Apply an operation with a time to live. A silo that would ignore that refuses this verb.</summary>
    ExecuteExpiring,
}

/// <summary>One request in a batch that a client sends to a silo.</summary>
/// <param name="Verb">What the client asks for.</param>
/// <param name="Key">The register.</param>
/// <param name="Operation">The operation to execute; null for the other verbs.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.Request")]
internal readonly record struct RequestMessage(
    [property: Id(0)] RequestVerb Verb,
    [property: Id(1)] string Key,
    [property: Id(2)] OperationMessage? Operation = null)
{
    /// <summary>The most requests in one batch.</summary>
    public const int BatchMax = 256;

    /// <summary>A message takes no further request once its requests have this many <see cref="Bytes"/>.</summary>
    public const int BatchBytes = 256 * 1024;

    /// <summary>The approximate size of the request.</summary>
    public int Bytes => (Key?.Length ?? 0) + (Operation?.Bytes?.Length ?? 0) + (Operation?.Name?.Length ?? 0)
        + (Operation?.Token?.Length ?? 0);
}
