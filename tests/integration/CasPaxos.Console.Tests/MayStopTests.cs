using System.Net;
using System.Text.Json.Nodes;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests;

/// <summary>What the console and the metrics say about the nodes.</summary>
[Collection(nameof(ConsoleCluster))]
public sealed class MayStopTests(ConsoleCluster shared)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_console_and_the_metrics_show_the_resources_of_nodes_and_that_one_may_stop()
    {
        await using var admin = await shared.OpenAsync("");
        using var http = new HttpClient { BaseAddress = shared.Silos.HttpUrls[1] };

        await admin.SeesAsync("One more node may stop.");
        await Expect(admin.Page.GetByLabel("Nodes").Locator("tbody tr")).ToHaveCountAsync(3);
        await admin.SeesAsync("Memory free (MiB)");
        string[] names = ["memory_used_bytes", "memory_free_bytes", "store_disk_free_bytes", "store_failing"];
        await Eventually.ReachedAsync(
            () => http.GetStringAsync("metrics"), text => names.All(name => text.Contains($"\ncaspaxos_{name}")));
    }
}

/// <summary>What HTTP and the command line say while a node fails. This needs a cluster of its own.</summary>
public sealed class FailingNodeTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_paused_node_and_a_deleted_store_forbid_a_stop_and_only_the_broken_node_is_not_ready()
    {
        await using var cluster = await SiloProcessCluster.StartNodesAsync(new());
        await UntilAsync(cluster, 0, "may-stop", HttpStatusCode.OK);
        await Eventually.ReachedAsync(() => StatusAsync(cluster), static status => status.ExitCode == 0);

        File.Delete(Path.Combine(cluster.DataDirectoryOf(2), "registers.db"));
        await UntilAsync(cluster, 2, "ready", HttpStatusCode.ServiceUnavailable);
        var refused = await UntilAsync(
            cluster, 0, "may-stop", HttpStatusCode.ServiceUnavailable, "2 of 3 replicas serve without a warning");
        var ready = await UntilAsync(cluster, 1, "ready", HttpStatusCode.OK, "Replica 2: It does not serve");
        var status = await Eventually.ReachedAsync(() => StatusAsync(cluster), static status => status.ExitCode == 9);

        Assert.False((bool)refused["mayStop"]!);
        Assert.Equal(("Degraded", false), ($"{ready["status"]}", (bool)ready["mayStop"]!));
        Assert.Contains("No node may stop. 2 of 3 replicas", status.Output);
        Assert.Matches("Replica 2 .*does not serve: .*deleted", status.Output);
        Assert.Contains("FREE MEMORY", status.Output);

        // The figures of the store are gone when a look has given up on the node.
        cluster.Silos[2].Pause();
        var alone = await UntilAsync(cluster, 0, "ready", HttpStatusCode.OK, "\"store\":null");
        Assert.False((bool)alone["mayStop"]!);
    }

    private static async Task<JsonNode> UntilAsync(
        SiloProcessCluster cluster, int silo, string check, HttpStatusCode status, string text = "")
    {
        using var http = new HttpClient { BaseAddress = cluster.HttpUrls[silo] };
        var (_, body) = await Eventually.ReachedAsync(
            async () =>
            {
                using var answer = await http.GetAsync($"health/{check}");
                return (answer.StatusCode, Body: await answer.Content.ReadAsStringAsync());
            },
            answer => answer.StatusCode == status && answer.Body.Contains(text));
        return JsonNode.Parse(body)!;
    }

    private static async Task<(int ExitCode, string Output)> StatusAsync(SiloProcessCluster cluster)
    {
        await using var command = new LoggedProcess(
            Path.GetTempFileName(),
            [
                "dotnet", "exec", $"{AppContext.BaseDirectory}caspaxos-cli.dll", "status", "--may-stop",
                "--allow-shared-server", "--direct", $"{cluster.Nodes[0]}",
            ],
            new Dictionary<string, string>
            {
                ["CASPAXOS_SECRET"] = SiloProcessCluster.ClusterSecret,
                ["CASPAXOS_TIMEOUT"] = "60",
            });
        command.Start();
        var result = (await command.WaitForExitAsync(), command.ReadLog());
        File.Delete(command.Log);
        return result;
    }
}
