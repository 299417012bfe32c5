namespace CasPaxos.Testing;

/// <summary>How to build a released commit, which may be for an older .NET than this checkout.</summary>
public static class ReleaseBuild
{
    /// <summary>The option of <c>tar</c> that leaves out the file with which a release asks for its own SDK.</summary>
    public const string AnySdk = "--exclude=global.json";

    /// <summary>
    /// The options of <c>dotnet build</c>. A later compiler has further warnings. The programs run on their own .NET
    /// if the machine has it, and otherwise on a later one.
    /// </summary>
    public static IReadOnlyList<string> Options { get; } =
        ["-c", "Release", "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false", "-p:RollForward=Major"];

    /// <summary>Returns the folder with the binaries of a built project, for the latest .NET that has one.</summary>
    /// <param name="project">The folder of the project.</param>
    public static string OutputOf(string project) =>
        Directory.GetDirectories(Path.Combine(project, "bin", "Release")).Max(StringComparer.Ordinal)!;
}
