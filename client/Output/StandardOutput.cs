using System.Runtime.InteropServices;
using CasPaxos.Local;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>
/// Standard output, with exceptions of its own. It distinguishes a failure such as a full disk from a reader that has
/// gone, which .NET ignores.
/// </summary>
internal sealed class StandardOutput : Stream
{
    private const short BrokenPipe = 8 | 16; // POLLERR, POLLHUP.
    private const int PieceBytes = 64 * 1024; // The capacity of a pipe.

    private readonly Stream _stream = WindowsConsole.OpenOutput();
    private readonly bool _isOpen = Descriptors.IsInherited(1);

    /// <summary>True to write only ASCII. All output must then be JSON.</summary>
    public bool EscapesJson { get; set; }

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (!_isOpen)
        {
            throw new OutputFailedException(new IOException("It is closed."));
        }

        var isOwnWrite = OperatingSystem.IsWindows() && Console.IsOutputRedirected;
        var rest = EscapesJson ? AsciiJson.Of(buffer) : buffer;
        while (!rest.IsEmpty)
        {
            // Check before each piece, not after it: a reader that goes after it has received everything is not a
            // failure.
            if (Console.IsOutputRedirected && !OperatingSystem.IsWindows() && HasNoReader())
            {
                throw new OutputFailedException(failure: null);
            }

            var piece = Math.Min(rest.Length, PieceBytes);
            try
            {
                if (!isOwnWrite)
                {
                    _stream.Write(rest[..piece]);
                }
                else if (!WindowsConsole.TryWrite(rest[..piece]))
                {
                    throw new OutputFailedException(failure: null);
                }
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                throw new OutputFailedException(failure);
            }

            rest = rest[piece..];
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    public override void Flush()
    {
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    private static bool HasNoReader()
    {
        var output = new PollRequest { File = 1 };
        return Poll(ref output, 1, timeout: 0) > 0 && (output.Found & BrokenPipe) != 0;
    }

    [DllImport("libc", EntryPoint = "poll", ExactSpelling = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Poll(ref PollRequest request, nuint count, int timeout);

    [StructLayout(LayoutKind.Sequential)]
    private struct PollRequest
    {
        public int File;
        public short Wanted;
        public short Found;
    }
}

/// <summary>The result cannot be written to standard output. The operation itself is not undone.</summary>
/// <param name="failure">The cause; null if the reader has gone.</param>
internal sealed class OutputFailedException(Exception? failure) : Exception(
    failure is null
        ? "The reader of standard output has gone."
        : $"Standard output cannot be written: {failure.Message}",
    failure)
{
    /// <summary>True if the reader has gone, as <c>head</c> does. This needs no message.</summary>
    public bool ReaderIsGone => InnerException is null;

    /// <summary>One of <see cref="ExitCodes"/>.</summary>
    public int ExitCode => ReaderIsGone ? ExitCodes.BrokenPipe : ExitCodes.OutputLost;
}
