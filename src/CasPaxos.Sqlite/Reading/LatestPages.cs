using System.Buffers.Binary;
using CasPaxos.Sqlite.Files;

namespace CasPaxos.Sqlite.Reading;

/// <summary>
/// Reads the pages of a store by their numbers, from the log if it has them. It takes no lock and checks nothing, so a
/// page may have any bytes. They may only choose what is fetched (rule D1). Not safe for concurrent use.
/// </summary>
internal sealed class LatestPages
{
    private const int SaltsInHead = 16, SaltsInFrame = 8;

    private readonly Dictionary<uint, int> _logged = []; // The last frame of each page.
    private FileLayer.FileBelow _main;
    private FileLayer.FileBelow _log;
    private ulong _salts;
    private int _frames;

    /// <summary>Learns which pages have been written since the last call.</summary>
    public void Update(FileLayer.FileBelow main, FileLayer.FileBelow log, long logBytes)
    {
        (_main, _log) = (main, log);
        Span<byte> head = stackalloc byte[LogFormat.HeadBytes];
        _ = log.Read(head, offset: 0);
        if (BinaryPrimitives.ReadUInt64BigEndian(head[SaltsInHead..]) is var salts && salts != _salts)
        {
            (_salts, _frames) = (salts, 0);
            _logged.Clear();
        }

        while (LogFormat.OffsetOf(_frames + 1) <= logBytes
            && log.Read(head, LogFormat.OffsetOf(_frames)) == FileLayer.Ok
            && BinaryPrimitives.ReadUInt64BigEndian(head[SaltsInFrame..]) == salts)
        {
            _logged[BinaryPrimitives.ReadUInt32BigEndian(head)] = _frames++;
        }
    }

    /// <summary>Reads a page, which is then in the cache of the operating system. The first page is 1.</summary>
    public void Read(uint number, Span<byte> page) => _ = _logged.TryGetValue(number, out var frame)
        ? _log.Read(page, LogFormat.OffsetOf(frame) + LogFormat.FrameHeadBytes)
        : _main.Read(page, LogFormat.OffsetOfPage(number));
}
