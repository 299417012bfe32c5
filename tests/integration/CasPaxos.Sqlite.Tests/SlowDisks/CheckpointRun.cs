using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Reading;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>
/// One sync of a background checkpoint fails. The log then has the only safe copy of some pages, and the writer must
/// not end it, although all later syncs succeed (rule D2).
/// </summary>
internal static class CheckpointRun
{
    public static (string? Violation, long LogBytes) Run(long seed)
    {
        var (random, folder) = (new Random((int)seed), Testing.MemoryFolder.Create("caspaxos-checkpoint-"));
        var path = Path.Combine(folder.FullName, "registers.db");
        var options = new SqliteAcceptorOptions { Path = path, AllowAnyFileSystem = true, ReserveBytes = 0 };
        try
        {
            Store.Create(
                options, StoredIdentity.OfFirst(Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]), slot: 0));
            using var held = StoreLock.Take(path);
            using var disk = new FaultyFiles();
            using var files = new CheckedFiles(held, disk);
            StoreSession Open() => new(Connection.Open(path, files, options.CacheBytes));
            using var prefetcher = new Prefetcher(Open, static () => false, TimeSpan.Zero);
            using var log = new StoreLog(path, files, held, options, Open, prefetcher);
            using var writer = Open();
            log.Recover(writer.Connection);
            for (var rows = random.Next(1, 20); rows > 0; rows--)
            {
                writer.Registers.Write(new($"key/{rows}"), new(default, default, new byte[random.Next(200_000)]));
            }

            var failed = new TaskCompletionSource();
            disk.Fail = step => step is { File: FileKind.Main, Kind: StepKind.Sync } && failed.TrySetResult()
                ? FileFault.SyncError
                : null;
            log.ShortenNow();
            failed.Task.Wait();
            var kind = random.Next(2) == 0 ? Checkpoint.Restart : Checkpoint.Truncate;
            return (Ends(() => log.Empty(writer.Connection, kind)) ? "The log has ended." : null, files.LogBytes);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static bool Ends(Action end)
    {
        try
        {
            end();
            return true;
        }
        catch (StoreException)
        {
            return false;
        }
    }
}
