using System.Text;

namespace CasPaxos;

/// <summary>The name of a register: text of 1 to <see cref="BytesMax"/> bytes of UTF-8.</summary>
public readonly record struct RegisterKey : IComparable<RegisterKey>
{
    /// <summary>The longest key, in bytes of UTF-8.</summary>
    public const int BytesMax = 1024;

    // Refuses half surrogate pairs. If they were replaced by U+FFFD, two different names would become one register.
    private static readonly UTF8Encoding Strict =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly string? _text;

    /// <summary>Names a register.</summary>
    /// <param name="text">
    /// 1 to 1,024 bytes of UTF-8. All characters are allowed, U+0000 included. The text is not normalised.
    /// </param>
    /// <exception cref="ArgumentException">
    /// The text is empty, too long, or contains half of a surrogate pair.
    /// </exception>
    public RegisterKey(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int length;
        try
        {
            length = Strict.GetByteCount(text);
        }
        catch (EncoderFallbackException)
        {
            throw new ArgumentException(
                "A register key must be valid Unicode; this one contains half of a surrogate pair.", nameof(text));
        }

        if (length is 0 or > BytesMax)
        {
            throw new ArgumentException(
                $"A register key has 1 to {BytesMax} bytes of UTF-8; this one has {length}.", nameof(text));
        }

        _text = text;
    }

    /// <summary>The key as text.</summary>
    /// <exception cref="InvalidOperationException">This is <c>default</c>, which names no register.</exception>
    public string Text => _text ?? throw new InvalidOperationException("The default RegisterKey names no register.");

    /// <summary>The UTF-8 bytes of the key, as it is stored and ordered.</summary>
    public byte[] ToUtf8() => Strict.GetBytes(Text);

    /// <summary>Reads a stored key.</summary>
    /// <exception cref="ArgumentException">The bytes are not a key: empty, too long or not UTF-8.</exception>
    public static RegisterKey FromUtf8(ReadOnlySpan<byte> utf8) => new(Strict.GetString(utf8));

    /// <summary>Reads a stored key if the bytes are valid.</summary>
    /// <param name="utf8">Bytes that may be empty, too long or not UTF-8.</param>
    /// <param name="key">The key; <c>default</c> if the bytes are not valid.</param>
    public static bool TryFromUtf8(ReadOnlySpan<byte> utf8, out RegisterKey key)
    {
        var isKey = utf8.Length is > 0 and <= BytesMax && System.Text.Unicode.Utf8.IsValid(utf8);
        key = isKey ? FromUtf8(utf8) : default;
        return isKey;
    }

    /// <summary>Orders keys by their UTF-8 bytes, as databases do. UTF-16 strings have another order.</summary>
    public int CompareTo(RegisterKey other)
    {
        var left = Text;
        var right = other.Text;
        var shorter = Math.Min(left.Length, right.Length);
        if (left.AsSpan().CommonPrefixLength(right) is var i && i < shorter)
        {
            // UTF-8 has the order of code points. So has UTF-16, except for surrogates, which stand for code points
            // above U+FFFF.
            var leftIsHigh = char.IsSurrogate(left[i]);
            return leftIsHigh == char.IsSurrogate(right[i]) ? left[i].CompareTo(right[i]) : leftIsHigh ? 1 : -1;
        }

        return left.Length.CompareTo(right.Length);
    }

    /// <summary>The key as text, or <c>(none)</c> for <c>default</c>.</summary>
    public override string ToString() => _text ?? "(none)";

    /// <summary>Byte order, see <see cref="CompareTo"/>.</summary>
    public static bool operator <(RegisterKey left, RegisterKey right) => left.CompareTo(right) < 0;

    /// <summary>Byte order, see <see cref="CompareTo"/>.</summary>
    public static bool operator >(RegisterKey left, RegisterKey right) => left.CompareTo(right) > 0;

    /// <summary>Byte order, see <see cref="CompareTo"/>.</summary>
    public static bool operator <=(RegisterKey left, RegisterKey right) => left.CompareTo(right) <= 0;

    /// <summary>Byte order, see <see cref="CompareTo"/>.</summary>
    public static bool operator >=(RegisterKey left, RegisterKey right) => left.CompareTo(right) >= 0;
}
