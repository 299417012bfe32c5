namespace CasPaxos.Roots;

/// <summary>The parts that have one id, and an index in a range.</summary>
/// <param name="Id">The id of the parts.</param>
/// <param name="First">The lowest index; 0 or more.</param>
/// <param name="Last">The highest index.</param>
internal readonly record struct PartRange(Guid Id, long First, long Last)
{
    /// <summary>Returns the range of all parts with an id.</summary>
    public static PartRange All(Guid id) => new(id, 0, long.MaxValue);

    /// <summary>True if a part is in this range.</summary>
    public bool Covers(PartId part) => part.Id == Id && part.Index >= First && part.Index <= Last;
}
