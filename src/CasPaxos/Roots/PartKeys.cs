using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace CasPaxos.Roots;

/// <summary>The registers that hold parts.</summary>
/// <remarks>
/// A key is <see cref="Prefix"/>, the root's key, U+0000, the id, a slash, and the index. Id and index are hexadecimal,
/// with a fixed width. So a listing without values tells the collector all that it needs. If the root's key leaves no
/// room, its beginning, U+0001, its SHA-256 and another U+0001 take the place of the key and U+0000. The value then
/// begins with the root's key: two bytes of length, little-endian, and its UTF-8.
/// </remarks>
internal static class PartKeys
{
    /// <summary>The beginning of all keys. Applications cannot use such keys, also in older versions.</summary>
    public const string Prefix = "\0configuration/parts/";

    private const int RootBytesMax = 900;
    private const int BeginningChars = 256;
    private const int SuffixChars = 1 + 32 + 1 + 16;
    private const char AfterRoot = '\0';
    private const char AfterHash = '\u0001';

    /// <summary>Sorts after all parts, and before the keys that follow them.</summary>
    public static RegisterKey End { get; } = new(Prefix[..^1] + '0');

    /// <summary>True for the key of a part, and for a prefix that only parts have.</summary>
    public static bool Contains(string key) => key.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Returns the register of a part.</summary>
    public static RegisterKey Of(RegisterKey root, PartId part)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(part.Index);
        return new(string.Create(CultureInfo.InvariantCulture, $"{StemOf(root)}{part.Id:N}/{part.Index:x16}"));
    }

    /// <summary>Returns the beginning of the keys of all parts of one root.</summary>
    public static string StemOf(RegisterKey root) => IsLong(root)
        ? $"{PrefixOf(root.Text)}{AfterHash}{Convert.ToHexStringLower(SHA256.HashData(root.ToUtf8()))}{AfterHash}"
        : $"{Prefix}{root.Text}{AfterRoot}";

    /// <summary>Returns the same as <see cref="StemOf"/> from the key of a part.</summary>
    public static string StemOfPart(RegisterKey part) => part.Text[..^(SuffixChars - 1)];

    /// <summary>
    /// Returns a prefix of the parts of all roots with a prefix. If that is long, parts of other roots may have it too.
    /// </summary>
    public static string PrefixOf(string rootPrefix) => Prefix + (rootPrefix.Length <= BeginningChars
        ? rootPrefix
        : rootPrefix[..(char.IsLowSurrogate(rootPrefix[BeginningChars]) ? BeginningChars - 1 : BeginningChars)]);

    /// <summary>
    /// Returns a beginning of the root of every part whose key begins with a text: usually its whole key. Null if the
    /// text is too short to name one root.
    /// </summary>
    public static string? FindRootBeginning(string text) =>
        Contains(text) && text.AsSpan(Prefix.Length).IndexOfAny(AfterRoot, AfterHash) is >= 0 and var length
            ? text.Substring(Prefix.Length, length)
            : null;

    /// <summary>Parses the key of a part.</summary>
    /// <param name="key">Any key.</param>
    /// <param name="part">The part.</param>
    /// <param name="root">Its root; null if only <see cref="RootOf"/> can tell.</param>
    public static bool TryParse(RegisterKey key, out PartId part, out RegisterKey? root)
    {
        (part, root) = (default, null);
        var text = key.Text;
        if (!Contains(text) || text.Length <= Prefix.Length + SuffixChars)
        {
            return false;
        }

        var suffix = text.AsSpan(text.Length - SuffixChars);
        if (suffix[0] is not (AfterRoot or AfterHash) || suffix[33] != '/'
            || !Guid.TryParseExact(suffix[1..33], "N", out var id)
            || !long.TryParse(suffix[34..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var index)
            || index < 0)
        {
            return false;
        }

        part = new PartId(id, index);
        root = suffix[0] == AfterRoot ? new RegisterKey(text[Prefix.Length..^SuffixChars]) : null;
        return true;
    }

    /// <summary>Returns the root of a part.</summary>
    /// <exception cref="FormatException">The register is no part.</exception>
    public static RegisterKey RootOf(RegisterKey key, ReadOnlySpan<byte> storedValue) =>
        !TryParse(key, out _, out var root) ? throw new FormatException("The key is not that of a part.")
        : root ?? (TryReadRoot(storedValue, out var named) && StemOf(named) == StemOfPart(key)
            ? named
            : throw new FormatException("The part does not name its root."));

    /// <summary>Returns the value of the register that holds a part.</summary>
    public static ReadOnlyMemory<byte> Wrap(RegisterKey root, ReadOnlyMemory<byte> bytes)
    {
        if (!IsLong(root))
        {
            return bytes;
        }

        var name = root.ToUtf8();
        byte[] stored = [0, 0, .. name, .. bytes.Span];
        BinaryPrimitives.WriteUInt16LittleEndian(stored, (ushort)name.Length);
        return stored;
    }

    /// <summary>Undoes <see cref="Wrap"/>.</summary>
    /// <exception cref="FormatException">The value is not that of a part of this root.</exception>
    public static ReadOnlyMemory<byte> Unwrap(RegisterKey root, ReadOnlyMemory<byte> storedValue) =>
        !IsLong(root) ? storedValue
        : TryReadRoot(storedValue.Span, out var named) && named == root
            ? storedValue[(sizeof(ushort) + Encoding.UTF8.GetByteCount(root.Text))..]
            : throw new FormatException("The part does not name its root.");

    /// <summary>Finds the root in the key of a part, without an allocation.</summary>
    /// <param name="key">Any key.</param>
    /// <param name="root">The key of the root, or only its beginning if there is a hash.</param>
    /// <param name="hash">The SHA-256 of a long root, in hexadecimal; otherwise empty.</param>
    internal static bool TrySplit(string key, out ReadOnlySpan<char> root, out ReadOnlySpan<char> hash)
    {
        const int HashChars = 64;
        var isPart = Contains(key) && key.Length > Prefix.Length + SuffixChars;
        root = isPart ? key.AsSpan()[Prefix.Length..^SuffixChars] : [];
        hash = root.Length > HashChars && key[^SuffixChars] == AfterHash ? root[^HashChars..] : [];
        root = hash.IsEmpty ? root : root[..^(HashChars + 1)];
        return isPart;
    }

    internal static bool IsLong(RegisterKey root) => Encoding.UTF8.GetByteCount(root.Text) > RootBytesMax;

    private static bool TryReadRoot(ReadOnlySpan<byte> value, out RegisterKey root)
    {
        root = default;
        return BinaryPrimitives.TryReadUInt16LittleEndian(value, out var length)
            && length <= value.Length - sizeof(ushort)
            && RegisterKey.TryFromUtf8(value.Slice(sizeof(ushort), length), out root);
    }
}
