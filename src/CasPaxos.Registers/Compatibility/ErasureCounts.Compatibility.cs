namespace CasPaxos.Registers;

public readonly partial record struct ErasureCounts
{
    /// <summary>Deconstructs into the counts of deleted registers.</summary>
    public void Deconstruct(out long Erased, out long TooYoung, out long Incomplete) =>
        (Erased, TooYoung, Incomplete, _, _, _) = this;
}
