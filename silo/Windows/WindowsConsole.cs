using System.Runtime.InteropServices;
using System.Text;

namespace CasPaxos.Local;

/// <summary>
/// Makes text independent of the code page of Windows: a console gets UTF-16, and a pipe or a file UTF-8. The code page
/// stays as it is, because the shell shares it.
/// </summary>
internal static class WindowsConsole
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    /// <summary>True if a shell that reads the output, as PowerShell does, will not take it for UTF-8.</summary>
    public static bool MayMisreadOutput => OperatingSystem.IsWindows() && Console.IsOutputRedirected
        && GetConsoleOutputCP() is not 0 and var page && page != Utf8.CodePage;

    /// <summary>Call it before anything is printed. It does nothing on other systems.</summary>
    public static void Prepare()
    {
        if (!OperatingSystem.IsWindows())
        {
            return;
        }

        Console.OutputEncoding = Encoding.Unicode;
        if (Console.IsOutputRedirected)
        {
            Console.SetOut(new StreamWriter(Console.OpenStandardOutput(), Utf8) { AutoFlush = true });
        }

        if (Console.IsErrorRedirected)
        {
            Console.SetError(new StreamWriter(Console.OpenStandardError(), Utf8) { AutoFlush = true });
        }
    }

    /// <summary>Opens standard output for UTF-8, on any system.</summary>
    public static Stream OpenOutput() => ForUtf8(Console.OpenStandardOutput(), Console.IsOutputRedirected);

    /// <summary>Opens standard error for UTF-8, on any system.</summary>
    public static Stream OpenError() => ForUtf8(Console.OpenStandardError(), Console.IsErrorRedirected);

    /// <summary>Returns what the user types up to a Ctrl-Z, as UTF-8.</summary>
    /// <returns>Null after Ctrl-C, which ends the input before its handlers run.</returns>
    public static byte[]? ReadTyped()
    {
        Console.InputEncoding = Encoding.Unicode;
        var text = new StringBuilder();
        while (Console.ReadLine() is { } line)
        {
            if (line.Split('\u001A') is [var last, _, ..])
            {
                return Utf8.GetBytes(text.Append(last).ToString());
            }

            text.AppendLine(line);
        }

        return null;
    }

    /// <summary>Writes to redirected standard output. .NET would not report that its reader has gone.</summary>
    /// <returns>False if the reader has gone.</returns>
    /// <exception cref="IOException">Another failure, such as a full disk.</exception>
    public static bool TryWrite(ReadOnlySpan<byte> bytes)
    {
        for (int written; !bytes.IsEmpty; bytes = bytes[written..])
        {
            if (!WriteFile(GetStdHandle(-11), in bytes[0], bytes.Length, out written, overlapped: 0))
            {
                // ERROR_BROKEN_PIPE, ERROR_NO_DATA and ERROR_PIPE_NOT_CONNECTED.
                return Marshal.GetLastPInvokeError() is 109 or 232 or 233
                    ? false
                    : throw new IOException(Marshal.GetLastPInvokeErrorMessage());
            }
        }

        return true;
    }

    private static Stream ForUtf8(Stream stream, bool isRedirected) =>
        OperatingSystem.IsWindows() && !isRedirected && Console.OutputEncoding is UnicodeEncoding
            ? Encoding.CreateTranscodingStream(stream, Encoding.Unicode, Utf8)
            : stream;

    [DllImport("kernel32")]
    private static extern int GetConsoleOutputCP();

    [DllImport("kernel32")]
    private static extern nint GetStdHandle(int number);

    [DllImport("kernel32", SetLastError = true)]
    private static extern bool WriteFile(nint file, in byte bytes, int count, out int written, nint overlapped);
}
