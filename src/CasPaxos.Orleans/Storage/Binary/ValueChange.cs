using System.Numerics;

namespace CasPaxos.Orleans.Storage;

/// <summary>Decides whether Orleans reads a stored value as the same value, after its type has changed. Pure.</summary>
internal static class ValueChange
{
    private static readonly string[] Fractions = ["Single", "Double", "Decimal"];

    public static bool Keeps(WireField field, ShapeType stored, ShapeType present)
    {
        if (stored.Name == present.Name)
        {
            return true;
        }

        var read = WireValues.TryDecode(field, present.Name);

        // Format 1 lists the private members of Orleans' ids.
        if (stored.Kind == ShapeKind.Unknown || (stored is { IsFirstFormat: true, Kind: ShapeKind.Members }
            && present.Name is nameof(GrainId) or nameof(GrainReference)))
        {
            return read is not null
                || (present.Name, field.Kind) is ("Type", WireKind.Fields) or ("Char", WireKind.Number)
                || Array.Exists(Fractions, name => Converts(WireValues.TryDecode(field, name), present.Name));
        }

        var value = WireValues.TryDecode(field, stored.Name);
        return value is BigInteger ? value.Equals(read) : Converts(value, present.Name);
    }

    /// <summary>True if the stored number of an enum now means another constant. A new name is no change.</summary>
    public static bool IsRenumbered(WireField field, ShapeType stored, ShapeType present)
    {
        if (stored.Constants.Count == 0 || WireValues.TryDecode(field, stored.Name) is not BigInteger decoded)
        {
            return false;
        }

        var number = Int128.CreateTruncating(decoded);
        var isCombined = !stored.Constants.ContainsValue(number);
        var isFlags = present.Runtime!.IsDefined(typeof(FlagsAttribute), inherit: false);
        return stored.Constants.Any(one => present.Constants.TryGetValue(one.Key, out var now) && now != one.Value
            && (Means(one.Value) || Means(now)));

        // A constant such as All grows with each new flag, and the stored flags keep their meaning.
        bool Means(Int128 constant) => number != 0 && (isFlags || isCombined)
            ? Int128.IsPow2(constant) && (number & constant) != 0
            : constant == number;
    }

    /// <summary>Returns the decimal for a stored floating-point number; null for any other field.</summary>
    public static decimal? FindDecimal(WireField field, ShapeType stored) =>
        (WireValues.TryDecode(field, "Double") ?? WireValues.TryDecode(field, "Single")
            ?? WireValues.TryDecode(field, stored.Name)) switch // Only the shape tells a Half from an integer.
        {
            double number => Decimals.TryRound(number),
            float number => Decimals.TryRound(number),
            System.Half number => Decimals.TryRound(number),
            _ => null,
        };

    /// <summary>Orleans converts between these types, and rounds without a word.</summary>
    private static bool Converts(object? value, string type) => value switch
    {
        System.Half number => Converts(number, type),
        float number => Converts(number, type),
        double number => Converts(number, type),
        decimal number => number == type switch
        {
            "Half" => Decimals.TryRound((System.Half)number),
            "Single" => Decimals.TryRound((float)number),
            "Double" => Decimals.TryRound((double)number),
            "Decimal" => number,
            _ => null,
        },
        _ => false,
    };

    private static bool Converts<T>(T value, string type)
        where T : INumber<T> => type switch
        {
            "Half" => value.Equals(T.CreateSaturating(System.Half.CreateSaturating(value))),
            "Single" => value.Equals(T.CreateSaturating(float.CreateSaturating(value))),
            "Double" => value.Equals(T.CreateSaturating(double.CreateSaturating(value))),
            "Decimal" => Decimals.TryRound(value) is { } rounded && value.Equals(T.CreateSaturating(rounded)),
            _ => false,
        };
}
