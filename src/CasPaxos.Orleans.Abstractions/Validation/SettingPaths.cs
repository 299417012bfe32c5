using System.Reflection;
using System.Text.RegularExpressions;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Validation;

/// <summary>Reads the settings that take a path. The end of a setting's name marks them.</summary>
internal static partial class SettingPaths
{
    public static bool IsPath(PropertyInfo setting) =>
        setting.PropertyType == typeof(string) && PathName().IsMatch(setting.Name);

    public static string Read(PropertyInfo setting, string text, Action<string> warn)
    {
        var path = PathText.Read(text);
        if (PathText.FindDoubt(setting.Name, path) is { } doubt)
        {
            warn(doubt);
        }

        return path;
    }

    /// <summary>Reads the paths that code or .NET's binder has set. Reading a path twice changes nothing.</summary>
    public static void ReadAll(object options)
    {
        foreach (var setting in SettingsBinder.SettingsOf(options.GetType()).Where(IsPath))
        {
            if (setting.GetValue(options) is string text)
            {
                setting.SetValue(options, Read(setting, text, warning => SettingsWarnings.Add(options, warning)));
            }
        }
    }

    [GeneratedRegex("(Directory|Path|File|^ContinuousBackup)$")]
    private static partial Regex PathName();
}
