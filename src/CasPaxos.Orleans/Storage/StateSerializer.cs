namespace CasPaxos.Orleans.Storage;

/// <summary>What writes a grain's state. A storage reads the states of both.</summary>
public enum StateSerializer
{
    /// <summary>The storage's <c>GrainStorageSerializer</c>, which usually writes JSON.</summary>
    Default,

    /// <summary>
    /// Orleans' binary serializer. It is faster, but each member needs an <c>[Id]</c> that never changes.
    /// </summary>
    Binary,
}
