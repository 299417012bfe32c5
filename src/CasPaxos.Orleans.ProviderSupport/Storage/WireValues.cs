using System.Globalization;
using System.Net;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;

namespace CasPaxos.Orleans.Storage;

/// <summary>Decodes the common values of .NET and Orleans into the forms that the JSON serializer gives them.</summary>
internal static class WireValues
{
    private const string TimeFormat = "yyyy-MM-ddTHH:mm:ss.FFFFFFFK";

    private static readonly Dictionary<string, Func<WireField, object?>> Decoders = new()
    {
        ["SByte"] = one => Integer<sbyte>(one),
        ["Int16"] = one => Integer<short>(one),
        ["Int32"] = one => Integer<int>(one),
        ["Int64"] = one => Integer<long>(one),
        ["Int128"] = one => Integer<Int128>(one),
        ["Byte"] = one => Integer<byte>(one),
        ["UInt16"] = one => Integer<ushort>(one),
        ["UInt32"] = one => Integer<uint>(one),
        ["UInt64"] = one => Integer<ulong>(one),
        ["UInt128"] = one => Integer<UInt128>(one),
        ["BigInteger"] = When(WireKind.Bytes, one => new BigInteger(one.Bytes.Span)),
        ["Boolean"] = When(WireKind.Number, one => one.Number <= 1 ? one.Number == 1 : null),
        ["Char"] = When(WireKind.Number, one => Rune.IsValid((uint)one.Number) ? $"{(char)one.Number}" : null),
        ["Half"] = When(WireKind.Number, one => BitConverter.UInt16BitsToHalf((ushort)one.Number)),
        ["Single"] = When(WireKind.Fixed32, one => BitConverter.UInt32BitsToSingle((uint)one.Number)),
        ["Double"] = When(WireKind.Fixed64, one => BitConverter.UInt64BitsToDouble(one.Number)),
        ["Decimal"] = one => one.Bytes.Length == 16
            && MemoryMarshal.Cast<byte, int>(one.Bytes.Span) is [var flags, var high, var low, var middle]
                ? new decimal([low, middle, high, flags])
                : null,
        ["String"] = Text,
        ["Byte[]"] = When(WireKind.Bytes, one => Convert.ToBase64String(one.Bytes.Span)),
        ["Guid"] = one => one.Bytes.Length == 16 ? $"{new Guid(one.Bytes.Span)}" : null,
        ["DateTime"] = When(WireKind.Fixed64, one => Format(DateTime.FromBinary((long)one.Number), TimeFormat)),
        ["TimeSpan"] = When(WireKind.Fixed64, one => Format(new TimeSpan((long)one.Number), "c")),
        ["DateOnly"] = When(WireKind.Fixed32, one => Format(DateOnly.FromDayNumber((int)one.Number), "O")),
        ["TimeOnly"] = When(WireKind.Fixed64, one => Format(new TimeOnly((long)one.Number), "HH:mm:ss.FFFFFFF")),
        ["DateTimeOffset"] = one => one.Groups is [[{ Kind: WireKind.Fixed64 } at, { Kind: WireKind.Fixed64 } offset]]
            ? Format(new DateTimeOffset((long)at.Number, new((long)offset.Number)), TimeFormat)
            : null,
        ["Uri"] = InnerText,
        ["CultureInfo"] = InnerText,
        ["Type"] = one => one.Groups is [[_, { Id: 1 } name]] ? Text(name) : null,
        ["Version"] = one => one.Groups is [{ Count: 4 } parts] && parts.TrueForAll(part => Integer<int>(part) != null)
            ? string.Join('.', parts.Select(Integer<int>).Where(part => part >= 0))
            : null,
        ["IPAddress"] = Address,
        ["IPEndPoint"] = one => one.Groups is [[var host, .. var port]] && Address(host.Content) is { } address
            ? new JsonObject { ["Address"] = address, ["Port"] = port.FirstOrDefault()?.Number ?? 0 }
            : null,
        ["GrainId"] = Grain,
        ["GrainReference"] = one => one.Groups is [[var id, { Groups: [[var type]] }]] && Grain(id) is { } grain
            ? new JsonObject { ["Id"] = grain, ["Interface"] = IdText(type) }
            : null,
    };

    public static bool Knows(string type) => Decoders.ContainsKey(type);

    /// <returns>
    /// A text, a flag, a <see cref="BigInteger"/> for any integer, another number, or a <see cref="JsonObject"/>; null
    /// if the field has no value of this type.
    /// </returns>
    public static object? TryDecode(WireField field, string type)
    {
        try
        {
            return Decoders.GetValueOrDefault(type)?.Invoke(field);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private static Func<WireField, object?> When(WireKind kind, Func<WireField, object?> decode) =>
        field => field.Kind == kind ? decode(field) : null;

    private static BigInteger? Integer<T>(WireField field)
        where T : IBinaryInteger<T>, IMinMaxValue<T>
    {
        var isSigned = T.IsNegative(T.MinValue);
        BigInteger? value = field.Kind switch
        {
            WireKind.Number when isSigned => new BigInteger((long)(field.Number >> 1) ^ -(long)(field.Number & 1)),
            WireKind.Fixed32 when isSigned => new BigInteger((int)field.Number),
            WireKind.Fixed64 when isSigned => new BigInteger((long)field.Number),
            WireKind.Number or WireKind.Fixed32 or WireKind.Fixed64 => new BigInteger(field.Number),
            WireKind.Bytes when field.Bytes.Length == 16 => new BigInteger(field.Bytes.Span, isUnsigned: !isSigned),
            _ => null,
        };
        var fits = value >= BigInteger.CreateChecked(T.MinValue) && value <= BigInteger.CreateChecked(T.MaxValue);
        return fits ? value : null;
    }

    private static string Format<T>(T value, string format)
        where T : IFormattable => value.ToString(format, CultureInfo.InvariantCulture);

    private static string? Text(WireField field) => field.Kind == WireKind.Bytes && Utf8.IsValid(field.Bytes.Span)
        ? Encoding.UTF8.GetString(field.Bytes.Span)
        : null;

    private static string? InnerText(WireField field) =>
        field.Groups is [[{ Id: 0 } text]] ? Text(text.Content) : null;

    private static string? Address(WireField field) =>
        field.Bytes.Length is 4 or 16 ? $"{new IPAddress(field.Bytes.Span)}" : null;

    private static JsonObject? Grain(WireField field) =>
        field.Groups is [[{ Groups: [[var first]] }, var second]]
        && (IdText(first), IdText(second)) is ({ } type, { } key)
            ? new() { ["Type"] = type, ["Key"] = key }
            : null;

    /// <summary>A part of a grain's id begins with its hash. Orleans has two codecs for it.</summary>
    private static string? IdText(WireField field) => field switch
    {
        { Groups: [[_, var bytes]] } => Encoding.UTF8.GetString(bytes.Content.Bytes.Span),
        { Kind: WireKind.Bytes, Bytes.IsEmpty: true } => "",
        { Kind: WireKind.Bytes } => Encoding.UTF8.GetString(field.Bytes.Span[sizeof(int)..]),
        _ => null,
    };
}
