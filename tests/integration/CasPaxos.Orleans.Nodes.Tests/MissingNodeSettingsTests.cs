using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>The other ways to host a node name a missing setting, as <c>UseCasPaxosCluster</c> does.</summary>
public sealed class MissingNodeSettingsTests
{
    private const string Node = "http://127.0.0.1:1";

    private static readonly string[] Settings =
        [$"Nodes:0={Node}", $"Node={Node}", "DataDirectory=never-made", $"ClusterSecrets:0={TestNodes.ClusterSecret}"];

    public static TheoryData<string, bool> Cases()
    {
        var cases = new TheoryData<string, bool>();
        foreach (var name in (string[])["Nodes", "Node", "DataDirectory", "ClusterSecrets"])
        {
            cases.Add(name, false);
            cases.Add(name, true);
        }

        return cases;
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public Task Beside_another_membership(string name, bool initializes) => AssertNamedAsync(
        name,
        initializes,
        static silo => silo.UseLocalhostClustering().UseCasPaxosNodes(silo.Configuration.GetSection("Own")));

    [Theory]
    [MemberData(nameof(Cases))]
    public Task With_options_from_code(string name, bool initializes) =>
        AssertNamedAsync(name, initializes, silo => silo.UseCasPaxosCluster(options =>
        {
            (options.Node, options.DataDirectory) = (Unless("Node", Node), Unless("DataDirectory", "never-made"));
            Add(options.Nodes, Unless("Nodes", Node));
            Add(options.ClusterSecrets, Unless("ClusterSecrets", TestNodes.ClusterSecret));

            string? Unless(string setting, string value) => setting == name ? null : value;
        }));

    private static void Add(IList<string> list, string? item)
    {
        if (item is not null)
        {
            list.Add(item);
        }
    }

    private static async Task AssertNamedAsync(string name, bool initializes, Action<ISiloBuilder> configure)
    {
        using var host = SettingsHost.Silo(
            Settings.Where(setting => setting.Split(':', '=')[0] != name).Select(static setting => $"Own:{setting}"),
            configure);

        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(
            () => initializes ? host.Services.InitializeCasPaxosAsync() : host.Built.StartAsync());

        Assert.Contains(nameof(CasPaxosClusterOptions), failure.Message);
        Assert.Contains($" {name}:", failure.Message);
    }
}
