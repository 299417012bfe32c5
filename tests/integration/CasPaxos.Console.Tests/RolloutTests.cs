using System.Runtime.Versioning;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests;

/// <summary>
/// The manifest and roll.sh under the real controllers of Kubernetes. The test is the kubelet: it restarts a silo when
/// its pod is replaced, and reports its readiness.
/// </summary>
[Collection(ControlPlane.Collection)]
[UnsupportedOSPlatform("windows")]
public sealed class RolloutTests
{
    private readonly string?[] _ids = new string?[3];
    private readonly bool?[] _reported = new bool?[3];
    private readonly Task[] _restarts = [Task.CompletedTask, Task.CompletedTask, Task.CompletedTask];
    private readonly List<int> _replaced = [];

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task A_rollout_never_takes_a_second_node_down_and_all_pods_start_without_waiting_for_each_other()
    {
        await using var plane = new ControlPlane();
        await plane.StartAsync();
        await plane.RunAsync("apply", "-f", Checkout.PathOf("deploy", "kubernetes.yaml"));
        await Eventually.ReachedAsync(() => ListAsync(plane), static ids => ids.Length == 3);
        await using var cluster = await SiloProcessCluster.StartNodesAsync(new());
        await cluster.Silos[0].KillAsync();
        await Eventually.HoldsAsync(async () => await ActAsync(plane, cluster) == 2);

        await plane.RunAsync("set", "image", "statefulset/caspaxos", "silo=caspaxos-silo:next");
        await Eventually.ReachedAsync(
            () => plane.RunAsync("get", "statefulset/caspaxos", "-o", "jsonpath={.status.observedGeneration}"),
            static generation => generation == "2");
        Assert.Equal(_ids, await ListAsync(plane));

        await using var roll = await plane.StartRollAsync(cluster.HttpUrls);
        for (var pods = 1; roll.Id is not null; pods++) // Each pod has the whole limit of one wait.
        {
            await Eventually.HoldsAsync(async () =>
            {
                await ActAsync(plane, cluster);
                return roll.Id is null || _replaced.Count >= pods;
            });
        }

        Assert.True(await roll.WaitForExitAsync() == 0, roll.ReadLog());
        Assert.Equal([0, 2, 1], _replaced);

        await plane.RunAsync("delete", "pods", "--all", "--wait=false");
        await Eventually.ReachedAsync(() => ListAsync(plane), ids => ids.Except(_ids).Count() == 3);
    }

    private static async Task<string[]> ListAsync(ControlPlane plane) =>
        (await plane.RunAsync("get", "pods", "-o", "jsonpath={.items[*].metadata.uid}"))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static async Task<bool> IsReadyAsync(SiloProcess silo)
    {
        using var http = new HttpClient();
        try
        {
            using var answer = await http.GetAsync(new Uri(silo.HttpUrl!, "health/ready"));
            return answer.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private static async Task RestartAsync(SiloProcess silo)
    {
        await (silo.Id is null ? Task.CompletedTask : silo.StopAsync());
        await silo.RestartAsync();
    }

    /// <summary>One round of the kubelets. Returns the number of ready pods.</summary>
    private async Task<int> ActAsync(ControlPlane plane, SiloProcessCluster cluster)
    {
        await Task.Delay(250);
        foreach (var (pod, id) in (await ListAsync(plane) is { Length: 3 } ids ? ids : []).Index())
        {
            if (_ids[pod] is not null && _ids[pod] != id)
            {
                Assert.All(_reported.Where((_, other) => other != pod), Assert.True);
                _replaced.Add(pod);
                (_restarts[pod], _reported[pod]) = (RestartAsync(cluster.Silos[pod]), null);
            }

            _ids[pod] = id;
            var ready = _restarts[pod].IsCompleted && await IsReadyAsync(cluster.Silos[pod]);
            var status = $$"""{"phase":"Running","conditions":[{"type":"Ready","status":"{{ready}}"}]}""";
            if (_reported[pod] != ready && (await plane.TryAsync(
                "patch", "pod", $"caspaxos-{pod}", "--subresource=status", "-p",
                $$"""{"metadata":{"uid":"{{id}}"},"status":{{status}} }""")).ExitCode == 0)
            {
                _reported[pod] = ready;
            }
        }

        return _reported.Count(static ready => ready == true);
    }
}
