using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Builds the programs of the commits in baseline.txt, in the user's local application data.</summary>
internal static class Baseline
{
    public const string Latest = "latest";

    private const string Project = "tests/tools/CasPaxos.Orleans.Chaos";
    private const string Application = $"{Project}.Application";

    /// <summary>Builds a commit, unless an earlier run has done so.</summary>
    /// <param name="role">The first word of its line in the file.</param>
    /// <returns>The folder with its programs.</returns>
    public static Task<string> BuildAsync(string role) => BuildAsync(role, Project, "built", sources: []);

    /// <summary>Builds today's application of the campaign <c>events</c> on the latest release.</summary>
    /// <returns>The folder with the program.</returns>
    public static Task<string> BuildApplicationAsync() => BuildAsync(
        Latest, Application, "application-built", [.. Directory.GetFiles(Checkout.PathOf(Application)).Order()]);

    /// <param name="marker">The file that says from which sources the project was built.</param>
    /// <param name="sources">Files of this checkout that take the place of the project's own.</param>
    private static async Task<string> BuildAsync(string role, string project, string marker, string[] sources)
    {
        var commit = File.ReadLines(Checkout.PathOf(Project, "Upgrades", "baseline.txt"))
            .Select(line => line.Split(' ')).Single(words => words[0] == role)[1];
        var data = Environment.GetFolderPath(
            Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.Create);
        var folder = Path.Combine(data, "caspaxos-baselines", commit);
        var (built, text) = (Path.Combine(folder, marker), string.Concat(sources.Select(File.ReadAllText)));
        if (!File.Exists(built) || await File.ReadAllTextAsync(built) != text)
        {
            Console.WriteLine($"Building {commit} in {folder}.");
            var archive = Path.Combine(Directory.CreateDirectory(folder).FullName, "source.tar");
            await Processes.RunAsync(Processes.Command("git", "-C", Checkout.Root, "archive", "-o", archive, commit));
            await Processes.RunAsync(Processes.Command("tar", "-xf", archive, "-C", folder));
            var target = Directory.CreateDirectory(Path.Combine(folder, project));
            Array.ForEach(sources.Length > 0 ? target.GetFiles() : [], static file => file.Delete());
            Array.ForEach(sources, file => File.Copy(file, Path.Combine(target.FullName, Path.GetFileName(file))));
            await Processes.RunAsync(Processes.Command(
                "dotnet", "build", target.FullName, "-c", "Release", "-p:RunAnalyzers=false",
                $"-p:SourceRevisionId={commit}", "-nodeReuse:false"));
            await File.WriteAllTextAsync(built, text);
        }

        return Path.Combine(folder, project, "bin", "Release", "net10.0");
    }
}
