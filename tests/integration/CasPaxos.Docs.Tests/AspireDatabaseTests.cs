using System.Text.Json.Nodes;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Docs.Tests;

/// <summary>An AppHost whose replicas are in databases. No silo runs; <see cref="AspireTests"/> starts them.</summary>
public sealed class AspireDatabaseTests : IDisposable
{
    private static readonly string Shop =
        Checkout.PathOf("tests/integration/CasPaxos.Docs.Tests/Consumers/Aspire/Shop/Shop.csproj");

    private readonly TestScope _scope = new();

    public void Dispose() => _scope.Dispose();

    [Fact]
    public async Task Only_the_first_local_run_initialises_and_a_later_one_reports_a_loss()
    {
        Skip.For(ReplicaServer.SkipReason);
        var servers = await ReplicaServer.StartAllAsync(_scope, ReplicaServer.TwoProducts);
        var postgres = (PostgresServer)servers[1].Server;

        Assert.Equal(KnownResourceStates.Running, (await RunAsync(servers)).State);
        Assert.True(await HasReplicaAsync());
        await servers[1].ClearAsync();
        Assert.Equal(KnownResourceStates.Running, (await RunAsync(servers)).State);

        await servers[0].ClearAsync();
        await servers[2].ClearAsync();
        var (state, log) = await RunAsync(servers);
        Assert.Equal(KnownResourceStates.FailedToStart, state);
        Assert.Contains("are empty now: db0, db1, db2", log);
        Assert.False(await HasReplicaAsync());

        Directory.Delete(_scope.PathOf("data"), recursive: true);
        Assert.Equal(KnownResourceStates.Running, (await RunAsync(servers)).State);
        Assert.True(await HasReplicaAsync());

        async Task<bool> HasReplicaAsync() =>
            await postgres.ExecuteAsync("SELECT to_regnamespace('caspaxos') IS NOT NULL") is true;
    }

    [Theory]
    [InlineData("localhost:5432/shop", true)]
    [InlineData("::1:5432/shop", true)]
    [InlineData("mysql://127.0.0.1:3306/shop", true)]
    [InlineData("sqlserver://127.0.0.1,1433/shop", true)]
    [InlineData("db.example:5432/localhost", false)]
    [InlineData("localhost,db.example:5432/shop", false)]
    [InlineData("mysql://localhost.example:3306/shop", false)]
    public void Only_a_loopback_address_counts_as_local(string address, bool isLocal) =>
        Assert.Equal(isLocal, LocalDatabaseInit.IsOnThisMachine(address));

    [Fact]
    public async Task A_published_cluster_refers_to_its_databases_and_has_no_disk_no_init_and_no_password()
    {
        var manifest = _scope.PathOf("manifest.json");
        var builder = DistributedApplication.CreateBuilder(
            ["--operation", "publish", "--publisher", "manifest", "--output-path", manifest]);
        builder.Configuration["ConnectionStrings:db0"] = "Host=127.0.0.1;Password=not-for-manifests";
        var cluster = builder.AddCasPaxosCluster("shop", Shop, options =>
        {
            options.Nodes = 3;
            options.Databases.Add(builder.AddConnectionString("db0"));
            options.Databases.Add(builder.AddResource(new MySqlDatabaseResource("db1", "Server=127.0.0.1")));
        });
        builder.AddDotnetProject("web", Shop).WithReference(cluster);
        await using var host = builder.Build();

        await host.RunAsync();

        var text = await File.ReadAllTextAsync(manifest);
        var resources = JsonNode.Parse(text)!["resources"]!;
        Assert.Equal(["0", "1", "0"], Enumerable.Range(0, 3).Select(silo => Read($"shop-{silo}", "CasPaxos__Slot")));
        Assert.Equal("{db0.connectionString}", Read("shop-2", "CasPaxos__Cluster__Databases__0"));
        Assert.All(
            [Read("shop-2", "CasPaxos__Cluster__Databases__1"), Read("web", "CasPaxos__Cluster__Databases__1")],
            value => Assert.Equal("Invariant=MySql.Data.MySqlConnector;{db1.connectionString}", value));
        Assert.DoesNotMatch("not-for-manifests|DataDirectory|AllowSharedServer|7070", text);
        Assert.False(cluster.Resource.HasAnnotationOfType<ResourceSnapshotAnnotation>());

        string? Read(string resource, string variable) => (string?)resources[resource]!["env"]![variable];
    }

    [Theory]
    [InlineData("a b a", 7070, false, "has 'a' more than once")]
    [InlineData("a b c d e f g h i j", 7070, false, "has 10 entries, but a cluster has at most 9")]
    [InlineData("a b c", 8000, false, "NodePort 8000 has no effect")]
    [InlineData("a b c", 7070, true, "HasPersistentDisks has no effect")]
    public void Options_that_do_not_fit_databases_are_refused(string names, int port, bool hasDisks, string reason)
    {
        var builder = DistributedApplication.CreateBuilder();
        var databases = names.Split(' ').Distinct().ToDictionary(one => one, one => builder.AddConnectionString(one));

        var refused = Assert.Throws<ArgumentException>(() => builder.AddCasPaxosCluster("shop", Shop, options =>
        {
            (options.NodePort, options.HasPersistentDisks) = (port, hasDisks);
            Array.ForEach(names.Split(' '), name => options.Databases.Add(databases[name]));
        }));

        Assert.Contains(reason, refused.Message);
    }

    /// <summary>Begins a local run as Aspire's orchestrator does, and waits for the end of its init.</summary>
    private async Task<(string State, string Log)> RunAsync(ReplicaServer[] servers)
    {
        var builder = DistributedApplication.CreateBuilder();
        builder.Configuration["ConnectionStrings:db1"] = servers[1].ConnectionString;
        builder.Configuration["ConnectionStrings:db2"] = servers[2].ConnectionString;
        var asOfAspire = servers[0].ConnectionString.Split(';', 2)[1];
        var cluster = builder.AddCasPaxosCluster("shop", Shop, options =>
        {
            options.DataDirectory = _scope.PathOf("data");
            options.Databases.Add(builder.AddResource(new MySqlDatabaseResource("db0", asOfAspire)));
            options.Databases.Add(builder.AddConnectionString("db1"));
            options.Databases.Add(builder.AddConnectionString("db2"));
        }).Resource;
        await using var host = builder.Build();
        var logs = host.Services.GetRequiredService<ResourceLoggerService>();
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(3));

        await builder.Eventing.PublishAsync(
            new InitializeResourceEvent(cluster, builder.Eventing, logs, host.ResourceNotifications, host.Services));
        var state = await host.ResourceNotifications.WaitForResourceAsync(
            "shop", [KnownResourceStates.Running, KnownResourceStates.FailedToStart], patience.Token);

        var lines = state == KnownResourceStates.Running
            ? []
            : await logs.WatchAsync(cluster).FirstAsync(patience.Token);
        return (state, string.Join('\n', lines.Select(line => line.Content)));
    }

    /// <summary>Stands for Aspire's class of this name, which needs a container.</summary>
    private sealed class MySqlDatabaseResource(string name, string text) : Resource(name), IResourceWithConnectionString
    {
        public ReferenceExpression ConnectionStringExpression => ReferenceExpression.Create($"{text}");
    }
}
