namespace CasPaxos.Orleans.Health;

/// <summary>Tells from the waits of a node's reads whether its disk is overloaded.</summary>
/// <remarks>
/// This is no <see cref="StoreStatusInfo.Warning"/>, which would keep the other nodes from stopping. An overload
/// usually hits all nodes at once, and restarts with faster disks may be its remedy.
/// </remarks>
internal static class DiskOverload
{
    /// <summary>A network disk answers in a millisecond or two, unless many reads are queued.</summary>
    private static readonly TimeSpan ReadWaitMax = TimeSpan.FromMilliseconds(25);

    /// <summary>Returns a warning about the disk with this name; null if it keeps up.</summary>
    public static string? FindWarning(string disk, TimeSpan? readWait) => readWait is { } wait && wait > ReadWaitMax
        ? $"{disk} is overloaded. Reads wait {wait.TotalMilliseconds:0} ms, but should wait at most " +
            $"{ReadWaitMax.TotalMilliseconds:0} ms. Use a faster disk, or add memory or shards."
        : null;
}
