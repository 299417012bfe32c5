namespace CasPaxos.Testing;

/// <summary>Makes temporary folders in memory, where a durable write takes no time.</summary>
public static class MemoryFolder
{
    private const string SharedMemory = "/dev/shm";

    /// <summary>A container has 64 MiB there by default, and suites that run side by side need far more.</summary>
    private const long FreeBytesMin = 2L << 30;

    /// <summary>Creates a new folder. It is an ordinary temporary one if the memory has too little room.</summary>
    /// <param name="prefix">Begins its name.</param>
    public static DirectoryInfo Create(string prefix) =>
        OperatingSystem.IsLinux() && Directory.Exists(SharedMemory)
        && new DriveInfo(SharedMemory).AvailableFreeSpace >= FreeBytesMin
            ? Directory.CreateDirectory(Path.Combine(SharedMemory, $"{prefix}{Guid.NewGuid():n}"))
            : Directory.CreateTempSubdirectory(prefix);
}
