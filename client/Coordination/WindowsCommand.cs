using System.Diagnostics;

namespace CasPaxos.Client;

/// <summary>Finds a program as cmd does. Windows itself finds no script, such as npm.cmd for npm.</summary>
internal static class WindowsCommand
{
    private static readonly string[] Scripts = [".bat", ".cmd"];

    public static ProcessStartInfo Prepare(string[] line)
    {
        // cmd reads the arguments of a script again, so an & without quotes would begin another command.
        return Find(line[0]) is { } file && Scripts.Contains(Path.GetExtension(file), StringComparer.OrdinalIgnoreCase)
            ? new(file, string.Join(' ', line[1..].Select(static word => WindowsWords.Quote(word, false))))
            : new(line[0], line[1..]);
    }

    private static string? Find(string name)
    {
        var path = name.AsSpan().ContainsAny(@"\/:") ? "" : Environment.GetEnvironmentVariable("PATH");
        string[] endings = [.. Path.HasExtension(name) ? [""] : Array.Empty<string>(), ".exe", .. Scripts];
        return $";{path}".Split(';')
            .SelectMany(folder => endings.Select(ending => Path.Combine(folder.Trim('"'), name + ending)))
            .Where(File.Exists).Select(Path.GetFullPath).FirstOrDefault();
    }
}
