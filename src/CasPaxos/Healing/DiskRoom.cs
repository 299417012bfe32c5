namespace CasPaxos.Healing;

/// <summary>The disk space that work which copies registers leaves to the application (rule M18).</summary>
internal static class DiskRoom
{
    public const long Mebibyte = 1024 * 1024;

    /// <summary>Copying waits below this. A node with the default settings warns at the same level.</summary>
    public const long FreeMin = 64 * Mebibyte;

    /// <summary>A new store also puts its reserve on the disk.</summary>
    public const long NewStore = 2 * FreeMin;

    /// <summary>A team that takes partitions must stay below this part of its disks.</summary>
    public const double FullShare = 0.7;
}
