namespace CasPaxos.Registers;

/// <summary>A register in a listing.</summary>
/// <param name="Key">The register.</param>
/// <param name="ETag">The ETag of the register when it was listed.</param>
public readonly record struct ListedRegister(RegisterKey Key, ETag ETag)
{
    /// <summary>The value at that time; empty if values were not requested.</summary>
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>The fence, if values were requested from the acceptors themselves.</summary>
    internal FencingToken? Fence { get; init; }

    /// <summary>The deadline, under the same condition.</summary>
    internal Records.Lifetime? Lifetime { get; init; }

    internal static ListedRegister Of(RegisterKey key, Records.RegisterRecord record) =>
        new(key, record.View.ETag) { Value = record.Payload, Fence = record.Fence, Lifetime = record.Lifetime };
}
