using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;

namespace CasPaxos.Orleans.Validation;

/// <summary>Tells a note in a rule, such as Owner, from a key that is meant to restrict the rule.</summary>
internal static partial class RuleKeys
{
    /// <summary>
    /// True if a key that resembles no setting still reads like a restriction: another word for the keys that the rule
    /// covers, a value that looks like their prefix, or a switch that turns the rule off.
    /// </summary>
    public static bool Restricts(IConfigurationSection key)
    {
        var name = string.Concat(key.Key.Where(char.IsLetterOrDigit));
        var values = key.AsEnumerable().Select(static one => one.Value?.Trim()).OfType<string>();
        var isExtent = Extent().IsMatch(name) && !Approval().IsMatch(name);
        return isExtent || values.Any(value => value.ToUpperInvariant() switch
        {
            "TRUE" or "YES" or "ON" or "1" => Off().IsMatch(name),
            "FALSE" or "NO" or "OFF" or "0" => On().IsMatch(name),
            _ => value is [.., '/' or '*' or ':'] && !value.Contains("://", StringComparison.Ordinal),
        });
    }

    [GeneratedRegex(
        "^(key|grain|state|register)?"
        + "(scope|path|key|namespace|space|folder|root|pattern|filter|match|register|resource|storage)(e?s)?$"
        + "|^grains?$|^(grainid|only|except|exclu|inclu|den[yi]|allow|restrict|limit)"
        + "|state(?!ment)|prefix|startswith|beginswith|appliesto",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Extent();

    /// <summary>Who has agreed to a rule, and how far that has come.</summary>
    [GeneratedRegex(
        "^allowed(by|on|since)$|^(review|approval|ticket|audit)state$",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Approval();

    [GeneratedRegex("^(is)?(disabled?|inactive|readonly|dryrun|revoked)$", RegexOptions.IgnoreCase)]
    private static partial Regex Off();

    [GeneratedRegex("^(is)?(enabled?|active)$", RegexOptions.IgnoreCase)]
    private static partial Regex On();
}
