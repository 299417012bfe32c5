using System.Runtime.InteropServices;
using CasPaxos.Orleans.Chaos;
using CasPaxos.Testing;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace CasPaxos.Client.Tests;

/// <summary>What transcript.sh has printed for one build.</summary>
internal sealed class Transcript(string text)
{
    private const string Sources = "tests/integration/CasPaxos.Client.Tests/Transcript";

    private readonly string[][] _steps = [.. text.Split("\n$ ").Skip(1).Select(static step => step.Split('\n', 2))];

    /// <summary>Describes each step whose output differs, apart from what the reasons excuse.</summary>
    public List<string> Compare(Transcript later, KnownDifference[] reasons)
    {
        Assert.Equal(_steps.Select(static step => step[0]), later._steps.Select(static step => step[0]));
        return
        [
            .. from pair in _steps.Zip(later._steps)
               let before = Excuse(pair.First)
               let after = Excuse(pair.Second)
               where before != after
               select $"$ {pair.First[0]}\n{Describe(before.Split('\n'), after.Split('\n'))}",
        ];

        string Excuse(string[] step) => reasons.Aggregate(step[1], (output, reason) => reason.Excuse(step[0], output));
    }

    /// <summary>Runs the script. The text stays beside the test's assembly, to show any difference.</summary>
    /// <param name="commit">A release; null for today's build.</param>
    public static async Task<Transcript> RecordAsync(string? commit)
    {
        var build = commit ?? "today";
        var (cli, silo) = commit is null
            ? (AppContext.BaseDirectory, Checkout.PathOf(
                "silo", Path.GetRelativePath(Checkout.PathOf(Sources, ".."), AppContext.BaseDirectory)))
            : await BuildAsync(commit);
        await using var scope = new TestScope();
        var server = scope.AddServer(await PostgresServer.StartAsync(new() { InMemory = true }));
        var other = scope.AddServer(await PostgresServer.StartAsync(new() { InMemory = true }));
        await using var script = new LoggedProcess(
            scope.PathOf("transcript.txt"),
            [
                "env", "-C", scope.NewFolder(), "bash", Checkout.PathOf(Sources, "transcript.sh"),
                Path.Combine(cli, "caspaxos-cli.dll"), Path.Combine(silo, "caspaxos-silo.dll"),
                Compile(silo, scope.NewFolder()), $"{scope.NextPorts(10)}",
            ],
            new Dictionary<string, string>
            {
                ["PSQL"] = PostgresBinaries.PathOf("psql"),
                ["SERVER"] = $"{server.Port} {server.Password}",
                ["OTHER_SERVER"] = $"{other.Port} {other.Password}",
            });
        script.Start();
        var exitCode = await script.WaitForExitAsync(TimeSpan.FromMinutes(30));
        var text = script.ReadLog();
        await File.WriteAllTextAsync(Path.Combine(AppContext.BaseDirectory, $"transcript-{build}.txt"), text);
        Assert.True(exitCode == 0, text);
        return new(text);
    }

    private static string Describe(string[] before, string[] after) =>
        before.Except(after).Select(static line => $"- {line}")
            .Concat(after.Except(before).Select(static line => $"+ {line}"))
            .DefaultIfEmpty("The lines have another order or number.")
            .Aggregate(static (all, line) => $"{all}\n{line}");

    private static async Task<(string Cli, string Silo)> BuildAsync(string commit)
    {
        var folder = await Baseline.BuildCommandsAsync(commit);
        return (ReleaseBuild.OutputOf($"{folder}/client"), ReleaseBuild.OutputOf($"{folder}/silo"));
    }

    /// <summary>Compiles the application against the libraries of a build's silo, and runs it with them.</summary>
    private static string Compile(string silo, string folder)
    {
        var runtime = RuntimeEnvironment.GetRuntimeDirectory();
        var web = runtime.Replace("Microsoft.NETCore.App", "Microsoft.AspNetCore.App", StringComparison.Ordinal);
        var libraries = new[] { silo, web, runtime }.SelectMany(static one => Directory.GetFiles(one, "*.dll"))
            .DistinctBy(Path.GetFileName).Where(static file => Path.GetFileName(file) != "caspaxos-silo.dll");
        var program = Path.Combine(folder, "application.dll");
        var result = CSharpCompilation.Create(
            "application",
            [CSharpSyntaxTree.ParseText(File.ReadAllText(Checkout.PathOf(Sources, "Application.cs")))],
            libraries.Select(static file => MetadataReference.CreateFromFile(file))).Emit(program);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics.Where(static one => one.WarningLevel == 0)));
        foreach (var entry in Directory.GetFileSystemEntries(silo))
        {
            var name = Path.GetFileName(entry);
            var isOfProgram = name is "caspaxos-silo.deps.json" or "caspaxos-silo.runtimeconfig.json";
            File.CreateSymbolicLink(
                Path.Combine(folder, isOfProgram ? name.Replace("caspaxos-silo", "application") : name), entry);
        }

        return program;
    }
}
