using System.Text.RegularExpressions;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>Each package has its own readme. Package feeds show it without the rest of the repository.</summary>
public sealed partial class PackageReadmeTests
{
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
        Assert.All(examples, example => Assert.Equal([], ExampleCompiler.Errors(example)));
    }

    private static string ReadmeOf(string package) =>
        File.ReadAllText(Checkout.PathOf("src", package, "README.md"));

    [GeneratedRegex(@"```csharp\n(?<code>.*?)```", RegexOptions.Singleline)]
    private static partial Regex Example();

    /// <summary>A link that does not work without the repository.</summary>
    [GeneratedRegex(@"\]\((?!https://)[^)]*\)")]
    private static partial Regex Link();
}
