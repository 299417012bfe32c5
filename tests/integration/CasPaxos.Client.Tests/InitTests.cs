using System.Net;
using CasPaxos.Testing;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace CasPaxos.Client.Tests;

/// <summary>The first commands of a new user.</summary>
public sealed class InitTests : IDisposable
{
    private const string Secret = "cluster-0123456789abcdef0123456789";

    private readonly TemporaryFolder _folder = new("caspaxos-init-");
    private readonly string[] _nodes = [.. Enumerable.Range(0, 3).Select(_ => $"http://127.0.0.1:{FreePorts.Next()}")];
    private readonly int _gateway = FreePorts.Next();

    public void Dispose() => _folder.Dispose();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Init_waits_for_a_node_that_starts_later_and_the_cluster_is_found_without_its_id()
    {
        using var host = Build(0, _nodes[0]);
        using var init = CliProcess.Start(["init", "--direct", _nodes[0], "--wait", "600"], With(Secret));
        await init.SaidAsync("Waiting");

        var started = host.StartAsync();
        var made = await init.EndAsync();
        Assert.True(made.ExitCode == 0, made.ToString());
        await started;
        var put = await Cli.RunAsync(["put", "a", "v", "--gateway", $"127.0.0.1:{_gateway}"]);

        Assert.Contains($"Replica 0: {_nodes[0]}\nWarning: It takes three replicas", made.Text);
        Assert.True(put.ExitCode == 0, put.ToString());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Each_mistake_is_named_at_once_and_changes_nothing()
    {
        var hosts = _nodes.Select((_, node) => Build(node, _nodes)).ToList();
        var started = Task.WhenAll(hosts.Select(host => host.StartAsync()));
        string[] init = ["init", "--direct", string.Join(", ", _nodes), "--wait", "600"];
        var other = With("another-0123456789abcdef0123456789");

        var stranger = await Cli.RunAsync(init, variables: other);
        var shared = await Cli.RunAsync(init, variables: With(Secret));
        var made = await Cli.RunAsync([.. init, "--allow-shared-server", "--json"], variables: With(Secret));
        Assert.True(made.ExitCode == 0, made.ToString());
        await started;
        var again = await Cli.RunAsync([.. init, "--allow-shared-server", "--resume"], variables: With(Secret));
        var locked = await Cli.RunAsync(["get", "a", "--direct", _nodes[0]], variables: other);
        var named = await Cli.RunAsync(["get", "a", "--gateway", $"127.0.0.1:{_gateway}", "--cluster-id", "x"]);
        var nobody = await Cli.RunAsync(
            ["init", "--nodes", $"http://127.0.0.1:{FreePorts.Next()}", "--wait", "0"], variables: With(Secret));
        await Task.WhenAll(hosts.Select(host => host.StopAsync()));
        hosts.ForEach(host => host.Dispose());

        AssertTold(stranger, ExitCodes.Failed, "ClusterSecrets");
        AssertTold(shared, ExitCodes.Refused, "add --allow-shared-server");
        AssertTold(again, ExitCodes.Refused, "already initialised");
        AssertTold(locked, ExitCodes.Failed, "ClusterSecrets");
        AssertTold(named, ExitCodes.Failed, "--cluster-id 'x'");
        AssertTold(nobody, ExitCodes.Unavailable, "does not answer");
        Assert.DoesNotContain("init", locked.Errors);
        Assert.Equal(_nodes, made.Json.GetProperty("members").EnumerateArray().Select(
            member => member.GetProperty("address").GetString()));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Init_makes_a_cluster_of_databases()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var server = await SharedServers.PostgresAsync();
        string[] slots =
            [await SharedServers.NewPostgresDatabaseAsync(), await SharedServers.NewPostgresDatabaseAsync()];
        var variables = new Dictionary<string, string>
        {
            ["CASPAXOS_DIRECT"] = $"{string.Join('|', slots)}\r\n",
            ["CASPAXOS_ALLOW_SHARED_SERVER"] = "True\r\n",
        };

        var missing = await Cli.RunAsync(
            ["init", "--direct", server.ConnectionString("missing"), "--wait", "600"]);
        var made = await Cli.RunAsync(["init"], variables: variables);
        var counted = await Cli.RunAsync(["incr", "visits"], variables: variables);

        AssertTold(missing, ExitCodes.Failed, "does not exist");
        Assert.Contains("2 replicas, 2 must promise", made.Text);
        Assert.Equal((0, "1"), (counted.ExitCode, counted.Line));
    }

    [Fact]
    public void The_line_break_of_a_secret_file_is_kept_for_nodes_of_older_versions()
    {
        File.WriteAllText(_folder.PathOf("secret"), $"{Secret}\n");
        var variables = new Dictionary<string, string>
        {
            ["CASPAXOS_SECRET_FILE"] = $"{_folder.PathOf("secret")}\r",
            ["CASPAXOS_DIRECT"] = $"{string.Join("\r\n", _nodes)}\r\n",
        };

        var settings = (ConnectionSettings.Direct)ConnectionSettings.Read(
            CommandLineProgram.CreateRoot().Parse("status"), variables.GetValueOrDefault);

        Assert.Equal(_nodes, settings.Slots);
        Assert.Equal([$"{Secret}\n"], settings.Nodes!.Options.Security.Secrets!());
    }

    [Theory]
    [InlineData("http://a:1|http://b:1", "http://a:1", "http://b:1")]
    [InlineData("http://a:1 | http://b:1, http://c:1", "http://a:1", "http://b:1", "http://c:1")]
    [InlineData("Host=a;Port=1|Port=2; server = b", "Host=a;Port=1", "Port=2; server = b")]
    [InlineData("http://a:1|Host=b;Password='x|y z'", "http://a:1", "Host=b;Password='x|y z'")]
    [InlineData("Host=a;Password=x|y", "Host=a;Password=x|y")]
    [InlineData("Password=x|y;Host=a", "Password=x|y;Host=a")]
    public void One_option_may_name_several_slots_as_the_variable_does(string option, params string[] slots)
    {
        var settings = (ConnectionSettings.Direct)ConnectionSettings.Read(
            CommandLineProgram.CreateRoot().Parse(["status", "--direct", option]), With(Secret).GetValueOrDefault);

        Assert.Equal(slots, settings.Slots);
    }

    private static Dictionary<string, string> With(string secret) => new() { ["CASPAXOS_SECRET"] = secret };

    private static void AssertTold(CliResult result, int exitCode, string text) =>
        Assert.True(result.ExitCode == exitCode && result.Errors.Contains(text), result.ToString());

    private IHost Build(int node, params string[] nodes)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(silo => silo
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), node == 0 ? _gateway : 0)
            .Configure<ClusterOptions>(cluster => cluster.ClusterId = cluster.ServiceId = "caspaxos")
            .UseCasPaxosCluster(options =>
            {
                Array.ForEach(nodes, options.Nodes.Add);
                (options.Node, options.DataDirectory) = (nodes[node], _folder.PathOf($"{node}"));
                options.ClusterSecrets.Add($"{Secret}\n");
                options.AllowAnyFileSystem = options.AllowSharedServer = true;
            }));
        return builder.Build();
    }
}
