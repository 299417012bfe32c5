using System.Globalization;
using System.Numerics;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Converts a stored floating-point number to the decimal that it stands for. A cast would keep its binary error, so
/// that a price of 19.99 became 19.989999999999998436805981328.
/// </summary>
internal static class Decimals
{
    /// <summary>Keeps 15 digits of a double, and 7 of a smaller type.</summary>
    /// <returns>Null if it is no number, or too large.</returns>
    public static decimal? TryRound<T>(T number)
        where T : INumber<T>
    {
        var culture = CultureInfo.InvariantCulture;
        var digits = double.CreateChecked(number).ToString(number is double ? "G15" : "G7", culture);
        return decimal.TryParse(digits, NumberStyles.Float, culture, out var rounded) ? rounded : null;
    }

    /// <exception cref="OverflowException">It is no number, or too large.</exception>
    public static decimal Round<T>(T number)
        where T : INumber<T> => TryRound(number) ?? decimal.CreateChecked(number);
}
