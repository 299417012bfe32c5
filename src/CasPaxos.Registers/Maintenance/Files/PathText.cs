using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Reads a path that no shell has seen. It may have quotes, and begin with ~ or a variable, such as $HOME or
/// %USERPROFILE%. Every setting, option, variable and argument that takes a path is read here.
/// </summary>
internal static partial class PathText
{
    private static string Home =>
        Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);

    /// <summary>
    /// Returns the path that was meant. But what exists under the very text wins, because it may hold data. Only an
    /// empty folder loses, and only if the meant path exists.
    /// </summary>
    /// <param name="text">The text.</param>
    /// <param name="from">The folder of relative paths, if it is not the current one.</param>
    [return: NotNullIfNotNull(nameof(text))]
    public static string? Read(string? text, string from = "")
    {
        var meant = Expand(text ?? "");
        if (text is null || meant == text)
        {
            return text;
        }

        // Release 0.5 has kept the backslash of ~\x on all systems.
        var plain = TypedText.Plain(text);
        string[] written = [text, TypedText.Trim(text), plain, plain is ['~', '\\', ..] ? Home + plain[1..] : plain];
        var exists = Path.Exists(Path.Combine(from, meant));
        return Array.Find(written, one => one.Length > 0 && MayHoldData(Path.Combine(from, one))) ?? meant;

        bool MayHoldData(string path) => Path.Exists(path) && !(exists && IsEmptyFolder(path));
    }

    /// <summary>Says why a result of <see cref="Read"/> is no path on this system; null if it is one.</summary>
    public static string? FindMistake(string? path) =>
        OperatingSystem.IsWindows() && path is not null && !Path.Exists(path) ? WindowsPath.FindMistake(path) : null;

    /// <summary>Returns a warning if a result of <see cref="Read"/> is probably not what was meant.</summary>
    /// <param name="name">The setting or option.</param>
    /// <param name="path">The result.</param>
    public static string? FindDoubt(string name, string path)
    {
        var taken = $"{name} is taken exactly as it is written, '{path.ReplaceLineEndings(@"\n")}'";
        return path.Contains("://", StringComparison.Ordinal) ? null
            : FindMistake(path) is { } mistake ? $"{name}: {mistake}"
            : Expand(path) is [_, ..] meant && meant != path
                ? $"{taken}, because data may be there. " + (Path.Exists(meant) && !IsEmptyFolder(meant)
                    ? $"'{meant}' has data too, and is not used. Write the full path of the right one."
                    : $"If you mean '{meant}', move the files there and write that full path.")
            : Placeholder().Match(path) is { Success: true, Value: var part }
                ? $"{taken}, so a folder or file has the name '{part}'. Only ~ or a variable that holds a full path " +
                    "is expanded, and only at the beginning. If you mean another place, write its full path. Move " +
                    "the files there only if it is empty."
            : null;
    }

    private static string Expand(string text)
    {
        var path = OperatingSystem.IsWindows() ? WindowsPath.Repair(TypedText.Plain(text)) : TypedText.Plain(text);
        var start = Start().Match(path);
        var folder = !start.Success ? null
            : start.Groups["user"] is { Success: true, Value: var user }
                ? user is "" || user == Environment.UserName ? Home : null
            : FindVariable(start.Groups["name"].Value);
        if (folder is null || !Path.IsPathRooted(folder))
        {
            return path;
        }

        var rest = path[start.Length..];
        return rest is "" ? folder
            : Path.Join(folder, (rest[0] == '\\' ? rest.Replace('\\', Path.DirectorySeparatorChar) : rest)[1..]);
    }

    /// <summary>One settings file may serve both Linux and Windows, which have two names for the home folder.</summary>
    private static string? FindVariable(string name) =>
        name.ToUpperInvariant() is "HOME" or "USERPROFILE" ? Home : Environment.GetEnvironmentVariable(name);

    private static bool IsEmptyFolder(string path)
    {
        try
        {
            return Directory.Exists(path) && !Directory.EnumerateFileSystemEntries(path).Any();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    [GeneratedRegex(@"^(~(?<user>[\w.-]*)|\$(env:)?(?<name>\w+)|\$\{(?<name>\w+)\}|%(?<name>\w+)%)(?=[/\\]|\z)")]
    private static partial Regex Start();

    [GeneratedRegex(@"(?<=^|[/\\])(~|\$[{(]?[A-Za-z_]|%[A-Za-z_]\w*%)[^/\\]*")]
    private static partial Regex Placeholder();
}
