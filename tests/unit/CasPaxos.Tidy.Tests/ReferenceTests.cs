using System.Text.Json;
using System.Xml.Linq;

namespace CasPaxos.Tidy.Tests;

/// <summary>Dependencies between projects have one direction (docs/internals/architecture.md, Layers).</summary>
public sealed class ReferenceTests
{
    /// <summary>The projects and packages that each shipped project may refer to. It may refer to no others.</summary>
    private static readonly Dictionary<string, string[]> Allowed = new()
    {
        ["CasPaxos"] = [],
        ["CasPaxos.Registers"] = ["CasPaxos"],
        ["CasPaxos.AdoNet"] = ["CasPaxos.Registers"],
        ["CasPaxos.Backups.Azure"] = ["CasPaxos.Registers", "Azure.Identity", "Azure.Storage.Blobs"],
        ["CasPaxos.Backups.S3"] =
            ["CasPaxos.Registers", "AWSSDK.S3", "AWSSDK.SecurityToken", "AWSSDK.SSO", "AWSSDK.SSOOIDC"],
        ["CasPaxos.Coordination"] = ["CasPaxos.Registers"],
        ["CasPaxos.DistributedLock"] = ["CasPaxos.Coordination", "DistributedLock.Core"],
        ["CasPaxos.Grpc"] = ["CasPaxos.Registers", "Google.Protobuf", "Grpc.AspNetCore.Server", "Grpc.Net.Client"],
        ["CasPaxos.Postgres"] = ["CasPaxos.Registers", "Npgsql"],
        ["CasPaxos.Sqlite"] = ["CasPaxos.Registers", "SQLitePCLRaw.bundle_e_sqlite3", "System.IO.Hashing"],
        ["CasPaxos.Orleans.Abstractions"] =
            ["CasPaxos.Coordination", "Microsoft.Extensions.Diagnostics.HealthChecks", "Microsoft.Orleans.Sdk"],
        ["CasPaxos.Orleans"] =
        [
            "CasPaxos.Logs",
            "CasPaxos.Orleans.Abstractions",
            "CasPaxos.Orleans.Admin",
            "CasPaxos.Orleans.ProviderSupport",
            "CasPaxos.Postgres",
            "Microsoft.Orleans.Connections.Security",
            "Microsoft.Orleans.Server",
        ],
        ["CasPaxos.Orleans.Admin"] = ["CasPaxos.Logs", "CasPaxos.Orleans.ProviderSupport", "Microsoft.Orleans.Sdk"],
        ["CasPaxos.Orleans.Clustering"] =
            ["CasPaxos.Orleans.ProviderSupport", "Microsoft.Orleans.Runtime", "Microsoft.Orleans.Sdk"],
        ["CasPaxos.Orleans.Console"] = ["CasPaxos.Orleans", "DiffPlex"],
        ["CasPaxos.Logs"] = ["CasPaxos.Coordination"],
        ["CasPaxos.Orleans.Streams"] =
            ["CasPaxos.Orleans", "Microsoft.Orleans.Sdk", "Microsoft.Orleans.Streaming"],
        ["CasPaxos.Orleans.EventSourcing"] =
            ["CasPaxos.Orleans", "Microsoft.Orleans.EventSourcing", "Microsoft.Orleans.Sdk"],
        ["CasPaxos.Orleans.Queries"] =
        [
            "CasPaxos.Orleans.EventSourcing",
            "Microsoft.EntityFrameworkCore.Sqlite.Core",
            "SQLitePCLRaw.bundle_e_sqlite3",
        ],
        ["CasPaxos.Orleans.Journaling"] =
        [
            "CasPaxos.Orleans",
            "Microsoft.Orleans.DurableJobs",
            "Microsoft.Orleans.Journaling",
            "Microsoft.Orleans.Sdk",
        ],
        ["CasPaxos.Orleans.Direct"] =
        [
            "CasPaxos.AdoNet", "CasPaxos.Orleans.Abstractions", "CasPaxos.Postgres", "Microsoft.Orleans.Runtime",
            "Microsoft.Orleans.Sdk",
        ],
        ["CasPaxos.Orleans.ProviderSupport"] =
            ["CasPaxos.Orleans.Direct", "Microsoft.Orleans.Runtime", "Microsoft.Orleans.Sdk"],
        ["CasPaxos.Orleans.Reminders"] =
            ["CasPaxos.Orleans.ProviderSupport", "Microsoft.Orleans.Reminders", "Microsoft.Orleans.Sdk"],
        ["CasPaxos.Orleans.GrainDirectory"] =
            ["CasPaxos.Orleans.ProviderSupport", "Microsoft.Orleans.Runtime", "Microsoft.Orleans.Sdk"],
        ["CasPaxos.Orleans.Nodes"] =
        [
            "CasPaxos.Grpc",
            "CasPaxos.Orleans",
            "CasPaxos.Orleans.Clustering",
            "CasPaxos.Orleans.GrainDirectory",
            "CasPaxos.Orleans.Reminders",
            "CasPaxos.Sqlite",
            "Microsoft.Orleans.Sdk",
        ],
        ["CasPaxos.Orleans.TestingHost"] = ["CasPaxos.Orleans.Nodes", "Microsoft.Orleans.TestingHost"],
        ["CasPaxos.Aspire.Hosting"] =
            ["CasPaxos.Grpc", "CasPaxos.Orleans.Direct", "Aspire.Hosting", "Nerdbank.MessagePack"],
        ["CasPaxos.Orleans.AdoNet"] = ["CasPaxos.Orleans", "Microsoft.Orleans.Persistence.AdoNet", "Npgsql"],
    };

