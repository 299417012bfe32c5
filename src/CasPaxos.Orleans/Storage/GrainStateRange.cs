using System.Buffers.Text;
using System.Globalization;
using System.Text;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// The registers that may hold the states of a query, and the way from their keys back to grains. This is the inverse
/// of <see cref="GrainStateKey"/>.
/// </summary>
internal sealed class GrainStateRange
{
    private const int HashDigits = 64;

    private static readonly UTF8Encoding Strict =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly GrainType _type;
    private readonly int _keyStart;
    private readonly string _beginning;
    private readonly string _ending;

    /// <exception cref="ArgumentException">A text is not valid Unicode.</exception>
    public GrainStateRange(string prefix, string serviceId, GrainType type, string keyPrefix, string stateName)
    {
        var service = $"{prefix}/{Escape(Strict.GetBytes(serviceId))}";
        var grains = $"{service}/{Escape(type.AsSpan())}/";
        (_type, _keyStart) = (type, grains.Length);
        _beginning = grains + Escape(Strict.GetBytes(keyPrefix));
        _ending = $"/{Escape(Strict.GetBytes(stateName))}";
        var fits = Strict.GetByteCount($"{service}/#") + HashDigits <= RegisterKey.BytesMax;
        HashPrefix = $"{(fits ? service : prefix)}/#";
    }

    /// <summary>The beginning of the keys of all states with very long names.</summary>
    public string HashPrefix { get; }

    /// <summary>Makes a text that is safe in a URL.</summary>
    public static string CursorOf(RegisterKey key) => Base64Url.EncodeToString(key.ToUtf8());

    /// <summary>The listings after a cursor: of ordinary keys, and then of the hashed keys of all types.</summary>
    /// <exception cref="ArgumentException">The cursor is not of this range.</exception>
    public IReadOnlyList<ListQuery> QueriesAfter(string? cursor)
    {
        var (plain, hashed) = (new ListQuery(_beginning), new ListQuery(HashPrefix));
        if (string.IsNullOrWhiteSpace(cursor))
        {
            return Strict.GetByteCount(_beginning) <= RegisterKey.BytesMax ? [plain, hashed] : [hashed];
        }

        return Base64Url.IsValid(cursor) && RegisterKey.TryFromUtf8(Base64Url.DecodeFromChars(cursor), out var key)
            && (IsHashed(key) || FindGrain(key.Text) is not null)
            ? IsHashed(key) ? [hashed with { After = key }] : [plain with { After = key }, hashed]
            : throw new ArgumentException(
                $"After is '{cursor}', which is no cursor of this query. Use the Cursor or Next of a listing with " +
                "the same storage, grain type, state name and key prefix.");
    }

    public bool IsHashed(RegisterKey key) => key.Text.Length == HashPrefix.Length + HashDigits
        && key.Text.StartsWith(HashPrefix, StringComparison.Ordinal)
        && !key.Text.AsSpan(HashPrefix.Length).Contains('/');

    /// <summary>Returns the grain of a full name; null if the name is not of this range.</summary>
    public GrainId? FindGrain(string name)
    {
        if (!name.StartsWith(_beginning, StringComparison.Ordinal)
            || !name.AsSpan(_keyStart).EndsWith(_ending, StringComparison.Ordinal))
        {
            return null;
        }

        var key = name[_keyStart..^_ending.Length];
        return Unescape(key) is var bytes && Escape(bytes) == key ? new GrainId(_type, new IdSpan(bytes)) : null;
    }

    private static string Escape(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder();
        GrainStateKey.Escape(text, bytes);
        return text.ToString();
    }

    private static byte[] Unescape(string text)
    {
        var (bytes, length) = (Encoding.UTF8.GetBytes(text), 0);
        for (var i = 0; i < bytes.Length; i++)
        {
            var one = bytes[i];
            if (one == '%' && i + 2 < bytes.Length && byte.TryParse(
                bytes.AsSpan(i + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var escaped))
            {
                (one, i) = (escaped, i + 2);
            }

            bytes[length++] = one;
        }

        return bytes[..length];
    }
}
