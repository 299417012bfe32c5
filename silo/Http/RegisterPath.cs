using System.Globalization;

namespace CasPaxos.Silo;

/// <summary>The target of a request to the HTTP API: the listing, or one register.</summary>
/// <param name="EscapedKey">The key as it was sent; null for the listing.</param>
internal readonly record struct RegisterPath(string? EscapedKey)
{
    private const string Root = "/registers";

    /// <summary>
    /// Reads the target as the caller sent it. The server's own parsing resolves dot segments, and undoes some escapes
    /// but not %2F. Two keys could then become one, or one key two.
    /// </summary>
    /// <returns>False if the target is something else.</returns>
    public static bool TryParse(string rawTarget, out RegisterPath path, string root = Root)
    {
        var target = rawTarget.AsSpan();
        if (target.IndexOf("://") is var scheme and > 0 && !target.StartsWith("/"))
        {
            // The absolute form, which proxies use: it contains the authority.
            var authority = target[(scheme + 3)..];
            target = authority.IndexOf('/') is var slash and >= 0 ? authority[slash..] : "/";
        }

        target = target.IndexOf('?') is var query and >= 0 ? target[..query] : target;
        path = target.StartsWith($"{root}/") ? new RegisterPath(target[(root.Length + 1)..].ToString()) : default;
        return path.EscapedKey is not null || target.SequenceEqual(root);
    }

    /// <summary>Splits the last segment off: "a/b/increment" is the action "increment" on "a/b".</summary>
    public (RegisterPath Register, string Action) SplitAction()
    {
        var slash = EscapedKey!.LastIndexOf('/');
        return slash < 0
            ? (new RegisterPath(""), EscapedKey)
            : (new RegisterPath(EscapedKey[..slash]), EscapedKey[(slash + 1)..]);
    }

    /// <summary>The key of the register, without escapes. Its bytes must be UTF-8.</summary>
    /// <exception cref="ArgumentException">The key is not valid; the message says why.</exception>
    public RegisterKey ToKey()
    {
        var escaped = EscapedKey!;
        var bytes = new byte[escaped.Length];
        var length = 0;
        for (var i = 0; i < escaped.Length; i++)
        {
            var letter = escaped[i];
            if (letter == '%')
            {
                var digits = escaped.AsSpan(i + 1, Math.Min(2, escaped.Length - i - 1));
                if (digits.Length < 2 || !byte.TryParse(
                    digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code))
                {
                    throw new ArgumentException("The key contains a % without two hexadecimal digits after it.");
                }

                letter = (char)code;
                i += 2;
            }
            else if (!char.IsAscii(letter))
            {
                throw new ArgumentException("The key has a non-ASCII character. Send its UTF-8 bytes as % escapes.");
            }

            bytes[length++] = (byte)letter;
        }

        try
        {
            return RegisterKey.FromUtf8(bytes.AsSpan(0, length));
        }
        catch (System.Text.DecoderFallbackException)
        {
            throw new ArgumentException("The key is not UTF-8.");
        }
    }
}
