using CasPaxos.Testing;

namespace CasPaxos.Packages.Tests;

/// <summary>NuGet caches by id and version, so each commit packs a version of its own.</summary>
public sealed class VersionTests : IDisposable
{
    private const string Project =
        """
        <Project>
          <PropertyGroup>
            <CasPaxosRelease>0.4</CasPaxosRelease>
            <PackageVersion>0.4.0</PackageVersion>
          </PropertyGroup>
          <Import Project="Version.targets" />
        </Project>
        """;

    private static readonly string[] BuildFiles =
        ["Directory.Build.props", "Directory.Build.targets", "Version.targets"];

    private readonly TemporaryFolder _folder = new("caspaxos-versions-");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Each_commit_has_a_higher_version_also_in_an_archive_or_a_shallow_clone()
    {
        var repository = Directory.CreateDirectory(_folder.PathOf("repository")).FullName;
        File.Copy(Checkout.PathOf(".gitattributes"), Path.Combine(repository, ".gitattributes"));

        // In an archive of this repository, the file already has the time of its commit.
        var targets = File.ReadLines(Checkout.PathOf("Version.targets")).Select(static line =>
            line.Contains("<ArchivedAt>", StringComparison.Ordinal) ? "<ArchivedAt>$Format:%ct$</ArchivedAt>" : line);
        await File.WriteAllLinesAsync(Path.Combine(repository, "Version.targets"), targets);
        await File.WriteAllTextAsync(Path.Combine(repository, "one.proj"), Project);

        var printed = await ShellAsync(
            """
            version() { dotnet msbuild "$1/one.proj" -nodeReuse:false -t:NumberBuild -getProperty:PackageVersion; }
            commit() {
                GIT_COMMITTER_DATE="2026-01-01T00:01:00Z" git -c user.name=test -c user.email=test@example.org \
                    -c commit.gpgsign=false commit -q --allow-empty -m test
            }
            cd repository
            git init -q -b main && git add . && commit && version .
            commit && version .
            mkdir archive && git archive HEAD | tar -x -C archive && version archive
            git clone -q --depth 1 "file://$PWD" ../shallow && version ../shallow
            rm -rf .git && version .
            """);

        Assert.Equal(["0.4.1", "0.4.2", "0.4.0.60", "0.4.0.60", "0.4.0"], printed);
    }

    /// <summary>An assembly that names its commit would be compiled again after every commit.</summary>
    [Fact]
    public async Task Only_an_assembly_that_is_packed_or_published_names_its_commit()
    {
        var printed = await ShellAsync(
            $$"""
            cp {{string.Join(' ', BuildFiles.Select(static file => $"'{Checkout.PathOf(file)}'"))}} .
            mkdir -p src/One && echo '<Project Sdk="Microsoft.NET.Sdk" />' >src/One/One.csproj
            git init -q -b main
            git -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit -q --allow-empty -m test
            git rev-parse HEAD
            for property in Configuration=Release _IsPacking=true _IsPublishing=true; do
                dotnet msbuild src/One -nodeReuse:false -t:GetAssemblyAttributes -getProperty:InformationalVersion \
                    -p:$property
            done
            """);

        Assert.Matches(@"^\d+\.\d+\.0$", printed[1]);
        Assert.All(printed[2..], version => Assert.Equal($"{printed[1][..^1]}1+{printed[0]}", version));
        Assert.Equal(4, printed.Length);
    }

    [Fact]
    public async Task An_application_whose_cache_has_the_old_packages_gets_the_new_ones()
    {
        var printed = await ShellAsync(
            $$"""
            export NUGET_PACKAGES=$PWD/cache MSBUILDDISABLENODEREUSE=1 UseSharedCompilation=false
            released='{{Checkout.PathOf("compatibility", "released")}}' source='{{Checkout.PathOf("src")}}'
            quietly() { "$@" >output 2>&1 || { cat output && exit 1; }; }
            mkdir feed
            for name in CasPaxos CasPaxos.Registers; do
                cp "$released"/*/"$name.nupkg" "feed/$name.0.1.0.nupkg"
            done
            quietly dotnet new console -o Shop --no-restore
            echo 'Console.WriteLine(typeof(CasPaxos.Ballot).Assembly.GetName().Version);' >Shop/Program.cs
            quietly dotnet add Shop package CasPaxos.Registers --source "$PWD/feed"
            ls cache/caspaxos.registers

            for name in CasPaxos CasPaxos.Registers; do
                quietly env -u NUGET_PACKAGES dotnet pack "$source/$name" -c Release --no-build -o feed
            done
            quietly dotnet add Shop package CasPaxos.Registers --source "$PWD/feed"
            ls cache/caspaxos.registers | tail -1
            ls cache/caspaxos | tail -1
            dotnet run --project Shop --no-restore
            """);

        Assert.Equal("0.1.0", printed[0]);
        Assert.True(Version.Parse(printed[1]) >= new Version(0, 4, 0), printed[1]);
        Assert.Equal(printed[1], printed[2]);
        Assert.Equal(Version.Parse(printed[1]).ToString(2) + ".0.0", printed[3]);
    }

    private Task<string[]> ShellAsync(string script) => Shell.RunAsync(_folder, script);
}
