using System.Buffers.Binary;
using CasPaxos.Sqlite.Files;
using Microsoft.Win32.SafeHandles;

namespace CasPaxos.Sqlite.Salvaging;

/// <summary>
/// Finds the newest version of each page in a write-ahead log. An intact log ends with its last commit, as it does for
/// SQLite. In a damaged log, the good frames after a bad one count too.
/// </summary>
internal sealed class SurvivingLog : IDisposable
{
    private readonly SafeFileHandle? _file;
    private readonly Dictionary<uint, int> _good = []; // By page, its last good frame.
    private readonly List<(uint? Page, int Frame)> _bad = []; // Without a page if the frame's header is lost.

    /// <param name="path">The log. It need not exist.</param>
    /// <param name="durable">The last note of how far the log was durable.</param>
    public SurvivingLog(string path, LogPosition durable)
    {
        try
        {
            Damage = LogWalk.FindDamage(path, durable);
        }
        catch (IOException failure)
        {
            Damage = $"its log {path} cannot be read completely ({failure.Message})";
        }

        if (File.Exists(path))
        {
            _file = File.OpenHandle(path);
            Walk(_file);
            _bad.RemoveAll(bad => bad.Page is { } page && _good.GetValueOrDefault(page, -1) > bad.Frame);
        }
    }

    /// <summary>Why commits that were durable may be missing; null if the log is intact.</summary>
    public string? Damage { get; }

    /// <summary>The size of the database after the last commit, in pages; null if there is no commit.</summary>
    public uint? PageCount { get; private set; }

    /// <summary>The pages that have a good frame.</summary>
    public IReadOnlyCollection<uint> Pages => _good.Keys;

    /// <summary>The bad frames that may hold the newest version of a page.</summary>
    public IReadOnlyList<(uint? Page, int Frame)> BadFrames => _bad;

    /// <summary>Reads the newest good version of a page; null if the log has none.</summary>
    public byte[]? Find(uint page) => _good.TryGetValue(page, out var frame) ? ReadPage(frame) : null;

    /// <summary>Reads the page of a frame.</summary>
    public byte[] ReadPage(int frame) =>
        SurvivingPages.Read(_file, LogFormat.OffsetOf(frame) + LogFormat.FrameHeadBytes, LogFormat.PageBytes);

    /// <inheritdoc/>
    public void Dispose() => _file?.Dispose();

    private void Walk(SafeFileHandle file)
    {
        var uncommitted = new List<(uint Page, int Frame)>();
        var headless = new List<int>();
        foreach (var (frame, head) in ReadHeads(file).Index())
        {
            if (Damage is null && !(head.IsGood && head.IsOfThisLog))
            {
                return; // A commit that a crash has interrupted, or what is left of an earlier log.
            }

            if (!head.IsOfThisLog)
            {
                headless.Add(frame); // It is damaged if a later frame is of this log, and otherwise an earlier log's.
                continue;
            }

            _bad.AddRange(headless.Select(static lost => ((uint?)null, lost)));
            headless.Clear();
            if (!head.IsGood)
            {
                _bad.Add((head.Page, frame));
                continue;
            }

            uncommitted.Add((head.Page, frame));
            PageCount = head.PageCount == 0 ? PageCount : head.PageCount;
            if (head.PageCount != 0 || Damage is not null) // The frame that ends this commit may be the damaged one.
            {
                uncommitted.ForEach(one => _good[one.Page] = one.Frame);
                uncommitted.Clear();
            }
        }
    }

    /// <summary>
    /// Checks each frame by itself. Its checksum continues that of the frame before, of which either the stored
    /// checksum or the content may be damaged. So both are tried.
    /// </summary>
    private IEnumerable<FrameHead> ReadHeads(SafeFileHandle file)
    {
        var head = SurvivingPages.Read(file, 0, LogFormat.HeadBytes);
        var magic = BinaryPrimitives.ReadUInt32BigEndian(head);
        var bigEndian = (magic & ~1u) == LogFormat.Magic ? (magic & 1) != 0 : !BitConverter.IsLittleEndian;
        var stored = LogChecksum.Read(head.AsSpan(24));
        var computed = default(LogChecksum).Add(head.AsSpan(0, 24), bigEndian);
        ulong? salts = stored == computed && magic != 0 ? BinaryPrimitives.ReadUInt64BigEndian(head.AsSpan(16)) : null;
        var length = RandomAccess.GetLength(file);
        var followsGood = false;
        for (var i = 0; LogFormat.OffsetOf(i) < length; i++)
        {
            var frame = SurvivingPages.Read(file, LogFormat.OffsetOf(i), LogFormat.FrameBytes);
            var page = BinaryPrimitives.ReadUInt32BigEndian(frame);
            var own = LogChecksum.Read(frame.AsSpan(16));
            var next = stored.AddFrame(frame, bigEndian);
            var isGood = page != 0 && (next == own || computed.AddFrame(frame, bigEndian) == own);
            (stored, computed) = (own, isGood ? own : next);

            // Without a header, the first good frame identifies the log. The checksum does not cover the salts.
            var its = BinaryPrimitives.ReadUInt64BigEndian(frame.AsSpan(8));
            salts ??= isGood ? its : null;
            var isOfThisLog = its == salts || (Damage is not null && isGood && followsGood);
            followsGood = isGood && isOfThisLog;
            yield return new FrameHead(
                page, BinaryPrimitives.ReadUInt32BigEndian(frame.AsSpan(4)), isGood, isOfThisLog);
        }
    }

    private readonly record struct FrameHead(uint Page, uint PageCount, bool IsGood, bool IsOfThisLog);
}
