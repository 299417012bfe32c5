using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>The cluster of registers, or its backup, that a rehearsal is reading.</summary>
/// <param name="Keys">The kinds of keys that its silos have recorded; null if it does not say.</param>
internal sealed record RehearsedSource(DeclaredKeys? Keys)
{
    /// <summary>False for a provider that is known to use another cluster. Null stands for the service.</summary>
    public Predicate<DirectRegisterOptions?> IsUsedBy { get; init; } = static _ => true;
}
