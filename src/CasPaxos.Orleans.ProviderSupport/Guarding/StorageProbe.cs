namespace CasPaxos.Orleans.Guarding;

/// <summary>
/// Finds out whether a read reaches one of our grain storages, through any wrappers. Only these are guarded, because a
/// rewrite needs a new ETag for the same bytes.
/// </summary>
internal sealed class StorageProbe
{
    private static readonly AsyncLocal<StorageProbe?> Current = new();

    /// <summary>The setting of the storage that was reached; null if none was.</summary>
    public bool? WantsGuard { get; private set; }

    /// <summary>Covers the reads that the calling async method begins from now on.</summary>
    public static StorageProbe Begin() => Current.Value = new();

    /// <summary>Our storages call this in each read.</summary>
    public static void Answer(bool wantsGuard) => Current.Value?.WantsGuard ??= wantsGuard;
}
