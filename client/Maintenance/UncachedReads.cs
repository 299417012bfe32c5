using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace CasPaxos.Client;

/// <summary>How fast a disk reads scattered pages that are not in the page cache.</summary>
/// <param name="MedianMs">The median time of one read at a time.</param>
/// <param name="P99Ms">Their 99th percentile.</param>
/// <param name="PerSecond">The rate of as many readers as a node has.</param>
internal sealed record UncachedReads(double MedianMs, double P99Ms, long PerSecond)
{
    private const int PageBytes = 4096;
    private const int Readers = 16;

    /// <summary>Reads a file that is synced. Returns null if the system cannot bypass its cache for it.</summary>
    public static async Task<UncachedReads?> MeasureAsync(string path, TimeSpan time, CancellationToken stop)
    {
        try
        {
            var alone = await ReadAsync();
            var clock = Stopwatch.StartNew();
            var together = await Task.WhenAll(Enumerable.Range(0, Readers).Select(_ => ReadAsync()));
            return new(
                alone.Quantile(0.5).TotalMilliseconds,
                alone.Quantile(0.99).TotalMilliseconds,
                (long)(together.Sum(static one => one.Count) / clock.Elapsed.TotalSeconds));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }

        Task<LatencyHistogram> ReadAsync() => Task.Factory.StartNew(
            () => Read(path, time / 2, stop), stop, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    public override string ToString() =>
        $"An uncached read takes {MedianMs:N2} ms (p99 {P99Ms:N2}), and {Readers} readers get {PerSecond:N0} a second.";

    private static LatencyHistogram Read(string path, TimeSpan time, CancellationToken stop)
    {
        // Such reads need a buffer that begins at a page.
        var room = GC.AllocateArray<byte>(2 * PageBytes, pinned: true);
        var page = room.AsSpan((int)(-Marshal.UnsafeAddrOfPinnedArrayElement(room, 0) & (PageBytes - 1)), PageBytes);
        using var file = OpenUncached(path);
        var (latencies, pages) = (new LatencyHistogram(), RandomAccess.GetLength(file) / PageBytes);
        for (var clock = Stopwatch.StartNew(); latencies.Count == 0 || clock.Elapsed < time;)
        {
            stop.ThrowIfCancellationRequested();
            var began = clock.Elapsed;
            if (RandomAccess.Read(file, page, Random.Shared.NextInt64(pages) * PageBytes) == 0)
            {
                throw new EndOfStreamException();
            }

            latencies.Add(clock.Elapsed - began);
        }

        return latencies;
    }

    private static SafeFileHandle OpenUncached(string path)
    {
        const FileOptions NoBuffering = (FileOptions)0x20000000; // FILE_FLAG_NO_BUFFERING
        const int SetFlags = 4; // F_SETFL
        var direct = RuntimeInformation.ProcessArchitecture switch // O_DIRECT
        {
            Architecture.X64 => 0x4000,
            Architecture.Arm64 => 0x10000,
            _ => 0,
        };
        var options = OperatingSystem.IsWindows() ? NoBuffering : FileOptions.None;
        var file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete, options: options);
        if (OperatingSystem.IsWindows()
            || (OperatingSystem.IsLinux() && direct != 0 && Control(file, SetFlags, direct) == 0))
        {
            return file;
        }

        file.Dispose();
        throw new IOException("The page cache cannot be bypassed.");
    }

    [DllImport("libc", EntryPoint = "fcntl")]
    private static extern int Control(SafeFileHandle file, int command, int argument);
}
