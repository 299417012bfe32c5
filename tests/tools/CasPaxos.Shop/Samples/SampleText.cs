using System.Collections;
using System.Globalization;

namespace CasPaxos.Shop;

/// <summary>Prints values so that equal texts mean equal values.</summary>
public static class SampleText
{
    /// <summary>Shows all but the trailing zeros of a decimal, which no view keeps.</summary>
    public static string Of(object? value) => value switch
    {
        null => "null",
        string text => $"'{text}'",
        decimal number => number.ToString("G29", CultureInfo.InvariantCulture),
        double or float when Convert.ToDouble(value, CultureInfo.InvariantCulture) == 0 => "0",
        DateTime or DateTimeOffset or TimeOnly => ((IFormattable)value).ToString("O", CultureInfo.InvariantCulture),
        IEnumerable items => $"[{string.Join(", ", items.Cast<object?>().Select(Of))}]",
        Sample or Address or Line or Details => $"{{{string.Join(", ", value.GetType().GetProperties()
            .Select(property => $"{property.Name} {Of(property.GetValue(value))}"))}}}",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    /// <summary>Leaves out what C# ignores when it compares times, because a minimum is any of equal ones.</summary>
    public static string OfValue<T>(T value) => Of(value switch
    {
        DateTime time => time.Ticks,
        DateTimeOffset at => at.UtcTicks,
        _ => (object?)value,
    });
}
