using System.Buffers;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;

namespace CasPaxos.Orleans.Storage;

/// <summary>The parts of the name of a state.</summary>
/// <param name="Prefix">The key prefix of its storage.</param>
/// <param name="Service">The service id.</param>
/// <param name="Grain">The grain, with the exact bytes of its type and key.</param>
/// <param name="State">The name that the grain gives the state.</param>
internal readonly record struct GrainStateName(string Prefix, string Service, GrainId Grain, string State);

/// <summary>Names the register that holds a grain's state. Two states never share a register.</summary>
/// <param name="Register">The register.</param>
/// <param name="FullName">
/// The full name of the state if it is too long for a key, otherwise null. The key then contains only its hash. The
/// full name is stored with the state, and every read compares it.
/// </param>
/// <remarks>
/// The name is <c>prefix/service/grain type/grain key/state</c>. Each part is escaped so that it contains no slash.
/// Names are stored forever, so this format must not change, and must not depend on the version of Unicode.
/// </remarks>
internal readonly record struct GrainStateKey(RegisterKey Register, string? FullName)
{
    private const int HashDigits = 64;

    // Throws for lone surrogates. If U+FFFD replaced them, two different names could become equal.
    private static readonly UTF8Encoding Strict =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Returns the register of one state of one grain.</summary>
    /// <param name="prefix">The prefix of the keys of all states.</param>
    /// <param name="serviceId">The service that the grain belongs to.</param>
    /// <param name="grain">The grain; its key may be any bytes.</param>
    /// <param name="stateName">The name of the state.</param>
    /// <exception cref="ArgumentException">The service id or the state name is not valid Unicode.</exception>
    public static GrainStateKey Of(string prefix, string serviceId, GrainId grain, string stateName)
    {
        var text = new StringBuilder(prefix).Append('/');
        Escape(text, Strict.GetBytes(serviceId));
        Escape(text.Append('/'), grain.Type.AsSpan());
        Escape(text.Append('/'), grain.Key.AsSpan());
        Escape(text.Append('/'), Strict.GetBytes(stateName));
        var name = text.ToString();
        var utf8 = Strict.GetBytes(name);
        if (utf8.Length <= RegisterKey.BytesMax)
        {
            return new GrainStateKey(new RegisterKey(name), null);
        }

        var hash = Convert.ToHexStringLower(SHA256.HashData(utf8));
        return new GrainStateKey(new RegisterKey(HashPrefixOf(prefix, serviceId) + hash), name);
    }

    /// <summary>Reads what <see cref="Of"/> has written. False for any other text, also for a hashed key.</summary>
    /// <param name="name">A key, or the <see cref="FullName"/> in the value of a hashed key.</param>
    /// <param name="parsed">Its parts.</param>
    public static bool TryParse(string name, out GrainStateName parsed)
    {
        parsed = default;
        if (name.Split('/') is not [[_, ..] prefix, .. { Length: 4 } parts]
            || Array.ConvertAll(parts, Unescape) is not [{ } service, { } type, { } key, { } state]
            || !Utf8.IsValid(service) || !Utf8.IsValid(state))
        {
            return false;
        }

        var grain = new GrainId(new GrainType(type), new IdSpan(key));
        parsed = new(prefix, Strict.GetString(service), grain, Strict.GetString(state));
        return true;
    }

    /// <summary>Returns what the names of a service's states begin with.</summary>
    public static string PrefixOf(string prefix, string serviceId) => $"{prefix}/{Escape(serviceId)}/";

    /// <summary>Returns what the names of a grain type's states begin with.</summary>
    public static string PrefixOf(string prefix, string serviceId, GrainType type) =>
        $"{PrefixOf(prefix, serviceId)}{Escape(type.AsSpan())}/";

    /// <summary>Returns what the names of a grain's states begin with.</summary>
    public static string PrefixOf(string prefix, string serviceId, GrainId grain) =>
        $"{PrefixOf(prefix, serviceId, grain.Type)}{Escape(grain.Key.AsSpan())}/";

    /// <summary>
    /// Returns what hashed keys begin with. They contain the service if it fits, so that a listing of the service
    /// includes them.
    /// </summary>
    public static string HashPrefixOf(string prefix, string serviceId)
    {
        var withService = $"{PrefixOf(prefix, serviceId)}#";
        return Strict.GetByteCount(withService) + HashDigits <= RegisterKey.BytesMax ? withService : $"{prefix}/#";
    }

    /// <summary>A hashed key has one or two slashes, and an ordinary key has four, so they never collide.</summary>
    public static bool IsHashed(string key) =>
        key.Count('/') is 1 or 2 && key.AsSpan(key.LastIndexOf('/') + 1) is ['#', .. { Length: HashDigits }];

    /// <summary>Returns the bytes of one part of a name; null if no bytes are escaped like this.</summary>
    public static byte[]? Unescape(string part)
    {
        // In a URL, a plus sign would stand for a space.
        var escaped = Encoding.UTF8.GetBytes(part.Replace("+", "%2B", StringComparison.Ordinal));
        var bytes = WebUtility.UrlDecodeToBytes(escaped, 0, escaped.Length);
        return Escape(bytes) == part ? bytes : null;
    }

    /// <exception cref="ArgumentException">The text is not valid Unicode.</exception>
    public static string Escape(string part) => Escape(Strict.GetBytes(part));

    public static string Escape(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder();
        Escape(text, bytes);
        return text.ToString();
    }

    /// <summary>
    /// Keeps printable ASCII except <c>%</c> and <c>/</c>, and all characters from U+00A0. Writes every other byte as
    /// <c>%</c> and two digits. Different inputs have different results.
    /// </summary>
    public static void Escape(StringBuilder text, ReadOnlySpan<byte> bytes)
    {
        Span<char> chars = stackalloc char[2];
        while (!bytes.IsEmpty)
        {
            var valid = Rune.DecodeFromUtf8(bytes, out var rune, out var length) == OperationStatus.Done;
            var plain = rune.IsAscii ? rune.Value is > ' ' and < 0x7F and not '%' and not '/' : rune.Value >= 0xA0;
            if (valid && plain)
            {
                text.Append(chars[..rune.EncodeToUtf16(chars)]);
            }
            else
            {
                foreach (var one in bytes[..length])
                {
                    text.Append('%').Append(Convert.ToHexString([one]));
                }
            }

            bytes = bytes[length..];
        }
    }
}
