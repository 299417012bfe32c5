namespace CasPaxos.Roots;

/// <summary>What the body of a <see cref="Root"/> describes.</summary>
internal enum RootKind : byte
{
    /// <summary>No root has this kind.</summary>
    None = 0,

    /// <summary>A <see cref="LargeValue"/>.</summary>
    Value = 1,

    /// <summary>A log.</summary>
    Log = 2,
}
