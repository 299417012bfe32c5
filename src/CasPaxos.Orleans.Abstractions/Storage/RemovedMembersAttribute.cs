namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Names the members that were removed from a type on purpose. The next write of a state discards their stored values.
/// Other members that a build does not know are kept, because they may belong to a newer build.
/// </summary>
/// <param name="names">The names under which the members were stored.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, AllowMultiple = true)]
public sealed class RemovedMembersAttribute(params string[] names) : Attribute
{
    /// <summary>The names under which the members were stored.</summary>
    public IReadOnlyList<string> Names { get; } = names;
}