    [Fact]
    public void No_project_refers_to_one_that_the_design_does_not_draw()
    {
        var arrows = from project in Projects("src")
                     from reference in References(project)
                     where !Allowed[Path.GetFileNameWithoutExtension(project)].Contains(reference)
                     select $"{Path.GetFileNameWithoutExtension(project)} -> {reference}";

        Assert.Equal([], arrows);
    }

    [Fact]
    public void The_design_draws_the_references_between_projects()
    {
        var references = Projects("src").Concat(Projects("silo")).Concat(Projects("client")).ToDictionary(
            project => Path.GetFileNameWithoutExtension(project),
            project => References(project)
                .Where(reference => reference.StartsWith("CasPaxos", StringComparison.Ordinal)).ToList());
        bool Leads(string from, string to) =>
            references[from].Contains(to) || references[from].Exists(next => Leads(next, to));

        // The diagram omits an arrow if other arrows already lead to the same project.
        var arrows = from project in references
                     from reference in project.Value
                     where !project.Value.Exists(other => Leads(other, reference))
                     select $"{project.Key} --> {reference}";

        var drawn = File.ReadLines(Path.Combine(Repository.Root, "docs", "internals", "architecture.md"))
            .Select(line => line.Trim()).Where(line => line.Contains(" --> ", StringComparison.Ordinal));
        Assert.Equal(arrows.Order(), drawn.Order());
    }

    [Fact]
    public void Only_the_calls_of_Windows_are_compiled_into_two_products()
    {
        var linked = from project in Projects("src").Concat(Projects("silo")).Concat(Projects("client"))
                     from element in XDocument.Load(project).Descendants("Compile")
                     from path in element.Attribute("Include")?.Value.Split(';') ?? []
                     select Path.GetFileName(path);

        Assert.Equal(["WindowsConsole.cs"], linked);
    }

    [Fact]
    public void The_protocol_refers_to_nothing()
    {
        var protocol = Projects("src").Single(project => Path.GetFileNameWithoutExtension(project) == "CasPaxos");

        Assert.Equal([], References(protocol));
    }

    [Fact]
    public void The_checker_shares_no_code_with_what_it_judges()
    {
        var checker = Projects("tests")
            .Single(project => Path.GetFileNameWithoutExtension(project) == "CasPaxos.Checker");

        Assert.Equal([], References(checker));
    }

    [Fact]
    public void The_solution_holds_every_project_and_its_filter_those_that_ship()
    {
        var projects = Repository.Files("*.csproj").Select(Repository.Relative)
            .Where(project => !project.Contains("/Consumers/", StringComparison.Ordinal)) // Built by a test.
            .Where(project => !project.StartsWith("templates/caspaxos/", StringComparison.Ordinal))
            .ToHashSet();
        var solution = File.ReadLines(Path.Combine(Repository.Root, "CasPaxos.Orleans.sln"))
            .Where(line => line.Contains(".csproj", StringComparison.Ordinal))
            .Select(line => line.Split('"')[5].Replace('\\', '/')).ToHashSet();
        using var filter = JsonDocument.Parse(File.ReadAllText(Path.Combine(Repository.Root, "Packages.slnf")));
        var filtered = filter.RootElement.GetProperty("solution").GetProperty("projects").EnumerateArray()
            .Select(project => project.GetString()!.Replace('\\', '/')).ToHashSet();

        Assert.Equal(projects.Order(), solution.Order());
        string[] shipped = ["src", "client", "silo", "templates", "compatibility"];
        Assert.Equal(projects.Where(project => shipped.Contains(project.Split('/')[0])).Order(), filtered.Order());
    }

    private static IEnumerable<string> Projects(string folder) =>
        Repository.Files("*.csproj")
            .Where(file => Repository.Relative(file).StartsWith(folder + "/", StringComparison.Ordinal));

    /// <summary>The projects and packages that a project refers to, without analyzers, which are not shipped.</summary>
    private static IEnumerable<string> References(string project) =>
        from element in XDocument.Load(project).Descendants()
        where element.Name.LocalName is "ProjectReference" or "PackageReference"
        where element.Attribute("PrivateAssets")?.Value != "all" && element.Attribute("Remove") is null
        let include = element.Attribute("Include")!.Value
        select element.Name.LocalName == "ProjectReference" ? Path.GetFileNameWithoutExtension(include) : include;
}
