using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Builds the programs of the commits in baseline.txt.</summary>
internal static class Baseline
{
    private const string Project = "tests/tools/CasPaxos.Orleans.Chaos";

    /// <summary>Builds a commit in the user's local application data, unless an earlier run has done so.</summary>
    /// <param name="role">The first word of its line in the file.</param>
    /// <returns>The folder with its programs.</returns>
    public static async Task<string> BuildAsync(string role)
    {
        var commit = File.ReadLines(Checkout.PathOf(Project, "Upgrades", "baseline.txt"))
            .Select(line => line.Split(' ')).Single(words => words[0] == role)[1];
        var data = Environment.GetFolderPath(
            Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.Create);
        var folder = Path.Combine(data, "caspaxos-baselines", commit);
        var built = Path.Combine(folder, "built");
        if (!File.Exists(built))
        {
            Console.WriteLine($"Building {commit} in {folder}.");
            var archive = Path.Combine(Directory.CreateDirectory(folder).FullName, "source.tar");
            await Processes.RunAsync(Processes.Command("git", "-C", Checkout.Root, "archive", "-o", archive, commit));
            await Processes.RunAsync(Processes.Command("tar", "-xf", archive, "-C", folder));
            await Processes.RunAsync(Processes.Command(
                "dotnet", "build", Path.Combine(folder, Project), "-c", "Release", "-p:RunAnalyzers=false",
                $"-p:SourceRevisionId={commit}", "-nodeReuse:false"));
            await File.WriteAllTextAsync(built, "");
        }

        return Path.Combine(folder, Project, "bin", "Release", "net10.0");
    }
}
