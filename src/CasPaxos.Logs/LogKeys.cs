using System.Security.Cryptography;
using System.Text;
using CasPaxos.Logs.Formats;

namespace CasPaxos.Logs;

/// <summary>The registers that hold the roots of logs. Access rules name these keys.</summary>
internal static class LogKeys
{
    /// <summary>Begins the key of every log. Silos reserve it.</summary>
    public const string Prefix = "caspaxos/logs/";

    /// <summary>The longest name, in bytes of UTF-8.</summary>
    public const int NameBytesMax = 8192;

    private const int PlainBytesMax = 800;

    /// <summary>
    /// Returns the register of a log: the prefix and the name. A name of over 800 bytes is cut, and its hash is added.
    /// </summary>
    /// <exception cref="ArgumentException">The name is empty, too long, or not valid Unicode.</exception>
    public static RegisterKey Of(string name)
    {
        var bytes = ToUtf8(name, nameof(name));
        if (bytes.Length is 0 or > NameBytesMax)
        {
            throw new ArgumentException(
                $"The name of a log has 1 to {NameBytesMax} bytes of UTF-8; this one has {bytes.Length}.",
                nameof(name));
        }

        // A key with a hash is longer than every key without one, so no name can imitate it.
        return new RegisterKey(bytes.Length <= PlainBytesMax
            ? Prefix + name
            : $"{PrefixOf(name)}#{Convert.ToHexStringLower(SHA256.HashData(bytes))}");
    }

    /// <summary>Returns what the keys of all logs begin with whose names begin with a text.</summary>
    internal static string PrefixOf(string prefix)
    {
        var bytes = ToUtf8(prefix, nameof(prefix));
        var length = Math.Min(bytes.Length, PlainBytesMax);
        while (length < bytes.Length && (bytes[length] & 0xC0) == 0x80)
        {
            length--; // The middle of a character.
        }

        return Prefix + ByteWriter.Utf8.GetString(bytes, 0, length);
    }

    internal static byte[] ToUtf8(string text, string parameter)
    {
        ArgumentNullException.ThrowIfNull(text, parameter);
        try
        {
            return ByteWriter.Utf8.GetBytes(text);
        }
        catch (EncoderFallbackException)
        {
            throw new ArgumentException(
                "The text must be valid Unicode; this one contains half of a surrogate pair.", parameter);
        }
    }
}
