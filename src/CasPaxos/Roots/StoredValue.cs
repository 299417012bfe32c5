namespace CasPaxos.Roots;

/// <summary>What a register holds for a reader of large values.</summary>
/// <param name="ETag">The ETag that readers see and writers expect; absent if there is no value.</param>
/// <param name="Inline">The value, unless it is in parts.</param>
/// <param name="Manifest">The parts of the value; null if it has none.</param>
internal readonly record struct StoredValue(ETag ETag, ReadOnlyMemory<byte> Inline, Manifest? Manifest)
{
    /// <summary>False if there is no value, although the register may exist.</summary>
    public bool Exists => !ETag.IsAbsent;

    /// <summary>The size of the value, in bytes.</summary>
    public int Length => Manifest?.Length ?? Inline.Length;

    /// <summary>Says whether the value may expire.</summary>
    internal ExpiryMark Mark { get; init; }
}
