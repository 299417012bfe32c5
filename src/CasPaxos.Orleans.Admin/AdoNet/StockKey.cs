using System.Buffers.Binary;
using System.Text;

namespace CasPaxos.Orleans.Admin;

/// <summary>The kind of a grain type's keys.</summary>
internal enum KeyKind
{
    /// <summary>IGrainWithStringKey.</summary>
    String,

    /// <summary>IGrainWithStringKey, with keys that look like numbers or Guids only in lower case.</summary>
    StringLower,

    /// <summary>IGrainWithStringKey, with keys that look like numbers or Guids only in upper case.</summary>
    StringUpper,

    /// <summary>IGrainWithIntegerKey.</summary>
    Integer,

    /// <summary>IGrainWithIntegerCompoundKey.</summary>
    IntegerAndString,

    /// <summary>IGrainWithGuidKey.</summary>
    Guid,

    /// <summary>IGrainWithGuidCompoundKey.</summary>
    GuidAndString,
}

/// <summary>The result of comparing a row's key with a kind of keys. Closed.</summary>
internal closed record KeyMatch
{
    /// <summary>The row has exactly this key.</summary>
    public sealed record Fits(IdSpan Key) : KeyMatch;

    /// <summary>The row may have one of several keys.</summary>
    public sealed record CannotTell(string Reason) : KeyMatch;

    /// <summary>The row has no key of this kind.</summary>
    public sealed record Differs(string Reason) : KeyMatch;
}

