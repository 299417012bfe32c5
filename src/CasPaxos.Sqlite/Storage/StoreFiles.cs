using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Files;
using SQLitePCL;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Checks the files of a store before SQLite changes them. What is left of a damaged store must stay for a salvage.
/// </summary>
internal static class StoreFiles
{
    /// <summary>The page of the table "identity". It follows from the order in which the tables are made.</summary>
    public const uint IdentityPage = 5;

    /// <summary>What to do about files that cannot be read or written.</summary>
    public const string AccessRemedy =
        "Check that this process may read and write the folder and the files of the store, and that the disk works " +
        "and has space. If the files are lost, replace the slot by a new member with an empty store.";

    /// <summary>Returns true if there is a store, or a part of one.</summary>
    /// <exception cref="StoreException">The folder cannot be read, so nothing is known.</exception>
    public static bool Exist(string path)
    {
        try
        {
            _ = File.GetAttributes(path); // File.Exists would take a forbidden folder for an empty one.
            return true;
        }
        catch (Exception failure) when (failure is FileNotFoundException or DirectoryNotFoundException)
        {
            return HasLog(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw Inaccessible(failure);
        }
    }

    /// <summary>Checks the file and its log.</summary>
    /// <returns>The <see cref="IdentityPage"/> of the file, for <see cref="CheckOwner"/>.</returns>
    /// <exception cref="StoreException">They are damaged, or cannot be read.</exception>
    public static byte[] Check(string path, StoreLock held)
    {
        try
        {
            // SQLite would take an empty file for a new database, and delete its log.
            var length = File.Exists(path) ? new FileInfo(path).Length : 0;
            if (length < IdentityPage * LogFormat.PageBytes || (length % LogFormat.PageBytes != 0 && !HasLog(path)))
            {
                throw StoreException.Damaged(length == 0
                    ? "its file is missing or empty."
                    : $"its file has {length} bytes. It was cut off, or is another file.");
            }

            if (LogWalk.FindDamage($"{path}-wal", held.ReadNote()) is { } damage)
            {
                throw StoreException.Damaged($"{damage}. Changes that were confirmed are lost.");
            }

            var page = new byte[LogFormat.PageBytes];
            using var file = File.OpenHandle(path, share: FileShare.ReadWrite);
            RandomAccess.Read(file, page, LogFormat.OffsetOfPage(IdentityPage));
            return page;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw Inaccessible(failure);
        }
    }

    /// <summary>
    /// Refuses the file of another store. If the log contains the identity, the rows of that store would be served
    /// under it (rule 5).
    /// </summary>
    /// <param name="page">The result of <see cref="Check"/>. If a crash has torn it, the log replaces it.</param>
    /// <param name="identity">The identity that file and log have together.</param>
    /// <exception cref="StoreException">The file has another identity than the log.</exception>
    public static void CheckOwner(ReadOnlySpan<byte> page, StoredIdentity identity)
    {
        if (CheckedFiles.HasChecksum(page, LogFormat.OffsetOfPage(IdentityPage)) && !Names(page, identity))
        {
            throw StoreException.Damaged("its file and its log belong to different stores.");
        }
    }

    /// <summary>Returns true if an <see cref="IdentityPage"/> has the incarnation of an identity.</summary>
    public static bool Names(ReadOnlySpan<byte> page, StoredIdentity identity) =>
        page.IndexOf(identity.Incarnation.ToByteArray(bigEndian: true)) >= 0;

    /// <summary>Adds the remedy to a failure that SQLite has reported while it opened a store.</summary>
    public static StoreException Explain(StoreException failure) => (failure.Code & 0xFF) switch
    {
        _ when failure.Code == 0 || failure.Message.Contains(StoredIdentity.Remedy, StringComparison.Ordinal) =>
            failure,
        raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB or raw.SQLITE_ERROR => StoreException.Damaged(
            $"{failure.Message} Its file is damaged, or is no store of this version.", failure),
        _ => new StoreException($"{failure.Message} {AccessRemedy}", failure) { Code = failure.Code },
    };

    private static bool HasLog(string path) => new FileInfo($"{path}-wal") is { Exists: true, Length: > 0 };

    private static StoreException Inaccessible(Exception failure) =>
        new($"its files cannot be read: {failure.Message} {AccessRemedy}", failure);
}
