using System.IO.Compression;
using System.Xml.Linq;

namespace CasPaxos.Packages.Tests;

/// <summary>The libraries rely on internals of Orleans and of each other, so they accept few versions.</summary>
public sealed class OrleansRangeTests(PackageFeed feed) : IClassFixture<PackageFeed>
{
    [Fact]
    public void Every_dependency_on_Orleans_ends_before_its_next_minor_version()
    {
        var ranges = feed.Packages.SelectMany(static package => RangesOf(package, "Microsoft.Orleans.")).ToList();

        Assert.NotEmpty(ranges);
        Assert.All(ranges, static range =>
        {
            var tested = Version.Parse(range.TrimStart('[').Split(',', '-')[0]);
            var next = $"{tested.Major}.{tested.Minor + 1}.0";
            Assert.Contains(range, (string[])[$"[{tested}, {next})", $"[{tested}-alpha.1, {next}-0)"]);
        });
    }

    [Fact]
    public void Our_packages_depend_on_the_exact_version_of_each_other()
    {
        var ranges = feed.Packages.SelectMany(static package => RangesOf(package, "CasPaxos"));

        Assert.Equal([$"[{PackageFeed.Version}]"], ranges.Distinct());
    }

    private static List<string> RangesOf(string package, string prefix)
    {
        using var archive = ZipFile.OpenRead(package);
        using var nuspec = archive.Entries.Single(static file => Path.GetExtension(file.Name) == ".nuspec").Open();
        return
        [
            .. from element in XDocument.Load(nuspec).Descendants()
               where element.Name.LocalName == "dependency"
               where element.Attribute("id")!.Value.StartsWith(prefix, StringComparison.Ordinal)
               select element.Attribute("version")!.Value,
        ];
    }
}
