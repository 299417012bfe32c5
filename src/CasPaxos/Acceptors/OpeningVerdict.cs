namespace CasPaxos.Acceptors;

/// <summary>Whether an opened store may serve. Closed hierarchy.</summary>
internal closed record OpeningVerdict
{
    /// <summary>The store has all marks that the other slots know.</summary>
    public sealed record Serve : OpeningVerdict;

    /// <summary>Too few other slots have answered.</summary>
    /// <param name="Missing">How many more are needed.</param>
    public sealed record Wait(int Missing) : OpeningVerdict;

    /// <summary>
    /// The store was restored to an earlier state, or another copy of it has served. It must never serve again.
    /// </summary>
    /// <param name="Forgotten">A mark that another slot knows and the store lacks.</param>
    public sealed record Refuse(OpeningMark Forgotten) : OpeningVerdict;
}