/// <summary>The key of a grain, as Orleans' ADO.NET storage stores it.</summary>
/// <param name="N0">The first half of a Guid, or 0.</param>
/// <param name="N1">The second half of a Guid, or an integer, or 0.</param>
/// <param name="Extension">The part after a Guid or an integer, or a whole text key; null for none.</param>
/// <param name="Hash">The hash of all these parts. It shows whether the number is a Guid or an integer.</param>
/// <remarks>
/// The storage converts each key that can be read as a Guid into a Guid, and each key that can be read as a hexadecimal
/// integer into an integer. This includes text keys: <c>012</c>, <c>ada</c> and <c>0C+x</c> lose their zeros and their
/// case, and a Guid loses its case. Some different keys then differ only in their hash, such as <c>x</c> and
/// <c>0+x</c>.
/// </remarks>
internal readonly record struct StockKey(long N0, long N1, string? Extension, int Hash)
{
    private static readonly GrainType Any = GrainType.Create("any");

    /// <summary>Converts a key as the storage does.</summary>
    public static StockKey Of(IdSpan key, StockHasher hasher = StockHasher.Default)
    {
        var grain = GrainId.Create(Any, key);
        Span<byte> bytes = stackalloc byte[16];
        if (grain.TryGetGuidKey(out var guid, out var extension))
        {
            guid.TryWriteBytes(bytes);
            return new StockKey(
                BinaryPrimitives.ReadInt64LittleEndian(bytes),
                BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
                extension,
                HashOf(bytes, extension, hasher));
        }

        if (grain.TryGetIntegerKey(out var integer, out extension))
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes, integer);
            return new StockKey(0, integer, extension, HashOf(bytes[..8], extension, hasher));
        }

        // Orleans 3 took a text for the integer 0 with an extension.
        var text = key.ToString();
        return new StockKey(0, 0, text, HashOf(new byte[hasher == StockHasher.Orleans3 ? 8 : 0], text, hasher));
    }

    /// <summary>Finds the original key, if it was of this kind.</summary>
    /// <param name="kind">The kind of the grain type's keys.</param>
    /// <param name="hasher">The hasher of the row. The hash of an unknown one is not used.</param>
    /// <param name="digits">The width to which texts that look like numbers are padded; null if it is unknown.</param>
    public KeyMatch Match(KeyKind kind, StockHasher hasher, int? digits = null) => kind switch
    {
        KeyKind.String => MatchText(hasher, null, digits),
        KeyKind.StringLower => MatchText(hasher, char.ToLowerInvariant, digits),
        KeyKind.StringUpper => MatchText(hasher, char.ToUpperInvariant, digits),
        KeyKind.Integer or KeyKind.IntegerAndString => MatchPlain(
            N0 == 0 ? IntegerText : null, kind == KeyKind.IntegerAndString, "integer", hasher),
        _ => MatchPlain(GuidText, kind == KeyKind.GuidAndString, "Guid", hasher),
    };

    /// <summary>True if a hasher gives this hash to a key of any kind.</summary>
    public bool HasHashOf(StockHasher hasher) => IsText(hasher) || IsOf(IntegerText, hasher) || IsOf(GuidText, hasher);

    /// <inheritdoc/>
    public override string ToString() => $"grainidn0 {N0}, grainidn1 {N1}, " +
        (Extension is null ? "no extension" : $"extension '{Extension}'");

    private string IntegerText => $"{N1:X}{Tail}";

    private string GuidText
    {
        get
        {
            Span<byte> bytes = stackalloc byte[16];
            BinaryPrimitives.WriteInt64LittleEndian(bytes, N0);
            BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], N1);
            return $"{new Guid(bytes):N}{Tail}";
        }
    }

    private string Tail => Extension is null ? "" : $"+{Extension}";

    /// <summary>Matches keys of integers and Guids, which have only one text form.</summary>
    private KeyMatch MatchPlain(string? text, bool extended, string name, StockHasher hasher)
    {
        // Orleans creates no compound key with a blank extension.
        if (extended ? string.IsNullOrWhiteSpace(Extension) : Extension is not null)
        {
            return new KeyMatch.Differs(extended ? "it has no extension" : "it has an extension");
        }

        return text is not null && IsOf(text, hasher)
            ? Fit(text)
            : new KeyMatch.Differs($"it is not a key of kind {name}, by its hash");
    }

    /// <summary>Finds the only text that the row can represent.</summary>
    /// <param name="hasher">See <see cref="Match"/>.</param>
    /// <param name="letter">
    /// Converts the letters of numbers and Guids to the application's case; null if it uses both.
    /// </param>
    /// <param name="digits">See <see cref="Match"/>.</param>
    private KeyMatch MatchText(StockHasher hasher, Func<char, char>? letter, int? digits)
    {
        var isText = IsText(hasher);
        if (isText && hasher != StockHasher.Default)
        {
            return Fit(Extension!); // It could also be 0+x or 00+x, but this is more likely.
        }

        var isGuid = IsOf(GuidText, hasher);
        var isInteger = N0 == 0 && IsOf(IntegerText, hasher);
        var padded = IntegerText.PadLeft((digits ?? 0) + Tail.Length, '0');
        return (isText, isGuid, isInteger) switch
        {
            (true, false, false) => Fit(Extension!),
            (false, true, false) when Written(GuidText, letter) is { } text => Fit(text),
            (false, false, true) when digits is not null && IsOf(padded, hasher)
                && Written(padded, letter) is { } text => Fit(text),
            (false, true, false) => new KeyMatch.CannotTell(
                $"'{GuidText}' looks like a Guid, and the table does not show which letters were in upper case. " +
                "Name the case with string-lower or string-upper"),
            (false, false, true) => new KeyMatch.CannotTell(
                $"'{IntegerText}' looks like a number, and the table shows neither leading zeros nor which letters " +
                "were in upper case. Name both: string-lower/5 for keys such as 01234, and string-lower/1 if no " +
                "key has a leading zero"),
            (false, false, false) => new KeyMatch.Differs("it is not a text key, by its hash"),
            _ => new KeyMatch.CannotTell($"it may be the text '{Extension}', '{IntegerText}' or '{GuidText}'"),
        };
    }

    /// <summary>
    /// The number with its letters in the application's case; null if that is unknown, and it has letters. The
    /// extension keeps its own case.
    /// </summary>
    private string? Written(string text, Func<char, char>? letter) =>
        letter is not null ? string.Concat(text[..^Tail.Length].Select(letter)) + Tail
        : text[..^Tail.Length].All(char.IsAsciiDigit) ? text
        : null;

    private static KeyMatch.Fits Fit(string text) => new(IdSpan.Create(text));

    private bool IsText(StockHasher hasher) => !string.IsNullOrEmpty(Extension) && IsOf(Extension, hasher);

    private bool IsOf(string text, StockHasher hasher)
    {
        var other = Of(IdSpan.Create(text), hasher);
        return this == (hasher == StockHasher.Other ? other with { Hash = Hash } : other);
    }

    private static int HashOf(ReadOnlySpan<byte> number, string? extension, StockHasher hasher)
    {
        byte[] bytes = [.. number, .. Encoding.UTF8.GetBytes(extension ?? "")];
        bytes.AsSpan().Reverse();
        return StockHash.Of(bytes, hasher);
    }
}
