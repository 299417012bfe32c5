using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>An AppHost as docs/development.md describes it.</summary>
public sealed class AspireTests : IDisposable
{
    private static readonly string Sample =
        Checkout.PathOf("tests", "integration", "CasPaxos.Docs.Tests", "Consumers", "Aspire");

    private static readonly string Shop = Path.Combine(Sample, "Shop", "Shop.csproj");

    private readonly TestScope _scope = new();

    public void Dispose() => _scope.Dispose();

    [Theory]
    [InlineData("run", true)]
    [InlineData("publish", false)]
    public async Task Only_a_local_run_initialises_and_relaxes_the_checks(string operation, bool isLocal)
    {
        var builder = DistributedApplication.CreateBuilder(["--operation", operation]);

        var cluster = builder.AddCasPaxosCluster("shop", Shop);
        var client = builder.AddDotnetProject("web", Shop).WithReference(cluster);

        var node = await SettingsOfAsync(cluster.Resource.Nodes[1].Resource, builder);
        Assert.Equal(isLocal, cluster.Resource.HasAnnotationOfType<ResourceSnapshotAnnotation>());
        Assert.Equal(isLocal, node.ContainsKey("AllowSharedServer"));
        Assert.Equal(isLocal, node.ContainsKey("AllowAnyFileSystem"));
        var defaults = await SettingsOfAsync(cluster.Resource.Nodes[1].Resource, builder, "DOTNET_CasPaxos__Cluster__");
        Assert.Equal(isLocal ? "1.00:00:00" : null, defaults.GetValueOrDefault("PauseLimit"));
        Assert.Equal(isLocal, node["DataDirectory"] is string);
        Assert.Same(cluster.Resource.ClusterSecret, node["ClusterSecrets__0"]);
        Assert.Equal(
            ["ClientSecrets__0", "Nodes__0", "Nodes__1", "Nodes__2"],
            (await SettingsOfAsync(client.Resource, builder)).Keys.Order());
    }

    [Fact]
    public void Ranges_of_ports_that_overlap_are_refused()
    {
        var refused = Assert.Throws<ArgumentException>(() => DistributedApplication.CreateBuilder()
            .AddCasPaxosCluster("shop", Shop, options => options.SiloPort = options.NodePort + 2));

        Assert.Contains("SiloPort 7072", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task An_AppHost_initialises_three_nodes_once_and_keeps_their_state()
    {
        await BuildAsync();
        var (data, port) = (_scope.PathOf("data"), _scope.NextPorts(10));
        string[] run =
        [
            Path.Combine(Sample, "AppHost", "bin", "Release", "net11.0", "AppHost.dll"),
            $"--Shop:DataDirectory={data}", $"--Shop:NodePort={port}", $"--Shop:SiloPort={port + 3}",
            $"--Shop:GatewayPort={port + 6}",
        ];

        var first = await DotnetAsync(run);
        Assert.Contains("visits: 1\n", first, StringComparison.Ordinal);
        Assert.Contains("console: OK\n", first, StringComparison.Ordinal);
        Assert.Contains("visits: 2\n", await DotnetAsync(run), StringComparison.Ordinal);

        Array.ForEach(Directory.GetDirectories(data), node => Directory.Delete(node, recursive: true));
        Assert.Contains("cluster: FailedToStart\n", await DotnetAsync(run), StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(data, "registers.db", SearchOption.AllDirectories));
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task An_AppHost_runs_three_silos_and_a_client_on_databases_and_keeps_their_state()
    {
        Skip.For(ReplicaServer.SkipReason);
        await BuildAsync();
        var servers = await ReplicaServer.StartAllAsync(_scope, ReplicaServer.TwoProducts);
        var (data, port) = (_scope.PathOf("data"), _scope.NextPorts(10));
        string[] run =
        [
            Path.Combine(Sample, "AppHost", "bin", "Release", "net11.0", "AppHost.dll"),
            $"--Shop:DataDirectory={data}", $"--Shop:SiloPort={port}", $"--Shop:GatewayPort={port + 3}",
            .. servers.Select((server, slot) => $"--ConnectionStrings:db{slot}={server.ConnectionString}"),
        ];

        Assert.Contains("visits: 1\n", await DotnetAsync(run), StringComparison.Ordinal);
        Assert.Contains("visits: 2\n", await DotnetAsync(run), StringComparison.Ordinal);
        Assert.Empty(Directory.GetDirectories(data));
    }

    private async Task BuildAsync()
    {
        foreach (var project in (string[])["Shop", "AppHost"])
        {
            await DotnetAsync(
                "build", Path.Combine(Sample, project), "-c", "Release", "--no-dependencies", "-m:1",
                "--disable-build-servers", "-p:RunAnalyzers=false", "-p:EnforceCodeStyleInBuild=false");
        }

        await Precompiler.ApplyAsync(Path.Combine(Sample, "Shop", "bin", "Release", "net11.0"));
    }

    /// <summary>Returns the variables of the section <c>CasPaxos:Cluster</c>, without this prefix.</summary>
    private static async Task<Dictionary<string, object>> SettingsOfAsync(
        IResource resource, IDistributedApplicationBuilder builder, string prefix = "CasPaxos__Cluster__")
    {
        var context = new EnvironmentCallbackContext(builder.ExecutionContext, resource);
        foreach (var annotation in resource.Annotations.OfType<EnvironmentCallbackAnnotation>().ToList())
        {
            await annotation.Callback(context);
        }

        return context.EnvironmentVariables.Where(one => one.Key.StartsWith(prefix, StringComparison.Ordinal))
            .ToDictionary(one => one.Key[prefix.Length..], one => one.Value);
    }

    private async Task<string> DotnetAsync(params string[] arguments)
    {
        // Aspire would give its web servers any ports from 10,000 on, also those that other tests are about to use.
        var variables = new Dictionary<string, string>
        {
            ["ASPIRE_PROXYLESS_ENDPOINT_PORT_RANGE"] = $"{TestScope.SparePorts.First}-{TestScope.SparePorts.Last}",
        };
        await using var dotnet = new LoggedProcess(
            _scope.PathOf($"{Guid.NewGuid():n}.log"), ["dotnet", .. arguments], variables);
        dotnet.Start();
        Assert.True(await dotnet.WaitForExitAsync(TimeSpan.FromMinutes(20)) == 0, dotnet.ReadLog());
        return dotnet.ReadLog();
    }
}
