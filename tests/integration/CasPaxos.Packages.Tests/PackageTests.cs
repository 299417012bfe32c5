using System.Formats.Tar;
using System.IO.Compression;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using CasPaxos.Testing;

namespace CasPaxos.Packages.Tests;

/// <summary>The content of the packages, and applications that use nothing else of this repository.</summary>
public sealed class PackageTests(PackageFeed feed) : IClassFixture<PackageFeed>
{
    private const string Consumers = "tests/integration/CasPaxos.Packages.Tests/Consumers";

    [Fact]
    public void A_package_has_what_its_users_and_their_tools_look_for()
    {
        Assert.NotEmpty(feed.Packages);
        foreach (var package in feed.Packages)
        {
            using var archive = ZipFile.OpenRead(package);
            var files = archive.Entries.Select(entry => entry.FullName).ToHashSet();
            var name = Path.GetFileName(package)[..^$".{PackageFeed.Version}.nupkg".Length];
            Assert.Contains("README.md", files);
            Assert.Contains($"lib/net11.0/{name}.dll", files);
            Assert.Contains($"lib/net11.0/{name}.xml", files);
            Assert.True(File.Exists(Path.ChangeExtension(package, ".snupkg")), $"{name} has no symbols");

            using var nuspec = archive.GetEntry($"{name}.nuspec")!.Open();
            var metadata = XDocument.Load(nuspec).Root!.Elements()
                .Single(element => element.Name.LocalName == "metadata");
            Assert.Equal("MIT", Value(metadata, "license"));
            Assert.Equal("README.md", Value(metadata, "readme"));
            Assert.NotEmpty(Value(metadata, "description"));
            Assert.DoesNotContain("Package Description", Value(metadata, "description"), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task An_application_with_the_package_of_PostgreSQL_runs_a_register()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var postgres = await PostgresTestCluster.ShareAsync();

        var printed = await feed.RunAsync("Postgres", [.. Patiently(postgres)]);

        Assert.Equal("visits 42, swapped True", printed);
    }

    [Fact]
    public async Task An_application_with_the_package_of_Orleans_runs_a_register()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var postgres = await PostgresTestCluster.ShareAsync();

        var printed = await feed.RunAsync(
            "Orleans", [PackageFeed.FreePort(), PackageFeed.FreePort(), .. Patiently(postgres)]);

        Assert.Equal("visits 42, swapped True", printed);
    }

    [Fact]
    public async Task An_application_backs_up_undoes_and_forgets_through_the_public_administration()
    {
        await using var scope = new TestScope();

        var printed = await feed.RunAsync("Admin", [PackageFeed.FreePort(), scope.PathOf()]);

        Assert.Equal("undone: [apples] [pears]\ntaken back: [apples nails] [pears]\nforgotten: [] [pears]", printed);
    }

    /// <summary>From 0.3 on, a release has an application that has stored a sample with it: see release.sh.</summary>
    public static TheoryData<string> EarlierReleases =>
    [
        .. Directory.GetFiles(Samples, "application.tar.gz", SearchOption.AllDirectories)
            .Select(static file => Path.GetFileName(Path.GetDirectoryName(file))!).Except([LatestRelease]),
    ];

    private static string LatestRelease =>
        File.ReadAllText(Checkout.PathOf("Directory.Build.targets")).Split("/released/")[1].Split('/')[0];

    private static string Samples => Checkout.PathOf("tests", "integration", "CasPaxos.Migration.Tests", "Samples");

    [Fact]
    public Task The_application_of_the_latest_release_finds_what_it_has_stored() =>
        The_application_of_a_release_finds_what_it_has_stored(LatestRelease);

    [Theory]
    [MemberData(nameof(EarlierReleases))]
    public async Task The_application_of_a_release_finds_what_it_has_stored(string release)
    {
        await using var scope = new TestScope();
        await using var archive = new GZipStream(
            File.OpenRead(Path.Combine(Samples, release, "application.tar.gz")), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(archive, scope.PathOf(), overwriteFiles: true);

        var application = ApplicationOf(release);
        var printed = await feed.RunAsync(
            application, ["read", scope.PathOf(), .. Enumerable.Range(0, 3).Select(_ => $"{scope.NextPort()}")]);

        var expected = Checkout.PathOf(Consumers, application, "output.txt");

        // A view of 0.5 is migrated by mapping its grains again, which that application counts. A pass may repeat.
        var lines = (await File.ReadAllTextAsync(expected)).Trim();
        Assert.Equal(
            release is "ee4d77a" ? lines.Replace("mapped again 0", "migrated") : lines,
            Regex.Replace(printed, @"mapped again [1-9]\d{2,}", "migrated"));
    }

    /// <summary>A release without a folder shares the application of the next one that has a folder.</summary>
    private static string ApplicationOf(string release) =>
        File.ReadLines(Checkout.PathOf("tests/tools/CasPaxos.Orleans.Chaos/Upgrades/baseline.txt"))
            .Select(static line => line.Split(' ')).Where(static words => words[0] == "release")
            .Select(static words => words[1][..7]).SkipWhile(commit => commit != release)
            .First(static commit => Directory.Exists(Path.Combine(Checkout.PathOf(Consumers), commit)));

    /// <summary>A new process compiles the driver during its first connection, which may take seconds.</summary>
    private static IEnumerable<string> Patiently(PostgresTestCluster postgres) =>
        postgres.ConnectionStrings.Select(static database => $"{database};Timeout=60");

    private static string Value(XElement metadata, string name) =>
        metadata.Elements().SingleOrDefault(element => element.Name.LocalName == name)?.Value ?? "";
}
