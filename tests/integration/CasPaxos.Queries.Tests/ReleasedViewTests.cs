using System.Text.Json;
using CasPaxos.Testing;

namespace CasPaxos.Queries.Tests;

/// <summary>
/// Runs today's mappings and queries on the last release, and then on today's build with that release's
/// files. It needs the repository's history, and keeps the builds in the user's local application data.
/// </summary>
[Trait("Category", "Slow")]
public sealed class ReleasedViewTests(ITestOutputHelper output)
{
    private const string Queries = "120";

    /// <summary>The name is that of today's program, because stored states name their assembly.</summary>
    private const string Project = """
        <Project Sdk="Microsoft.NET.Sdk.Web">
          <PropertyGroup>
            <AssemblyName>CasPaxos.Shop</AssemblyName>
            <InvariantGlobalization>false</InvariantGlobalization>
            <TreatWarningsAsErrors>false</TreatWarningsAsErrors>
          </PropertyGroup>
          <ItemGroup>
            <ProjectReference Include="../src/CasPaxos.Orleans.Nodes/*.csproj" />
            <ProjectReference Include="../src/CasPaxos.Orleans.Queries/*.csproj" />
            <PackageReference Include="Microsoft.Orleans.Server" />
            <PackageReference Include="Npgsql.EntityFrameworkCore.PostgreSQL" />
          </ItemGroup>
        </Project>
        """;

    private static readonly string[] Seeds = ["1", "2", "3"];

    private static string LastRelease =>
        File.ReadLines(Checkout.PathOf("tests/tools/CasPaxos.Orleans.Chaos/Upgrades/baseline.txt"))
            .Last(static line => line.StartsWith("release ")).Split(' ')[1];

    [Fact]
    public async Task What_the_last_release_has_answered_rightly_has_the_same_answer_from_its_files()
    {
        await using var scope = new TestScope();
        var port = scope.NextPorts(4);
        var before = await AskAsync(await BuildAsync(scope, LastRelease), Enumerable.Reverse(Seeds));
        var files = ListFiles();

        var today = await AskAsync(typeof(AnswerProgram).Assembly.Location, Seeds);

        Assert.Equal(files, ListFiles());
        Assert.Equal(before.Select(static one => one.Expected), today.Select(static one => one.Expected));
        var broken = today.Where((one, index) => !one.IsRight
            && (before[index].IsRight || !one.Query.StartsWith(AnswerProgram.Rough))).ToList();
        foreach (var view in before.Zip(today).GroupBy(static pair => pair.First.Query.Split(',')[0]))
        {
            output.WriteLine($"{view.Key}: of {view.Count()} answers, {view.Count(pair => pair.First.IsRight)} were " +
                $"right, and {view.Count(pair => pair.Second.IsRight)} are.");
        }

        Assert.True(broken is [], string.Join('\n', broken.Take(40)));
        Assert.True(before.Count(one => one.IsRight) > before.Count / 4, "The release has hardly answered.");

        string[] ListFiles() => [.. Directory.GetFiles(scope.PathOf("data", "views"), "*.db").Order()];

        async Task<List<Answer>> AskAsync(string program, IEnumerable<string> seeds)
        {
            var result = scope.PathOf("answers.json");
            string[] arguments = [AnswerProgram.Command, scope.PathOf("data"), result, $"{port}", Queries, .. seeds];
            await RunAsync(scope, ["dotnet", program, .. arguments]);
            return [.. JsonSerializer.Deserialize<List<Answer>>(await File.ReadAllTextAsync(result))!
                .OrderBy(static one => one.Query.Split(':')[0], StringComparer.Ordinal)];
        }
    }

    /// <summary>Only the first run compiles the release's libraries, and only those that the program needs.</summary>
    private static async Task<string> BuildAsync(TestScope scope, string commit)
    {
        var data = Environment.GetFolderPath(
            Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.Create);
        var folder = Directory.CreateDirectory(Path.Combine(data, "caspaxos-baselines", $"views-{commit}")).FullName;
        var (program, archive) = (Path.Combine(folder, "answers"), scope.PathOf("source.tar"));
        if (!Directory.Exists(program))
        {
            await RunAsync(scope, ["git", "-C", Checkout.Root, "archive", "-o", archive, commit]);
            await RunAsync(scope, ["tar", "-xf", archive, "-C", folder, ReleaseBuild.AnySdk]);
        }

        Array.ForEach(Directory.CreateDirectory(program).GetFiles(), static file => file.Delete());
        foreach (var file in Directory.GetFiles(Checkout.PathOf("tests/tools/CasPaxos.Shop/Samples")))
        {
            await File.WriteAllTextAsync(Path.Combine(program, Path.GetFileName(file)), File.ReadAllText(file));
        }

        await File.WriteAllTextAsync(Path.Combine(program, "Answers.csproj"), Project);
        await File.WriteAllTextAsync(
            Path.Combine(program, "Program.cs"), "return await CasPaxos.Shop.AnswerProgram.RunAsync(args[1..]);");
        await RunAsync(scope, ["dotnet", "build", program, .. ReleaseBuild.Options, "-m:1"]);
        return Path.Combine(ReleaseBuild.OutputOf(program), "CasPaxos.Shop.dll");
    }

    private static async Task RunAsync(TestScope scope, string[] line)
    {
        await using var process = new LoggedProcess(scope.PathOf($"{Guid.NewGuid()}.log"), line);
        process.Start();
        Assert.True(await process.WaitForExitAsync(TimeSpan.FromMinutes(20)) == 0, process.ReadLog());
    }
}
