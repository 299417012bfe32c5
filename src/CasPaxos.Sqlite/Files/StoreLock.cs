using System.Buffers.Binary;
using System.IO.Hashing;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Sqlite.Storage;
using Microsoft.Win32.SafeHandles;

namespace CasPaxos.Sqlite.Files;

/// <summary>
/// The lock file beside a store. A process keeps it locked while it has the store open. The file also contains a note
/// of how far the log is durable. The note distinguishes a commit that a crash has interrupted from a commit that was
/// durable and was damaged later. A second note has the stamp of the database (see <see cref="StoreLog"/>).
/// </summary>
internal sealed class StoreLock : IDisposable
{
    private const int NoteBytes = 24;
    private const int StampBytes = 12;

    private readonly SafeFileHandle _file;
    private readonly string _path;

    private StoreLock(SafeFileHandle file, string path) => (_file, _path) = (file, path);

    /// <summary>Takes the lock.</summary>
    /// <param name="store">The store's file.</param>
    /// <exception cref="StoreException">Another process has the lock, or locks do not work here.</exception>
    public static StoreLock Take(string store)
    {
        var path = $"{store}.lock";
        try
        {
            if (!Path.Exists(path))
            {
                PrivateFile.Create(path);
            }

            var file = Open(path);
            if (!IsLocked(path))
            {
                file.Dispose();
                throw new StoreException(
                    $"a lock on {path} does not exclude other processes, so two could serve one store. Remove the " +
                    "setting DOTNET_SYSTEM_IO_DISABLEFILELOCKING, and keep the store on a local file system.");
            }

            return new StoreLock(file, path);
        }
        catch (IOException failure)
        {
            throw new StoreException(
                $"{path} cannot be locked ({failure.Message}). Another process has the store open. End that process, " +
                "or give this one its own store.",
                failure);
        }
        catch (UnauthorizedAccessException failure)
        {
            throw new StoreException($"{path} cannot be opened: {failure.Message} {StoreFiles.AccessRemedy}", failure);
        }
    }

    /// <summary>
    /// Reads how far the log is durable. Returns <see cref="LogPosition.None"/> if there is no valid note.
    /// </summary>
    public LogPosition ReadNote() => ReadNote(_file);

    /// <inheritdoc cref="ReadNote()"/>
    public static LogPosition ReadNote(SafeFileHandle file)
    {
        Span<byte> note = stackalloc byte[NoteBytes];
        return RandomAccess.Read(file, note, 0) == NoteBytes
            && BinaryPrimitives.ReadUInt64LittleEndian(note[16..]) == XxHash3.HashToUInt64(note[..16])
                ? new(BinaryPrimitives.ReadUInt64LittleEndian(note), BinaryPrimitives.ReadInt64LittleEndian(note[8..]))
                : LogPosition.None;
    }

    /// <summary>
    /// Notes how far the log is durable. The note survives a crash of this process. It is not synced, so after a power
    /// failure the file may contain an older note. That is safe, because an older note names an earlier position.
    /// </summary>
    public void WriteNote(LogPosition durable)
    {
        Span<byte> note = stackalloc byte[NoteBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(note, durable.Salts);
        BinaryPrimitives.WriteInt64LittleEndian(note[8..], durable.End);
        BinaryPrimitives.WriteUInt64LittleEndian(note[16..], XxHash3.HashToUInt64(note[..16]));
        RandomAccess.Write(_file, note, 0);
    }

    /// <summary>
    /// Clears the note and syncs the file. Call it before the log is emptied. Otherwise an old note could remain after
    /// a power failure, and the emptied part of the log would count as lost.
    /// </summary>
    /// <exception cref="IOException">The note could not be written or synced.</exception>
    public void ClearNote()
    {
        WriteNote(LogPosition.None);
        DiskSync.SyncFile(_file, _path);
    }

    /// <summary>Reads the stamp that the database is known to have reached; null if there is no valid note.</summary>
    public int? ReadStamp() => ReadStamp(_file);

    /// <inheritdoc cref="ReadStamp()"/>
    public static int? ReadStamp(SafeFileHandle file)
    {
        Span<byte> note = stackalloc byte[StampBytes];
        return RandomAccess.Read(file, note, NoteBytes) == StampBytes
            && BinaryPrimitives.ReadUInt64LittleEndian(note[4..]) == XxHash3.HashToUInt64(note[..4])
                ? BinaryPrimitives.ReadInt32LittleEndian(note)
                : null;
    }

    /// <summary>Notes the stamp that the database has on the disk. It needs no sync: an older note is safe.</summary>
    public void WriteStamp(int stamp)
    {
        Span<byte> note = stackalloc byte[StampBytes];
        BinaryPrimitives.WriteInt32LittleEndian(note, stamp);
        BinaryPrimitives.WriteUInt64LittleEndian(note[4..], XxHash3.HashToUInt64(note[..4]));
        RandomAccess.Write(_file, note, NoteBytes);
    }

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();

    /// <summary>
    /// Tests the lock by opening the file again. This is necessary because .NET ignores the failure if the file system
    /// does not support locks.
    /// </summary>
    private static bool IsLocked(string path)
    {
        try
        {
            using var second = Open(path);
            return false;
        }
        catch (IOException)
        {
            return true;
        }
    }

    /// <summary>On Windows, a program that can read the store's open database can read this file too.</summary>
    private static SafeFileHandle Open(string path) => File.OpenHandle(
        path,
        FileMode.OpenOrCreate,
        FileAccess.ReadWrite,
        OperatingSystem.IsWindows() ? FileShare.Read : FileShare.None);
}
