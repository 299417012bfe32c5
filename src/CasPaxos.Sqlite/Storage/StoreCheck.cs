using CasPaxos.Registers.Slots;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Finds what a small test write does not show. Such a write fits into space that the log already has, so it succeeds
/// on a full disk, and in a log that was deleted.
/// </summary>
internal static class StoreCheck
{
    /// <summary>Room for one of the largest values, in the log and in the file.</summary>
    private const long RoomMin = 2 * Mebibyte;

    private const long Mebibyte = 1024 * 1024;

    /// <summary>Returns why a store whose test write has succeeded does not serve; null if it does.</summary>
    public static string? FindProblem(Store store, StoreFigures figures) =>
        !File.Exists($"{store.Path}-wal")
            ? "its log was moved or deleted while it was in use, so a crash would lose the store. Stop this process " +
                "with SIGTERM, which saves the log, and start it again. Do not kill it."
        : figures.FreeBytes < RoomMin && !HasRoom(store.Path, RoomMin)
            ? $"its disk is full: {figures.FreeBytes} bytes are free, and it needs {RoomMin}. Free some space " +
                "outside its folder."
        : null;

    /// <summary>Measures a store, in whatever state it is.</summary>
    public static StoreFigures Measure(Store store, SqliteAcceptorOptions options, long mark)
    {
        var (file, free) = (new FileInfo(store.Path), store.FreeBytes);
        var wanted = Math.Max(options.ReserveBytes, options.LogBytesMax);
        StoreTelemetry.Measured(store.LogBytes, free);
        return new(file.Exists ? file.Length : 0, store.LogBytes, free, store.LastSync, store.Opening, mark)
        {
            ReadWait = store.Prefetcher.Waits.Mean,
            Warning = store.Health.RecentFailure is { } failure
                ? $"Its store has just failed at a request: {failure}. Check its disk."
                : free < wanted
                ? $"Its disk has {free / Mebibyte} MiB left, and should have {wanted / Mebibyte} MiB. Free some space."
                : null,
        };
    }

    /// <summary>Tries it out, because the free space may be unknown, or exclude what only root may use.</summary>
    public static bool HasRoom(string path, long bytes)
    {
        try
        {
            using var trial = File.OpenHandle(
                $"{path}.room-{Guid.NewGuid():n}",
                FileMode.CreateNew,
                FileAccess.Write,
                options: FileOptions.DeleteOnClose,
                preallocationSize: bytes);
            return true;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
