using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>Both commands that read settings name those that are missing.</summary>
public sealed class MissingSettingTests : IDisposable
{
    private const string Cluster = "CasPaxos:Cluster:";

    private readonly TemporaryFolder _folder = new("caspaxos-missing-");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public Task An_init_names_a_connection_string_that_is_missing() => AssertNamedAsync(
        "init", new() { ["CasPaxos:Slots:0:ConnectionName"] = "db0" }, "ConnectionStrings:db0");

    [Fact]
    [Trait("Category", "Slow")]
    public Task An_init_names_a_slot_without_a_place() => AssertNamedAsync(
        "init", new() { ["CasPaxos:Slots:0:ConnectionString"] = " " }, "CasPaxos:Slots:0:ConnectionString");

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("run", "Nodes")]
    [InlineData("run", "Node")]
    [InlineData("run", "DataDirectory")]
    [InlineData("run", "ClusterSecrets")]
    [InlineData("init", "Nodes")]
    [InlineData("init", "DataDirectory")]
    [InlineData("init", "ClusterSecrets")]
    public Task A_setting_of_a_node_is_named(string command, string name)
    {
        var node = $"http://127.0.0.1:{FreePorts.Next()}";
        var settings = new Dictionary<string, string>
        {
            ["Silo:SiloPort"] = $"{FreePorts.Next()}",
            ["Silo:GatewayPort"] = $"{FreePorts.Next()}",
            ["Silo:HttpUrl"] = $"http://127.0.0.1:{FreePorts.Next()}",
            [$"{Cluster}Nodes:0"] = node,
            [$"{Cluster}Node"] = node,
            [$"{Cluster}DataDirectory"] = _folder.PathOf("data"),
            [$"{Cluster}ClusterSecrets:0"] = "cluster-0123456789abcdef0123456789",
        };
        Assert.True(settings.Remove(Cluster + name) || settings.Remove($"{Cluster}{name}:0"));
        return AssertNamedAsync(command, settings, Cluster + name);
    }

    private async Task AssertNamedAsync(string command, Dictionary<string, string> settings, string name)
    {
        await using var process = SiloProcess.Start(settings, _folder.PathOf("log"), command);

        var (exitCode, output) = (await process.WaitForExitAsync(), process.ReadLog());

        Assert.True(exitCode == 1 && output.Contains($"\n  {name}:", StringComparison.Ordinal), output);
        Assert.DoesNotContain("   at ", output, StringComparison.Ordinal);
    }
}
