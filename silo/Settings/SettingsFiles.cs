using System.Text;
using System.Text.Json;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Silo;

/// <summary>Explains why .NET cannot read a settings file. It quotes no value, because that may be a secret.</summary>
internal static class SettingsFiles
{
    private const string Names = "appsettings*.json";

    /// <summary>Checks the files beside the program, which .NET reads by itself and without a limit.</summary>
    /// <exception cref="SettingsException">A file is too large.</exception>
    public static void CheckSizes(string folder)
    {
        if (new DirectoryInfo(folder).EnumerateFiles(Names)
            .Select(static file => file.ResolveLinkTarget(returnFinalTarget: true) as FileInfo ?? file)
            .FirstOrDefault(static file => file is { Exists: true, Length: > SmallFile.DocumentBytesMax })
            is { } large)
        {
            throw new SettingsException([$"{large}: {new FileTooLargeException(SmallFile.DocumentBytesMax).Message}"]);
        }
    }

    /// <summary>Returns the file, the place of the mistake and the remedy, as far as they can be found.</summary>
    public static string Explain(Exception failure)
    {
        try
        {
            // .NET names the file only in its message.
            var path = new[] { Environment.CurrentDirectory, AppContext.BaseDirectory }
                .SelectMany(static folder => Directory.EnumerateFiles(folder, Names))
                .FirstOrDefault(file => failure.Message.Contains($"'{file}'", StringComparison.Ordinal));
            return path is null ? ConsoleText.Describe(failure)
                : Explain(path, SmallFile.ReadText(path, SmallFile.DocumentBytesMax), failure);
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return ConsoleText.Describe(failure);
        }
    }

    /// <summary>Does the same for a file whose text is known.</summary>
    public static string Explain(string path, string text, Exception failure)
    {
        if (failure is FileTooLargeException)
        {
            return $"{path}: {failure.Message}";
        }

        if (string.IsNullOrWhiteSpace(text))
        {
            return $"{path} is empty. Write the settings into it, or {{}} if they all come from elsewhere.";
        }

        if (text.Contains('\0', StringComparison.Ordinal))
        {
            return $"{path} is not UTF-8 text. Save it as UTF-8.";
        }

        var cause = failure.GetBaseException();
        if (cause is not JsonException { LineNumber: { } number, BytePositionInLine: { } bytes })
        {
            return $"{path}: {cause.Message}"; // A key is there twice, or the file holds no object.
        }

        var line = Encoding.UTF8.GetBytes(text.Split('\n').ElementAtOrDefault((int)number) ?? "");
        var at = (int)Math.Min(bytes, line.Length);
        var (before, rest) = (Encoding.UTF8.GetString(line[..at]), Encoding.UTF8.GetString(line[at..]));
        return $"{path} is not valid JSON at line {number + 1}, column {before.Length + 1}. {Advise(before, rest)}";
    }

    private static string Advise(string before, string rest) => (before, rest) switch
    {
        (_, [>= '\u2018' and <= '\u201F' or '\u00AB' or '\u00BB' or '\'', ..]) => "Use straight double quotes.",
        ([.., '\\'], _) => @"Write each backslash twice, as in C:\\data, or use slashes.",
        (_, ['#', ..]) => "Begin a comment with //.",
        (_, [> '\u007F' and var sign, ..]) when char.IsWhiteSpace(sign) || sign is '\u200B' or '\uFEFF' =>
            $"Remove the invisible character U+{(int)sign:X4} there.",
        _ => "Look for a missing or extra comma, quote or bracket there, or just before.",
    };
}
