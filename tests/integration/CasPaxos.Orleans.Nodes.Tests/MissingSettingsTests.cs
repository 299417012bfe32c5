using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Each setting that a node needs is named if it is missing or empty, at the start and in the init.</summary>
public sealed class MissingSettingsTests
{
    private static readonly string[] Settings =
    [
        "Nodes:0=http://127.0.0.1:1", "Node=http://127.0.0.1:1", "DataDirectory=never-made",
        $"ClusterSecrets:0={TestNodes.ClusterSecret}",
    ];

    public static TheoryData<string, bool, bool> Cases()
    {
        var cases = new TheoryData<string, bool, bool>();
        foreach (var setting in Settings.Select(static setting => setting.Split('=')[0]))
        {
            cases.Add(setting, false, false);
            cases.Add(setting, false, true);
            cases.Add(setting, true, false);
            cases.Add(setting, true, true);
        }

        return cases;
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_missing_setting_is_named(string name, bool isEmpty, bool initializes)
    {
        var others = Settings.Where(setting => !setting.StartsWith($"{name}=", StringComparison.Ordinal));
        using var host = SettingsHost.Silo(
            (isEmpty ? others.Append($"{name}=") : others).Select(static setting => $"CasPaxos:Cluster:{setting}"));

        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(
            () => initializes ? host.Services.InitializeCasPaxosAsync() : host.Built.StartAsync());

        Assert.Contains(nameof(CasPaxosClusterOptions), failure.Message);
        Assert.Contains($" {(isEmpty ? name : name.Split(':')[0])}:", failure.Message);
    }
}
