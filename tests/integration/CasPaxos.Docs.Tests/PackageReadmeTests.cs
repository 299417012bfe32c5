using System.Text.RegularExpressions;
using CasPaxos.Testing;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace CasPaxos.Docs.Tests;

/// <summary>Each package has its own readme. Package feeds show it without the rest of the repository.</summary>
public sealed partial class PackageReadmeTests
{
    /// <summary>The usings that <c>ImplicitUsings</c> adds to a new project, with those of Orleans.</summary>
    private const string GlobalUsings =
        """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using Orleans;
        global using Orleans.Hosting;
        """;

    public static TheoryData<string> Packages =>
        [.. Directory.GetDirectories(Checkout.PathOf("src")).Select(folder => Path.GetFileName(folder))];

    [Theory]
    [MemberData(nameof(Packages))]
    public void The_readme_of_a_package_says_how_to_install_it_and_has_no_relative_links(string package)
    {
        var text = ReadmeOf(package);

        Assert.StartsWith($"# {package}\n", text, StringComparison.Ordinal);
        Assert.Matches($"\ndotnet add package {Regex.Escape(package)}( --prerelease)?\n", text);
        Assert.Equal([], Link().Matches(text).Select(link => link.Value));
    }

    [Theory]
    [MemberData(nameof(Packages))]
    [Trait("Category", "Slow")]
    public void The_example_of_a_package_compiles(string package)
    {
        var examples = Example().Matches(ReadmeOf(package)).Select(match => match.Groups["code"].Value).ToList();

        Assert.NotEmpty(examples);
        Assert.All(examples, example => Assert.Equal([], Errors(example)));
    }

    [Fact]
    public void The_examples_of_coordination_compile_as_one_program()
    {
        var examples = Example().Matches(File.ReadAllText(Checkout.PathOf("docs", "coordination.md")));

        Assert.Equal([], Errors(string.Concat(examples.Select(match => match.Groups["code"].Value))));
    }

    private static string ReadmeOf(string package) =>
        File.ReadAllText(Checkout.PathOf("src", package, "README.md"));

    private static IEnumerable<string> Errors(string example)
    {
        // All assemblies of this test: the libraries, Orleans and .NET.
        var references = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(file => MetadataReference.CreateFromFile(file));
        var options = new CSharpParseOptions(LanguageVersion.Preview);
        return CSharpCompilation
            .Create(
                "Example",
                [CSharpSyntaxTree.ParseText(GlobalUsings, options), CSharpSyntaxTree.ParseText(example, options)],
                references,
                new CSharpCompilationOptions(
                    OutputKind.ConsoleApplication, nullableContextOptions: NullableContextOptions.Enable))
            .GetDiagnostics()
            .Where(diagnostic => diagnostic.Severity >= DiagnosticSeverity.Warning)
            .Select(diagnostic => diagnostic.ToString());
    }

    [GeneratedRegex(@"```csharp\n(?<code>.*?)```", RegexOptions.Singleline)]
    private static partial Regex Example();

    /// <summary>A link that does not work without the repository.</summary>
    [GeneratedRegex(@"\]\((?!https://)[^)]*\)")]
    private static partial Regex Link();
}
