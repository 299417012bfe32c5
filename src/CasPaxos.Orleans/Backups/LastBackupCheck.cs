using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Backups;

/// <summary>
/// Reads the last scheduled backup again when its size or time has changed. A missing file is no finding, because it
/// may be in another silo's folder, or a script may have moved it to an archive.
/// </summary>
internal sealed class LastBackupCheck(TimeProvider time, int rate, Func<BackupKeys?> readKeys)
{
    private (string Path, long Bytes, DateTime Written)? _seen;

    /// <summary>Remembers a file that has just been checked.</summary>
    public void Trust(string path) => _seen = Measure(path);

    /// <param name="path">The file.</param>
    /// <param name="isOwn">True if this silo has written it, and so reads it after a restart too.</param>
    /// <param name="stop">Stops the reading.</param>
    /// <returns>Null unless the file is damaged.</returns>
    public async Task<InvalidDataException?> FindDamageAsync(string path, bool isOwn, CancellationToken stop)
    {
        if (Measure(path) is not { } now || now == _seen)
        {
            return null;
        }

        try
        {
            if (isOwn || now.Bytes == 0 || _seen?.Path == path)
            {
                await ReadAsync(path, stop);
            }
        }
        catch (InvalidDataException damage) when (!BackupCipher.LacksKey(damage))
        {
            return damage;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            // It was moved meanwhile, or has another owner or key. That must not hold the next backup up.
        }

        _seen = now;
        return null;
    }

    private static (string Path, long Bytes, DateTime Written)? Measure(string path) =>
        new FileInfo(path) is { Exists: true } file ? (path, file.Length, file.LastWriteTimeUtc) : null;

    private async Task ReadAsync(string path, CancellationToken stop)
    {
        await using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete);
        await using var decrypted = BackupCipher.OpenIfEncrypted(file, readKeys());
        using var reader = new ExportReader(decrypted ?? file);
        var pace = new Pace(time, rate);
        await foreach (var page in new ExportContent(reader.Header, reader.ReadAll()).Pages)
        {
            stop.ThrowIfCancellationRequested();
            await pace.AddAsync(page.Count, page.Sum(static line => (long)line.Bytes), stop);
        }
    }
}
