using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Simulation.Clusters;

/// <summary>The file of a backup. It outlives the processes that write it.</summary>
internal sealed class BackupFile(BackupMode mode) : IDisposable
{
    private readonly ExportTally _tally = new();
    private readonly MemoryStream _stream = new();

    public BackupMode Mode => mode;

    /// <summary>The stamp at which the command began that has written the header.</summary>
    public long Began { get; private set; }

    public byte[] Bytes => _stream.ToArray();

    /// <summary>Null while the file is empty.</summary>
    public ExportHeader? Header
    {
        get
        {
            using var reader = _stream.Length == 0 ? null : new ExportReader(new MemoryStream(Bytes));
            return reader?.Header;
        }
    }

    /// <summary>Reads a whole file with the shipped reader, which checks its order and its checksum.</summary>
    public static (ExportHeader Header, RegisterPage Page) Read(byte[] bytes)
    {
        using var reader = new ExportReader(new MemoryStream(bytes));
        return (reader.Header, PageOf(reader.ReadAll()));
    }

    public static RegisterPage PageOf(IEnumerable<ExportLine> all)
    {
        var lines = all.ToLookup(static line => line.Unreadable is null);
        var registers = lines[true].Select(static line => ETag.TryParse(line.Etag, out var etag)
            ? new ListedRegister(new(line.Key!), etag) { Value = line.Value!.Value }
            : throw new InvalidDataException($"{line} has no ETag."));
        var unreadable = lines[false].Select(static line => new UnreadableRegister(new(line.Key!), line.Unreadable!));
        return new([.. registers], Next: null) { Unreadable = [.. unreadable] };
    }

    /// <summary>Returns the writer for a command that begins now.</summary>
    public ExportWriter Continue(long now)
    {
        Began = _stream.Length == 0 ? now : Began;
        return new(_stream, _tally, restart: () =>
        {
            Began = now;
            _stream.SetLength(0);
            return _stream;
        });
    }

    public void Dispose()
    {
        _tally.Dispose();
        _stream.Dispose();
    }
}
