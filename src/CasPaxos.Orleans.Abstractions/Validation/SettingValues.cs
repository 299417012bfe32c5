using System.Globalization;
using System.Reflection;
using CasPaxos.Registers;
using Microsoft.Extensions.Configuration;

namespace CasPaxos.Orleans.Validation;

/// <summary>
/// Rewrites values such as 6h or 4MiB in the form that .NET's binder takes. A value that the binder can read keeps its
/// meaning, but an ambiguous time is refused. The end of a setting's name marks a path or a number of days, and the
/// word Bytes marks a size.
/// </summary>
/// <param name="warn">Gets each warning.</param>
/// <param name="refuse">Gets the message for each value that cannot be read. That value is then left out.</param>
internal sealed class SettingValues(Action<string> warn, Action<string> refuse)
{
    /// <summary>A longer text is not quoted, because it may be a misplaced secret.</summary>
    private const int QuotedLengthMax = 31;

    private const string TimeExamples = "500ms, 30s, 20m, 6h or 7d";

    /// <summary>Returns a copy of a section with values for the binder.</summary>
    public IConfiguration Read(IConfiguration section, Type options)
    {
        var changes = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var (key, _, setting) in SettingsBinder.Match(section, options))
        {
            if (setting is not null && key.Value is { } text && Read(key, setting) is var read && read != text)
            {
                changes[key.Path] = read;
            }
        }

        return section.With(changes);
    }

    private string? Read(IConfigurationSection key, PropertyInfo setting)
    {
        var type = Nullable.GetUnderlyingType(setting.PropertyType) ?? setting.PropertyType;
        if (!type.IsValueType)
        {
            return SettingPaths.IsPath(setting) ? SettingPaths.Read(setting, key.Value!, warn) : key.Value;
        }

        var text = TypedText.Plain(key.Value!);
        if (type == typeof(TimeSpan) && text.Length > 0)
        {
            return !setting.IsDefined(typeof(MayBeNeverAttribute)) ? ReadDuration(key, text, TimeExamples)
                : text.Equals("never", StringComparison.OrdinalIgnoreCase) ? $"{TimeSpan.Zero}"
                : ReadDuration(key, text, "30d, 12h or 20m, or else never");
        }

        return CanBind(key, setting.PropertyType) ? key.Value
            : type == typeof(TimeSpan) ? ReadDuration(key, text, TimeExamples)
            : type == typeof(int) ? ReadNumber(key, setting.Name, int.MaxValue)
            : type == typeof(long) ? ReadNumber(key, setting.Name, long.MaxValue)
            : type == typeof(bool) ? ReadBoolean(key, text)
            : type == typeof(Guid) ? Guid.TryParse(text, out _) ? text : Refuse(key, "a GUID")
            : !type.IsEnum || Enum.TryParse(type, text, ignoreCase: true, out _) ? text
            : Refuse(key, $"one of {string.Join(", ", Enum.GetNames(type))}");
    }

    private string? ReadDuration(IConfigurationSection key, string text, string examples)
    {
        var doubt = DurationText.FindDoubt(text);
        return doubt is null && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out _) ? text
            : DurationText.Read(text)?.ToString() ?? Refuse(key, $"a time with its unit, such as {examples}", doubt);
    }

    private string? ReadNumber(IConfigurationSection key, string name, long max)
    {
        var (number, kind) =
            name.Contains("Bytes", StringComparison.Ordinal)
                ? (SizeText.Read(key.Value!), "a number of bytes, or a size such as 512KiB, 4MiB or 1GB")
            : name.EndsWith("Days", StringComparison.Ordinal)
                ? (ReadDays(key.Value!), "a whole number of days, such as 14 or 14d")
            : (NumberText.Read(key.Value!), "a whole number, such as 1000");
        return number is null ? Refuse(key, kind)
            : number > max || number < -max ? Refuse(key, $"0 to {max}")
            : number.Value.ToString(CultureInfo.InvariantCulture);

        static long? ReadDays(string text) => DurationText.Read(text) is { } time && double.IsInteger(time.TotalDays)
            ? time.Days
            : NumberText.Read(text);
    }

    private string? ReadBoolean(IConfigurationSection key, string text) => text.ToUpperInvariant() switch
    {
        "TRUE" or "YES" or "ON" or "1" => bool.TrueString,
        "FALSE" or "NO" or "OFF" or "0" => bool.FalseString,
        _ => Refuse(key, "true or false"),
    };

    private string? Refuse(IConfigurationSection key, string expected, string? advice = null)
    {
        var text = TypedText.Plain(key.Value!);
        refuse($"{key.Path} {(text.Length > QuotedLengthMax ? "" : $"is '{text}', but ")}must be {expected}.{advice}");
        return null;
    }

    private static bool CanBind(IConfigurationSection key, Type type)
    {
        try
        {
            _ = key.Get(type);
            return true;
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }
}
