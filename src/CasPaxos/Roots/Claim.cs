namespace CasPaxos.Roots;

/// <summary>What a root says about a part.</summary>
internal enum Claim
{
    /// <summary>The part is in use.</summary>
    Named,

    /// <summary>The part belongs to an upload that can still be committed. Only a change of the root ends it.</summary>
    Pending,

    /// <summary>The root does not need the part, and never will.</summary>
    None,
}
