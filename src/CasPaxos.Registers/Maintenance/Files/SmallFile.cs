using System.Globalization;
using System.Text;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Reads the files that a user names and that are held in memory as a whole. The path may lead to something else by
/// mistake, such as a backup or a device, so each file has a limit.
/// </summary>
internal static class SmallFile
{
    /// <summary>For a secret, a token, a connection string, or the keys of backups.</summary>
    public const int SecretBytesMax = 64 * 1024;

    /// <summary>For settings, a context, or certificates.</summary>
    public const int DocumentBytesMax = 16 * 1024 * 1024;

    /// <exception cref="FileTooLargeException">The file is above the limit.</exception>
    public static byte[] ReadBytes(string path, int bytesMax)
    {
        using var file = File.OpenRead(path);
        return ReadBytes(file, bytesMax);
    }

    /// <summary>Reads UTF-8, or the encoding that a byte order mark names.</summary>
    /// <exception cref="FileTooLargeException">The file is above the limit.</exception>
    public static string ReadText(string path, int bytesMax) => Decode(ReadBytes(path, bytesMax));

    /// <inheritdoc cref="ReadText(string, int)"/>
    public static string ReadText(Stream file, int bytesMax) => Decode(ReadBytes(file, bytesMax));

    /// <summary>Also counts what it reads, because a pipe or a device has no length.</summary>
    private static byte[] ReadBytes(Stream file, int bytesMax)
    {
        if (file.CanSeek && file.Length > bytesMax)
        {
            throw new FileTooLargeException(bytesMax);
        }

        using var bytes = new MemoryStream();
        Span<byte> buffer = stackalloc byte[4096];
        while (file.Read(buffer) is > 0 and var count)
        {
            if (bytes.Length + count > bytesMax)
            {
                throw new FileTooLargeException(bytesMax);
            }

            bytes.Write(buffer[..count]);
        }

        return bytes.ToArray();
    }

    private static string Decode(byte[] bytes)
    {
        using var reader = new StreamReader(new MemoryStream(bytes), Encoding.UTF8);
        return reader.ReadToEnd();
    }
}

/// <summary>The message follows the name of the file, which only the caller may be able to show.</summary>
internal sealed class FileTooLargeException(int bytesMax) : IOException(string.Create(
    CultureInfo.InvariantCulture, $"It is larger than the limit of {bytesMax:N0} bytes. Is it the right file?"));
