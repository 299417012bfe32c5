using System.Buffers;

namespace CasPaxos.Registers.Maintenance;

/// <summary>The mistakes in paths that only Windows has.</summary>
internal static class WindowsPath
{
    private static readonly SearchValues<char> Forbidden = SearchValues.Create("<>:|?*");

    /// <summary>
    /// A program gets <c>"C:\my data\"</c> as <c>C:\my data"</c>, because the backslash escapes the quote. PowerShell
    /// 5 writes this itself for a folder that Tab has completed.
    /// </summary>
    public static string Repair(string path) =>
        path is [_, .., '"'] && path.AsSpan().Count('"') == 1 ? $"{path[..^1]}\\" : path;

    /// <summary>Says why Windows cannot have this path; null if it can, or if the text is an address.</summary>
    public static string? FindMistake(string path)
    {
        var names = path.StartsWith(@"\\?\", StringComparison.Ordinal) ? path[4..] : path;
        names = names is [_, ':', .. var rest] ? rest : names;
        return path.Contains("://", StringComparison.Ordinal) ? null
            : path.Contains('"', StringComparison.Ordinal)
                ? $"The path '{path}' has a quote in it. On Windows, a backslash before a closing quote takes the " +
                    "rest of the line into the path. Leave that backslash out."
            : names.AsSpan().IndexOfAny(Forbidden) is >= 0 and var at
                ? $"The path '{path}' has a '{names[at]}', which Windows does not allow in a name. Choose a name " +
                    "without < > : | ? and *."
            : null;
    }
}
