using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;

namespace CasPaxos.Compatibility.Tests;

/// <summary>Compiles a use of every public member of each release against today's libraries.</summary>
[Trait("Category", "Slow")]
public sealed class ReleasedApiTests
{
    [Fact]
    public void Each_member_of_b524865_compiles_or_the_upgrade_page_lists_it()
    {
        var (probes, before) = Probe("b524865");

        var (problems, _) = Libraries.Today.CompileWithUsings(probes.Source);

        // A new warning stops an application that treats warnings as errors, unless it is the package's own.
        var broken = problems.Where(problem => problem.Id != "CASPAXOS001" && !before.Contains(Place(problem)))
            .ToLookup(probes.MemberOf, probes.Describe);
        var listed = ListedMembers();
        var missing = broken.Where(member => !listed.Contains(member.Key)).Select(one => $"{one.Key}: {one.First()}");
        Assert.True(!missing.Any(), string.Join('\n', missing));
        Assert.Equal([], listed.Where(member => !broken.Contains(member)));
    }

    public static TheoryData<string> LaterReleases =>
        [.. Directory.GetDirectories(Libraries.Released).Select(one => Path.GetFileName(one)).Except(["b524865"])];

    [Theory]
    [MemberData(nameof(LaterReleases))]
    [Trait("Category", "Slow")] // Package validation finds removed members in the default run.
    public void Each_member_of_a_later_release_compiles_without_new_warnings_and_without_added_usings(string commit)
    {
        var (probes, before) = Probe(commit);

        var (problems, usings) = Libraries.Today.CompileWithUsings(probes.Source);

        var added = problems.Where(problem => !before.Contains(Place(problem))).Select(probes.Describe);
        Assert.True(!added.Any(), string.Join('\n', added));
        Assert.Empty(usings);
    }

    /// <summary>Returns the uses, which must compile against their own release, and the warnings there.</summary>
    private static (Probes Probes, HashSet<string> Warnings) Probe(string commit)
    {
        var release = Libraries.Of(commit);
        var probes = new Probes(release);
        var problems = release.Compile(probes.Source);
        var errors = problems.Where(problem => problem.Severity == DiagnosticSeverity.Error).Select(probes.Describe);
        Assert.True(!errors.Any(), string.Join('\n', errors));
        Assert.InRange(probes.Count, 1000, int.MaxValue);
        return (probes, [.. problems.Select(Place)]);
    }

    private static string Place(Diagnostic problem) => $"{problem.Id} {problem.Location.SourceSpan}";

    /// <summary>The names in the first column of the page's table.</summary>
    private static HashSet<string> ListedMembers()
    {
        var page = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "older-releases.md"));
        var section = page.Split("\n#").Single(part => part.Contains("# Members that cannot return\n"));
        return
        [
            .. from row in section.Split('\n')
               where row.StartsWith('|')
               from name in Regex.Matches(row.Split('|')[1], "`([^`]+)`")
               select name.Groups[1].Value,
        ];
    }
}
