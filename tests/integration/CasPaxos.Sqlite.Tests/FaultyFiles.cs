using System.Diagnostics;
using CasPaxos.Sqlite.Files;

namespace CasPaxos.Sqlite.Tests;

/// <summary>The kind of access to a file.</summary>
internal enum StepKind
{
    Read,
    Write,
    Truncate,
    Sync,
}

/// <summary>One access of SQLite to one of its files.</summary>
/// <param name="Number">Counted from 1. Reads do not count, because they change nothing.</param>
/// <param name="File">The file.</param>
/// <param name="Kind">The kind of access.</param>
/// <param name="Offset">The offset in the file; for a truncation, the new size.</param>
internal readonly record struct FileStep(long Number, FileKind File, StepKind Kind, long Offset);

/// <summary>A fault that replaces a step.</summary>
/// <param name="Code">The error code that SQLite gets.</param>
/// <param name="Part">The part of a write that is done before the fault, from 0 to 1.</param>
/// <param name="Kills">True if the process ends there, as by kill -9.</param>
internal sealed record FileFault(int Code, double Part = 0, bool Kills = false)
{
    public static readonly FileFault ReadError = new(10 | (1 << 8));
    public static readonly FileFault WriteError = new(10 | (3 << 8));
    public static readonly FileFault SyncError = new(10 | (4 << 8));
    public static readonly FileFault Full = new(13);
}

/// <summary>
/// Simulates an operating system and a disk whose accesses fail when a test wants it. The store uses them for all its
/// files.
/// </summary>
internal sealed class FaultyFiles() : FileLayer(below: null)
{
    private const int SectorBytes = 512;

    private long _steps;
    private long _bytes;

    /// <summary>Called before each step. Returns the fault, or null for none.</summary>
    public Func<FileStep, FileFault?> Fail { get; set; } = static _ => null;

    /// <summary>How many steps have changed something or have tried to.</summary>
    public long Steps => Volatile.Read(ref _steps);

    public long BytesWritten => Volatile.Read(ref _bytes);

    protected override int Read(FileBelow file, Span<byte> buffer, long offset) =>
        Fail(new FileStep(Steps, file.Kind, StepKind.Read, offset))?.Code ?? file.Read(buffer, offset);

    protected override int Write(FileBelow file, Span<byte> bytes, long offset)
    {
        if (Fail(Next(file, StepKind.Write, offset)) is not { } fault)
        {
            Interlocked.Add(ref _bytes, bytes.Length);
            return file.Write(bytes, offset);
        }

        var written = fault.Part < 1 ? WholeSectors(offset, (int)(bytes.Length * fault.Part)) : bytes.Length;
        if (written > 0)
        {
            file.Write(bytes[..written], offset);
        }

        return End(fault);
    }

    protected override int Truncate(FileBelow file, long size) =>
        Fail(Next(file, StepKind.Truncate, size)) is { } fault ? End(fault) : file.Truncate(size);

    protected override int Sync(FileBelow file, int flags) =>
        Fail(Next(file, StepKind.Sync, 0)) is { } fault ? End(fault) : file.Sync(flags);

    /// <summary>
    /// Returns how much of an interrupted write is done. A disk writes each sector completely or not at all.
    /// </summary>
    private static int WholeSectors(long offset, int length) =>
        (int)Math.Max(0, ((offset + length) / SectorBytes * SectorBytes) - offset);

    private FileStep Next(FileBelow file, StepKind kind, long offset) =>
        new(Interlocked.Increment(ref _steps), file.Kind, kind, offset);

    private static int End(FileFault fault)
    {
        if (fault.Kills)
        {
            using var self = Process.GetCurrentProcess();
            self.Kill();
            Thread.Sleep(Timeout.Infinite);
        }

        return fault.Code;
    }
}
