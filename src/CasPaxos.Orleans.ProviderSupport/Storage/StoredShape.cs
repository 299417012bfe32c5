using System.Collections.Concurrent;
using System.Text;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// The shape in a binary record: the types as they were when the payload was written. It is UTF-8, with one
/// <see cref="ShapeLine"/> for the state's type, and one for each type that the payload names.
/// </summary>
internal sealed class StoredShape
{
    private const int CachedLinesMax = 1000;

    private static readonly ConcurrentDictionary<string, ShapeType> Cache = [];

    /// <summary>The lines of Orleans' well-known types, by their ids, which are part of its wire format.</summary>
    private static readonly ShapeType[] WellKnown = Array.ConvertAll(
        [
            "?", "Int32", "String", "Boolean", "Int16", "Int64", "SByte", "UInt32", "UInt16", "UInt64", "Byte",
            "Single", "Double", "Decimal", "Char", "Guid", "DateTime", "TimeSpan", "DateTimeOffset", "?", "?", "?",
            "Byte[]", "[1 ?", "[1 Char", "[1 Int32", "[1 String", "Type", "DateOnly", "TimeOnly", "Int32", "Uri",
            "Version", "IPAddress", "IPEndPoint", "?", "?", "Int128", "UInt128", "Half",
        ],
        static (string line) => ShapeLine.Parse($"{line} #2"));

    private readonly ShapeType[] _lines;

    /// <param name="shape">The bytes; empty if nothing is known.</param>
    /// <param name="isShared">False if the caller will change the types.</param>
    public StoredShape(ReadOnlySpan<byte> shape, bool isShared = true) => _lines =
        [.. Encoding.UTF8.GetString(shape).Split('\n').Select(line => isShared ? Share(line) : ShapeLine.Parse(line))];

    public ShapeType Root => _lines[0];

    /// <summary>Returns the type that has written a field.</summary>
    public ShapeType Resolve(WireTypeName? header, ShapeType declared) => header switch
    {
        null => declared,

        // An enum without a codec of its own has the header of its number.
        _ when declared.Constants.Count > 0 => declared,
        { WellKnownId: { } id } =>
            declared.Derived.GetValueOrDefault(id) ?? WellKnown.ElementAtOrDefault((int)id) ?? ShapeType.Unknown,
        _ => _lines.ElementAtOrDefault(header.Number) ?? ShapeType.Unknown,
    };

    private static ShapeType Share(string line)
    {
        if (Cache.TryGetValue(line, out var known))
        {
            return known;
        }

        if (Cache.Count >= CachedLinesMax)
        {
            Cache.Clear();
        }

        return Cache.GetOrAdd(line, ShapeLine.Parse);
    }
}
