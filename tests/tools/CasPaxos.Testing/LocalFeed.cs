using System.Text.Json;
using System.Xml.Linq;

namespace CasPaxos.Testing;

/// <summary>
/// The packages of the built projects, and applications that use only these packages. Everything is in a temporary
/// folder, the restored packages of this repository included, so that no older one is used by mistake.
/// </summary>
public sealed class LocalFeed : IDisposable
{
    /// <summary>A version that is never published.</summary>
    public const string Version = "0.0.1-test";

    /// <summary>No build server may outlive the caller.</summary>
    private static readonly string[] Alone = ["-c", "Release", "-m:1", "--disable-build-servers"];

    private readonly TemporaryFolder _folder = new("caspaxos-packages-");

    /// <summary>The files of the packages.</summary>
    public IReadOnlyList<string> Packages => [.. Directory.GetFiles(Feed, "*.nupkg")];

    private string Feed => _folder.PathOf("feed");

    private static string OrleansVersion => Environment.GetEnvironmentVariable("OrleansVersion") is [_, ..] chosen
        ? chosen
        : XDocument.Load(Checkout.PathOf("Directory.Packages.props")).Descendants("OrleansVersion").Single().Value;

    /// <summary>Packs the projects under <c>src</c> that are built in Release.</summary>
    public Task PackAsync() => PackAsync(Version);

    /// <summary>Packs the tools and the template too. The version is one that users get by default.</summary>
    public Task PackWithToolsAsync() => PackAsync(
        "0.0.1",
        "client\\CasPaxos.Client.csproj",
        "silo\\CasPaxos.Silo.csproj",
        "templates\\CasPaxos.Templates.csproj");

    /// <summary>The folder in which the build of this repository has put the packages of others.</summary>
    public async Task<string> FindPackagesOfOthersAsync() =>
        (await DotnetAsync(["nuget", "locals", "global-packages", "--list"])).Split(": ")[^1];

    private async Task PackAsync(string version, params string[] tools)
    {
        var projects = from project in Directory.GetDirectories(Checkout.PathOf("src"))
                       let name = Path.GetFileName(project)
                       where Directory.Exists(Path.Combine(project, "bin", "Release"))
                           && File.Exists(Path.Combine(ReleaseBuild.OutputOf(project), $"{name}.dll"))
                       select $"src\\{name}\\{name}.csproj";
        projects = projects.Concat(tools);
        var filter = _folder.PathOf("built.slnf");
        await File.WriteAllTextAsync(filter, JsonSerializer.Serialize(
            new { solution = new { path = Checkout.PathOf("CasPaxos.Orleans.sln"), projects } }));
        await DotnetAsync(["pack", filter, .. Alone, "--no-build", "-o", Feed, $"-p:PackageVersion={version}"]);
    }

    /// <summary>Builds a copy of an application, outside the checkout.</summary>
    /// <param name="source">The folder of its project, which may use <c>CasPaxosVersion</c> and
    /// <c>OrleansVersion</c>.</param>
    /// <returns>The folder of the program.</returns>
    public async Task<string> BuildAsync(string source)
    {
        var project = Directory.CreateDirectory(_folder.PathOf("applications", Path.GetFileName(source))).FullName;
        foreach (var file in Directory.GetFiles(source))
        {
            File.Copy(file, Path.Combine(project, Path.GetFileName(file)));
        }

        var others = await FindPackagesOfOthersAsync();
        var program = Path.Combine(project, "out");
        await DotnetAsync([
            "build", project, .. Alone, "-o", program, $"-p:CasPaxosVersion={Version}",
            $"-p:RestoreSources={Feed}", $"-p:RestorePackagesPath={_folder.PathOf("restored")}",
            $"-p:RestoreAdditionalProjectFallbackFolders={others}", $"-p:OrleansVersion={OrleansVersion}",
        ]);
        await Precompiler.ApplyAsync(program);
        return program;
    }

    /// <summary>Runs <c>dotnet</c> until it ends, and returns its output.</summary>
    /// <exception cref="InvalidOperationException">It has failed. The message contains its output.</exception>
    public async Task<string> DotnetAsync(IReadOnlyList<string> arguments)
    {
        await using var dotnet = new LoggedProcess(_folder.PathOf($"{Guid.NewGuid():n}.log"), ["dotnet", .. arguments]);
        dotnet.Start();
        return await dotnet.WaitForExitAsync(TimeSpan.FromMinutes(30)) == 0
            ? dotnet.ReadLog().Trim()
            : throw new InvalidOperationException(
                $"dotnet {string.Join(' ', arguments.Take(2))} … failed: {dotnet.ReadLog()}");
    }

    /// <summary>Deletes the packages and the applications.</summary>
    public void Dispose() => _folder.Dispose();
}
