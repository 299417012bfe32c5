using System.Runtime.CompilerServices;
using CasPaxos.Registers;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Validation;

/// <summary>
/// The settings that had no effect on an options object, or a surprising one. They are logged when a silo or client
/// starts. Only a refusal stops it: a settings file may be shared with other versions and other programs.
/// </summary>
/// <remarks>They are kept beside the object, because the code that binds options has no logger.</remarks>
internal static partial class SettingsWarnings
{
    /// <summary>The category of the log.</summary>
    public const string Category = "CasPaxos.Settings";

    private static readonly ConditionalWeakTable<object, SortedSet<string>> Warnings = [];

    private static readonly ConditionalWeakTable<object, SortedDictionary<string, Func<bool>>> Refusals = [];

    /// <summary>Adds a warning while the options are built. One that was added before has no effect.</summary>
    public static void Add(object options, string warning) =>
        Warnings.GetValue(options, static _ => new(StringComparer.Ordinal)).Add(MessageText.Shorten(warning));

    /// <summary>Adds a mistake that stops the start if it still applies after the application's code has run.</summary>
    public static void AddRefusal(object options, string message, Func<bool> applies) =>
        Refusals.GetValue(options, static _ => new(StringComparer.Ordinal))[message] = applies;

    public static IEnumerable<string> FindRefusals(object options) => Refusals.TryGetValue(options, out var refusals)
        ? refusals.Where(static one => one.Value()).Select(static one => one.Key)
        : [];

    /// <summary>
    /// Warns of a secret that has a title or a second secret in it. It cannot be cleaned, because other parties may
    /// use all of the same file.
    /// </summary>
    public static void AddForSecrets(object options)
    {
        foreach (var list in SettingsBinder.ListsOf(options.GetType()))
        {
            if (list.Name.EndsWith("Secrets", StringComparison.Ordinal)
                && list.GetValue(options) is IEnumerable<string?> secrets
                && secrets.Any(static secret => secret.AsSpan().Trim().ContainsAny('\r', '\n')))
            {
                Add(
                    options,
                    $"A secret in {list.Name} has several lines. They count as one secret, titles and comments " +
                    "included, so each party needs exactly this text. Keep one secret alone in each file.");
            }
        }
    }

    public static IEnumerable<string> Of(object options) => Warnings.TryGetValue(options, out var found) ? found : [];

    public static void Log(object options, ILogger logger)
    {
        foreach (var warning in Of(options))
        {
            LogIgnored(logger, warning);
        }
    }

    [LoggerMessage(6100, LogLevel.Warning, "{Warning}")]
    private static partial void LogIgnored(ILogger logger, string warning);
}
