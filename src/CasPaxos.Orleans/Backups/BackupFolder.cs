using System.Globalization;
using System.IO.Compression;
using System.Text.RegularExpressions;
using CasPaxos.Logs.Formats;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Backups;

/// <summary>
/// The scheduled backups of one cluster in a folder, which other silos, clusters and people may use too. A file gets
/// its name only when it is synced and checked.
/// </summary>
/// <param name="folder">The folder.</param>
/// <param name="cluster">The cluster.</param>
/// <param name="keys">Null to write plain files. An encrypted file has the same name, for archiving scripts.</param>
internal sealed class BackupFolder(string folder, Guid cluster, BackupKeys? keys = null)
{
    private const string Listing = "-listing";
    private const string Incomplete = "-incomplete";

    private readonly string _prefix = $"caspaxos-{cluster.ToString()[..8]}-";

    /// <summary>Says why this process cannot keep backups in a folder; null if it can. Creates the folder.</summary>
    public static string? FindProblem(string folder)
    {
        try
        {
            DiskSync.CreateFolder(folder);
            File.Create(Path.Combine(folder, $".caspaxos-{Guid.NewGuid():n}"), 1, FileOptions.DeleteOnClose).Dispose();
            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return $"The folder '{folder}' cannot be created or written: {failure.Message}";
        }
    }

    /// <summary>Writes a backup, reads it again, and gives it its name.</summary>
    /// <param name="run">Names the file until then.</param>
    /// <param name="write">Writes the lines.</param>
    /// <param name="cancellationToken">Stops, and removes the file.</param>
    public async Task<(string Path, ExportSurvey Content)> WriteAsync(
        Guid run, Func<ExportWriter, Task> write, CancellationToken cancellationToken)
    {
        DiskSync.CreateFolder(folder);
        var last = Find(@".*\.gz").Select(static path => new FileInfo(path)).Where(static file => file.Exists)
            .MaxBy(static file => file.LastWriteTimeUtc);
        FolderStorage.RequireRoom(Path.GetFullPath(folder), last?.Length ?? 0);
        var partial = PartialOf(run);
        try
        {
            await using var file = PrivateFile.OpenNew(partial, FileAccess.ReadWrite);
            await PackAsync(file, write);
            return await Task.Factory.StartNew(
                () => Publish(file, cancellationToken),
                cancellationToken,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default);
        }
        finally
        {
            File.Delete(partial);
        }
    }

    /// <summary>
    /// Deletes all but the newest backups. The newest complete one and the newest of one moment stay too, so that a
    /// run of worse files never replaces them.
    /// </summary>
    /// <param name="latest">The file that was just written. It is the newest, whatever the clocks were.</param>
    /// <param name="kept">How many stay.</param>
    public void Prune(string latest, int kept)
    {
        var own = Find($@"\d{{8}}T\d{{6}}Z({Listing}|{Incomplete})?\.jsonl\.gz").Where(IsOwn);
        var files = BackupOrder.NewestFirst(own, latest, timeAt: _prefix.Length);
        var complete = files.FindAll(static path => !path.EndsWith($"{Incomplete}.jsonl.gz", StringComparison.Ordinal));
        var moment = complete.Find(static path => !path.EndsWith($"{Listing}.jsonl.gz", StringComparison.Ordinal));
        DeleteAll(files.Skip(kept).Where(path => path != complete.FirstOrDefault() && path != moment));
    }

    /// <summary>Deletes each file that can be deleted, so that an immutable one does not keep the others.</summary>
    /// <exception cref="IOException">Some file is left.</exception>
    public static void DeleteAll(IEnumerable<string> paths)
    {
        Exception? first = null;
        foreach (var path in paths)
        {
            try
            {
                File.Delete(path);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                first ??= failure;
            }
        }

        if (first is not null)
        {
            throw new IOException(first.Message, first);
        }
    }

    /// <summary>Returns the files of backups that are being written, or whose silos have died.</summary>
    public List<string> FindPartial() => Directory.Exists(folder) ? [.. Find(@"[0-9a-f]{32}\.partial")] : [];

    public string PartialOf(Guid run) => Path.Combine(folder, $"{_prefix}{run:n}.partial");

    private async Task PackAsync(FileStream file, Func<ExportWriter, Task> write)
    {
        using var tally = new ExportTally();
        EncryptingStream? encrypting = null;
        var packer = NewPacker();
        try
        {
            await write(new ExportWriter(packer, tally, () =>
            {
                Close();
                file.SetLength(0);
                return packer = NewPacker();
            }));
        }
        finally
        {
            Close();
        }

        GZipStream NewPacker()
        {
            encrypting = keys is null ? null : new EncryptingStream(file, keys);
            return new(encrypting ?? (Stream)file, CompressionLevel.Optimal, leaveOpen: true);
        }

        void Close()
        {
            using var ended = encrypting;
            packer.Dispose();
            ended?.Complete();
        }
    }

    private (string Path, ExportSurvey Content) Publish(FileStream file, CancellationToken cancellationToken)
    {
        using var decrypted = BackupCipher.OpenIfEncrypted(file, keys);
        var content = new ExportSurvey(decrypted ?? file, wants: null, new LogSurvey(), cancellationToken);
        var kind = content.UnreadableCount > 0 ? Incomplete : content.Header.OneMoment ? "" : Listing;
        var time = content.Header.Began.UtcDateTime.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
        var path = Path.Combine(folder, $"{_prefix}{time}{kind}.jsonl.gz");
        DiskSync.Publish(file, path);
        return (path, content);
    }

    private IEnumerable<string> Find(string pattern) => Directory.GetFiles(folder, $"{_prefix}*")
        .Where(path => Regex.IsMatch(Path.GetFileName(path), $@"^{_prefix}{pattern}\z"));

    /// <summary>A name alone does not show that this cluster has written a file. One without its key stays.</summary>
    private bool IsOwn(string path)
    {
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete);
            using var decrypted = BackupCipher.OpenIfEncrypted(file, keys);
            using var reader = new ExportReader(decrypted ?? file);
            return reader.Header.Kind == ExportKind.Backup && reader.Header.ClusterId == cluster;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            return false;
        }
    }
}
