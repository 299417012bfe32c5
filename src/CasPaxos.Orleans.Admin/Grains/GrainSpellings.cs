using System.Globalization;

namespace CasPaxos.Orleans.Storage;

/// <summary>How an operator has written a grain.</summary>
internal enum GrainNotation
{
    /// <summary>As people know it, such as a class name and a decimal number.</summary>
    Any,

    /// <summary>As <see cref="GrainId.ToString()"/> writes it.</summary>
    Exact,

    /// <summary>As in the key of a state. Only this notation can name every grain.</summary>
    Escaped,
}

/// <summary>What one type and one key of an operator may stand for. Pure.</summary>
/// <param name="Types">The types that the text names.</param>
/// <param name="Keys">The keys that it names.</param>
internal sealed record GrainSpellings(GrainType[] Types, IdSpan[] Keys)
{
    /// <summary>Types that it only resembles, in any case and with any type arguments.</summary>
    public string[] SimilarTypes { get; private init; } = [];

    /// <summary>Keys that it only resembles.</summary>
    public IdSpan[] SimilarKeys { get; private init; } = [];

    /// <summary>How Orleans writes the key if it is an integer; null if it is none, or looks the same.</summary>
    public string? Hexadecimal { get; private init; }

    /// <summary>The key as it was typed, which is what a string key would be.</summary>
    private IdSpan[] Typed { get; init; } = [];

    /// <param name="type">Not empty.</param>
    /// <param name="key">Empty for all grains of the type.</param>
    /// <param name="notation">How they are written.</param>
    /// <returns>Null if the text is not in this notation.</returns>
    public static GrainSpellings? Of(string type, string key, GrainNotation notation) => notation switch
    {
        GrainNotation.Any => OfAny(type, key),
        GrainNotation.Exact => new([GrainType.Create(type)], [IdSpan.Create(key)]),
        _ => (GrainStateKey.Unescape(type), GrainStateKey.Unescape(key)) is ({ } typeBytes, { } keyBytes)
            ? new([new GrainType(typeBytes)], [new IdSpan(keyBytes)])
            : null,
    };

    /// <summary>True for a key that Orleans may have written for an integer, with or without an extension.</summary>
    public static bool IsWrittenInteger(string key) => key.Split('+')[0] is var digits
        && long.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number)
        && $"{GrainIdKeyExtensions.CreateIntegerKey(number)}" == digits;

    /// <summary>Returns what a number stands for in a type with such keys.</summary>
    public GrainSpellings For(KeyForm kind) => Hexadecimal is null ? this : kind switch
    {
        KeyForm.Text => this with { Keys = Typed, Hexadecimal = null },

        // If the grain with that integer has data too, the type may have both kinds of keys.
        KeyForm.ProbablyText => this with { Keys = Typed, SimilarKeys = [.. SimilarKeys, .. Keys], Hexadecimal = null },

        // Nobody can have copied -5 or 007 from what Orleans writes.
        KeyForm.Integer when !IsWrittenInteger($"{SimilarKeys[0]}".Trim()) => this with { Hexadecimal = null },
        _ => this,
    };

    public bool Fits(GrainType type) => Types.Contains(type)
        || SimilarTypes.Contains($"{type}".Split('`')[0], StringComparer.OrdinalIgnoreCase);

    private static GrainSpellings OfAny(string type, string key)
    {
        var line = key.TrimEnd('\r', '\n');
        var plus = line.IndexOf('+', Math.Min(1, line.Length));
        var (head, extension) = plus < 0 ? (line, "") : (line[..plus], line[plus..]);
        var isNumber = long.TryParse(head, CultureInfo.InvariantCulture, out var number);
        var written = Guid.TryParse(head, out var guid) ? $"{GrainIdKeyExtensions.CreateGuidKey(guid)}{extension}"
            : isNumber ? $"{GrainIdKeyExtensions.CreateIntegerKey(number)}{extension}"
            : line;

        // Whoever types 10 may mean the number, so the grain that Orleans writes as 10 is only similar.
        var isAmbiguous = isNumber && written != line;
        string[] keys = isAmbiguous ? [written] : [key, line, written];
        IdSpan[] unescaped = GrainStateKey.Unescape(line) is { } bytes ? [new IdSpan(bytes)] : [];
        return new([GrainType.Create(type), GrainType.Create(NameClass(type))], [.. keys.Select(IdSpan.Create)])
        {
            SimilarTypes = FindSimilar(type),
            SimilarKeys = [IdSpan.Create(line), IdSpan.Create(line.Trim().Trim('"', '\'')), .. unescaped],
            Hexadecimal = isAmbiguous ? written : null,
            Typed = [IdSpan.Create(key), IdSpan.Create(line)],
        };
    }

    private static string[] FindSimilar(string type)
    {
        if (type.Contains('[', StringComparison.Ordinal))
        {
            return []; // It has its type arguments.
        }

        var name = Uri.UnescapeDataString(type).Split('`', '<')[0];
        var className = name[(name.LastIndexOfAny(['.', '+']) + 1)..];
        return className switch
        {
            ['I', >= 'A' and <= 'Z', ..] => [name, NameClass(className), NameClass(className[1..])],
            [>= 'A' and <= 'Z', ..] => [name, NameClass(className)],
            _ => [name],
        };
    }

    /// <summary>By default, Orleans calls the class AccountGrain "account".</summary>
    private static string NameClass(string name) =>
        (name is [_, .., 'G', 'r', 'a', 'i', 'n'] ? name[..^"Grain".Length] : name).ToLowerInvariant();
}
