using System.Buffers.Binary;
using CasPaxos.Sqlite.Files;
using Microsoft.Win32.SafeHandles;

namespace CasPaxos.Sqlite.Salvaging;

/// <summary>A page that may contain rows.</summary>
/// <param name="Bytes">Its content.</param>
/// <param name="IsIntact">True if it has passed its checksum.</param>
/// <param name="IsInUse">False if it may be a free page or an old version, whose rows may have been deleted.</param>
internal readonly record struct SurvivingPage(byte[] Bytes, bool IsIntact, bool IsInUse);

/// <summary>
/// Reads the pages of a store and its log one after the other, and not along their trees. So no damaged page hides
/// another one. SQLite's pointer maps tell which pages are free (https://sqlite.org/fileformat2.html).
/// </summary>
internal sealed class SurvivingPages(string path, SurvivingLog log) : IDisposable
{
    /// <summary>The bytes of a page that SQLite uses.</summary>
    public const int UsableBytes = LogFormat.PageBytes - CheckedFiles.ReservedBytes;

    private const int MapEntryBytes = 5;
    private const uint MapDistance = (UsableBytes / MapEntryBytes) + 1; // A map, and the pages that it describes.
    private const uint LockPage = ((1 << 30) / LogFormat.PageBytes) + 1; // SQLite never uses it.

    private readonly SafeFileHandle? _file = File.Exists(path) ? File.OpenHandle(path) : null;

    /// <summary>The kinds of pages in a pointer map.</summary>
    private enum Use : byte
    {
        Unknown,
        Root,
        Free,
        FirstOverflow,
        LaterOverflow,
        Tree,
    }

    /// <summary>The number of pages that the store should have.</summary>
    public uint Count { get; private set; }

    /// <summary>How many pages in use were damaged or missing so far.</summary>
    public long Damaged { get; private set; }

    /// <summary>Reads a part of a file. What is missing or unreadable is zero, and then fails its checksum.</summary>
    public static byte[] Read(SafeFileHandle? file, long offset, int length)
    {
        var bytes = new byte[length];
        try
        {
            _ = file is null ? 0 : RandomAccess.Read(file, bytes, offset);
        }
        catch (IOException)
        {
            Array.Clear(bytes); // A bad sector.
        }

        return bytes;
    }

    /// <summary>Reads the newest version of a page.</summary>
    public (byte[] Bytes, bool IsIntact) Read(uint page) =>
        log.Find(page) is { } logged ? (logged, true) : ReadFromFile(page);

    /// <summary>Reads a page without regard to the log.</summary>
    public (byte[] Bytes, bool IsIntact) ReadFromFile(uint page)
    {
        var bytes = Read(_file, LogFormat.OffsetOfPage(page), LogFormat.PageBytes);
        return (bytes, CheckedFiles.HasChecksum(bytes, LogFormat.OffsetOfPage(page)));
    }

    /// <summary>Returns all pages that may belong to a table.</summary>
    public IEnumerable<SurvivingPage> ReadAll()
    {
        Count = CountPages();
        var outdated = log.BadFrames.Select(static bad => bad.Page).ToHashSet();
        var mapsAreOutdated = outdated.Any(static page => page is null || IsMap(page.Value));
        byte[] map = [];
        for (var number = 1u; number <= Count; number++)
        {
            var isOfSqlite = number == 1 || IsMap(number);
            var use = isOfSqlite ? Use.Root : FindUse(map, number);
            if (number == LockPage || (use == Use.Free && !(mapsAreOutdated && log.Pages.Contains(number))))
            {
                continue;
            }

            var (bytes, isIntact) = Read(number);
            Damaged += isIntact ? 0 : 1;
            map = IsMap(number) ? bytes : map;
            if (!isOfSqlite && (mapsAreOutdated || use is not (Use.FirstOverflow or Use.LaterOverflow)))
            {
                yield return new SurvivingPage(
                    bytes, isIntact, IsInUse: use is Use.Root or Use.Tree && !outdated.Contains(number));
            }
        }

        foreach (var (_, frame) in log.BadFrames)
        {
            yield return new SurvivingPage(log.ReadPage(frame), IsIntact: false, IsInUse: false);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _file?.Dispose();

    private static bool IsMap(uint page) => page >= 2 && (page - 2) % MapDistance == 0;

    /// <summary>Reads the kind of a page. The map may be damaged, so the kind must suit the parent after it.</summary>
    private Use FindUse(byte[] map, uint page)
    {
        var entry = map.AsSpan(MapEntryBytes * (int)(((page - 2) % MapDistance) - 1));
        var (use, parent) = ((Use)entry[0], BinaryPrimitives.ReadUInt32BigEndian(entry[1..]));
        var suits = use is Use.Root or Use.Free ? parent == 0 : use <= Use.Tree && parent > 0 && parent <= Count;
        return suits ? use : Use.Unknown;
    }

    private uint CountPages()
    {
        var (first, isIntact) = Read(1);
        var known = log.PageCount ?? (isIntact ? BinaryPrimitives.ReadUInt32BigEndian(first.AsSpan(28)) : null);
        if (known is { } count && log.Damage is null)
        {
            return count;
        }

        var length = _file is null ? 0 : RandomAccess.GetLength(_file);
        return log.Pages.Append(known ?? 1).Append((uint)((length + LogFormat.PageBytes - 1) / LogFormat.PageBytes))
            .Max();
    }
}
