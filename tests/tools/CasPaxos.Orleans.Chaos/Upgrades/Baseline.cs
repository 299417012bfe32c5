using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>A released commit.</summary>
internal sealed record Release(string Commit);

/// <summary>Builds the programs of the commits in baseline.txt, in the user's local application data.</summary>
internal static class Baseline
{
    private const string Project = "tests/tools/CasPaxos.Orleans.Chaos";
    private const string Application = $"{Project}.Application";

    /// <summary>Tests that run side by side must not build into one folder at once.</summary>
    private static readonly SemaphoreSlim Turn = new(1);

    /// <summary>The latest one comes first.</summary>
    public static IEnumerable<Release> Releases => File.ReadLines(Checkout.PathOf(Project, "Upgrades", "baseline.txt"))
        .Select(static line => line.Split(' ')).Where(static words => words[0] == "release").Reverse()
        .Select(static words => new Release(words[1]));

    /// <summary>Builds a commit, unless an earlier run has done so.</summary>
    /// <returns>The folder with its programs.</returns>
    public static Task<string> BuildAsync(string commit) => BuildAsync(commit, Project, "built", sources: []);

    /// <summary>Builds today's application of the campaign <c>events</c> on the latest release.</summary>
    /// <returns>The folder with the program.</returns>
    public static Task<string> BuildApplicationAsync() => BuildAsync(
        Releases.First().Commit,
        Application,
        "application-built",
        [.. Directory.GetFiles(Checkout.PathOf(Application)).Order()]);

    /// <summary>Builds the command <c>caspaxos</c> of a commit.</summary>
    /// <returns>The folder with the program.</returns>
    public static Task<string> BuildClientAsync(string commit) =>
        BuildAsync(commit, "client", "client-built", sources: []);

    /// <summary>Builds the commands <c>caspaxos</c> and <c>caspaxos-silo</c> of a commit.</summary>
    /// <returns>The folder with its sources.</returns>
    public static async Task<string> BuildCommandsAsync(string commit)
    {
        await BuildClientAsync(commit);
        await BuildAsync(commit, "silo", "silo-built", sources: []);
        return FolderOf(commit);
    }

    private static string FolderOf(string commit) => Path.Combine(
        Environment.GetFolderPath(
            Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.Create),
        "caspaxos-baselines",
        commit);

    private static async Task<string> BuildAsync(string commit, string project, string marker, string[] sources)
    {
        await Turn.WaitAsync();
        try
        {
            return await BuildAloneAsync(commit, project, marker, sources);
        }
        finally
        {
            Turn.Release();
        }
    }

    /// <param name="marker">The file that says from which sources the project was built.</param>
    /// <param name="sources">Files of this checkout that take the place of the project's own.</param>
    private static async Task<string> BuildAloneAsync(string commit, string project, string marker, string[] sources)
    {
        var folder = FolderOf(commit);
        var (built, text) = (Path.Combine(folder, marker), string.Concat(sources.Select(File.ReadAllText)));
        if (!File.Exists(built) || await File.ReadAllTextAsync(built) != text)
        {
            Console.WriteLine($"Building {commit} in {folder}.");
            var archive = Path.Combine(Directory.CreateDirectory(folder).FullName, "source.tar");
            await Processes.RunAsync(Processes.Command("git", "-C", Checkout.Root, "archive", "-o", archive, commit));
            await Processes.RunAsync(Processes.Command("tar", "-xf", archive, "-C", folder, ReleaseBuild.AnySdk));
            var target = Directory.CreateDirectory(Path.Combine(folder, project));
            if (sources.Length > 0)
            {
                target.Delete(recursive: true); // The release's own subfolders do not fit today's files.
                target.Create();
            }

            Array.ForEach(sources, file => File.Copy(file, Path.Combine(target.FullName, Path.GetFileName(file))));
            await Processes.RunAsync(Processes.Command(
                "dotnet",
                [
                    "build", target.FullName, .. ReleaseBuild.Options, $"-p:SourceRevisionId={commit}",
                    "-nodeReuse:false",
                ]));
            await File.WriteAllTextAsync(built, text);
        }

        return ReleaseBuild.OutputOf(Path.Combine(folder, project));
    }
}
