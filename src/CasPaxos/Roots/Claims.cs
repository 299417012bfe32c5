namespace CasPaxos.Roots;

/// <summary>
/// The collector's rule (rule 36). It holds only for parts that existed before the read of the root began: a part is
/// created after its root has claimed it, and a claim that has ended never returns.
/// </summary>
internal sealed class Claims
{
    private readonly ETag _etag;

    /// <summary>Takes the result of a linearizable read of a root. The register may be absent, or be no root.</summary>
    /// <exception cref="FormatException">The root cannot be read. It then permits nothing.</exception>
    public Claims(Snapshot register)
    {
        _etag = register.ETag;
        Root = Root.IsRoot(register.Payload.Span) ? Root.Decode(register.Payload) : null;
    }

    /// <summary>The root; null if the register holds none.</summary>
    public Root? Root { get; }

    /// <summary>Judges a part.</summary>
    public Claim Of(PartId part) =>
        FindRange(part) is not null ? Claim.Named
        : Root?.Pending.Contains(part.Id) == true || LargeValue.IsBound(part.Id, _etag) ? Claim.Pending
        : Claim.None;

    /// <summary>Returns the range that names a part; null if there is none.</summary>
    public PartRange? FindRange(PartId part)
    {
        foreach (var range in Root?.Named ?? [])
        {
            if (range.Covers(part))
            {
                return range;
            }
        }

        return null;
    }
}
