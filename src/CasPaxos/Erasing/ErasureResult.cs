namespace CasPaxos.Erasing;

/// <summary>The result of an erasure.</summary>
internal enum ErasureResult
{
    /// <summary>No acceptor holds the register any more.</summary>
    Erased,

    /// <summary>The register exists or has a fence, so there is nothing to erase.</summary>
    Live,

    /// <summary>
    /// The register was deleted too recently: a retry might still look for its operation id (rule 12). Or it was
    /// deleted again since the caller saw the tombstone.
    /// </summary>
    TooYoung,

    /// <summary>An acceptor did not answer, or had a higher ballot. Nothing is lost; try again later.</summary>
    Incomplete,

    /// <summary>
    /// An acceptor does not let this client erase, because a right is missing. The register stays deleted.
    /// </summary>
    Denied,
}
