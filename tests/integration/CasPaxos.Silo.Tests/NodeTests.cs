using System.Text.Json;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>A silo with its slot in a directory, and without any database in its settings.</summary>
public sealed class NodeTests : IDisposable
{
    private const string Token = "operator-0123456789abcdef0123456789abcdef";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-node-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_node_waits_for_its_init_serves_and_shows_its_store_to_operators_alone()
    {
        var settings = Settings();
        await using var silo = SiloProcess.Start(settings, Path.Combine(_folder.FullName, "silo.log"));
        await Eventually.HoldsAsync(() => silo.Id is null
            ? throw new InvalidOperationException(silo.ReadLog())
            : Task.FromResult(silo.ReadLog().Contains("holds no acceptor", StringComparison.Ordinal)));
        Assert.Contains("caspaxos restore --init", silo.ReadLog(), StringComparison.Ordinal);

        var init = await RunAsync("init", settings);
        await silo.WaitUntilReadyAsync();
        var again = await RunAsync("init --resume", settings);
        using var http = new HttpClient();
        var stranger = await ReadWhenReadyAsync(http, silo);
        http.DefaultRequestHeaders.Authorization = new("Bearer", Token);
        using var ready = JsonDocument.Parse(await ReadWhenReadyAsync(http, silo));

        Assert.True(init.ExitCode == 0, init.Output);
        Assert.Contains("1 replicas, 1 must promise, 1 must accept", init.Output, StringComparison.Ordinal);
        Assert.True(again.ExitCode == 2, again.Output);
        Assert.Equal("""{"ready":true}""", stranger);
        var store = ready.RootElement.GetProperty("slots")[0].GetProperty("store");
        Assert.True(store.GetProperty("fileBytes").GetInt64() > 0, store.ToString());
        Assert.DoesNotContain(settings["CasPaxos:Cluster:ClusterSecrets:0"], silo.ReadLog() + init.Output);
        Assert.Equal(0, await silo.StopAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_node_that_waits_can_be_told_to_stop()
    {
        await using var silo = SiloProcess.Start(Settings(), Path.Combine(_folder.FullName, "silo.log"));
        await Eventually.HoldsAsync(
            () => Task.FromResult(silo.ReadLog().Contains("holds no acceptor", StringComparison.Ordinal)));

        var exitCode = await silo.StopAsync();

        Assert.True(exitCode == 0, silo.ReadLog());
        Assert.DoesNotContain("   at ", silo.ReadLog(), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Settings_of_a_node_that_are_wrong_are_named()
    {
        var unknown = await RunAsync("run", Settings(
            ("Silo:Clustering", "AdoNet"), ("CasPaxos:Cluster:DataDirectroy", "/tmp")));
        var invalid = await RunAsync("run", Settings(
            ("CasPaxos:Cluster:Node", "http://127.0.0.1:2"),
            ("CasPaxos:Cluster:DataDirectory", ""),
            ("CasPaxos:Cluster:ClusterSecrets:0", "short")));
        var plain = await RunAsync("init", Settings(("CasPaxos:Cluster:Nodes:0", "https://127.0.0.1:1")));

        AssertTold(unknown, "Silo:Clustering: is AdoNet", "CasPaxos:Cluster:DataDirectroy: there is no such setting");
        AssertTold(
            invalid,
            "CasPaxos:Cluster:Node:", "CasPaxos:Cluster:DataDirectory:", "CasPaxos:Cluster:ClusterSecrets:0:");
        AssertTold(plain, "Silo:Tls:CertificatePath");
    }

    /// <summary>A stall of two seconds makes a silo unready for a moment.</summary>
    private static async Task<string> ReadWhenReadyAsync(HttpClient http, SiloProcess silo)
    {
        using var answer = await Eventually.ReachedAsync(
            () => http.GetAsync(new Uri(silo.HttpUrl!, "health/ready")), static one => one.IsSuccessStatusCode);
        return await answer.Content.ReadAsStringAsync();
    }

    private static void AssertTold((int ExitCode, string Output) result, params string[] parts)
    {
        Assert.True(result.ExitCode == 1, result.Output);
        Assert.All(parts, part => Assert.Contains(part, result.Output, StringComparison.Ordinal));
        Assert.DoesNotContain("   at ", result.Output, StringComparison.Ordinal);
    }

    private async Task<(int ExitCode, string Output)> RunAsync(string command, Dictionary<string, string> settings)
    {
        await using var process = SiloProcess.Start(
            settings, Path.Combine(_folder.FullName, $"{Guid.NewGuid():n}.log"), command);
        return (await process.WaitForExitAsync(), process.ReadLog());
    }

    private Dictionary<string, string> Settings(params (string Name, string Value)[] more)
    {
        var node = $"http://127.0.0.1:{FreePorts.Next()}";
        var settings = new Dictionary<string, string>
        {
            ["Silo:SiloPort"] = $"{FreePorts.Next()}",
            ["Silo:GatewayPort"] = $"{FreePorts.Next()}",
            ["Silo:HttpUrl"] = $"http://127.0.0.1:{FreePorts.Next()}",
            ["CasPaxos:Access:0:Name"] = "operator",
            ["CasPaxos:Access:0:Token"] = Token,
            ["CasPaxos:Access:0:Rights"] = "Admin",
            ["CasPaxos:Cluster:Nodes:0"] = node,
            ["CasPaxos:Cluster:Node"] = node,
            ["CasPaxos:Cluster:DataDirectory"] = Path.Combine(_folder.FullName, "data"),
            ["CasPaxos:Cluster:ClusterSecrets:0"] = "cluster-0123456789abcdef0123456789",
            ["CasPaxos:Cluster:AllowAnyFileSystem"] = "true",
        };
        foreach (var (name, value) in more)
        {
            settings[name] = value;
        }

        return settings;
    }
}
