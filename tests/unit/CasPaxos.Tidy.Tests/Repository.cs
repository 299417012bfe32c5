using System.IO.Enumeration;
using CasPaxos.Testing;

namespace CasPaxos.Tidy.Tests;

/// <summary>The checkout from which the tests were built.</summary>
internal static class Repository
{
    public static string Root { get; } = Checkout.Root;

    /// <summary>Listed once, and without entering the folders of a build, which hold most of the files.</summary>
    private static readonly string[] Sources = [.. FilesBelow(Root).Order(StringComparer.Ordinal)];

    public static IEnumerable<string> Files(params string[] patterns) => Sources.Where(file => patterns.Any(
        pattern => FileSystemName.MatchesSimpleExpression(pattern, Path.GetFileName(file), ignoreCase: false)));

    public static string Relative(string file) => Path.GetRelativePath(Root, file).Replace('\\', '/');

    private static IEnumerable<string> FilesBelow(string folder) => Directory.EnumerateDirectories(folder)
        .Where(inner => Path.GetFileName(inner) is not ("bin" or "obj" or ".git" or "artifacts"))
        .SelectMany(FilesBelow).Concat(Directory.EnumerateFiles(folder));
}
