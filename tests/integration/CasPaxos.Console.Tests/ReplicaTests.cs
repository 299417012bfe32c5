using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests;

/// <summary>Grows and shrinks the set of pods under the real controllers, as docs/kubernetes.md says.</summary>
[Collection(ControlPlane.Collection)]
[UnsupportedOSPlatform("windows")]
public sealed class ReplicaTests : IAsyncLifetime
{
    private const string Exec = "kubectl exec caspaxos-0 -- ";
    private const int Registers = 40;

    private readonly ControlPlane _plane = new();
    private readonly HttpClient _http = new();
    private readonly Kubelet _kubelet;

    public ReplicaTests() => _kubelet = new Kubelet(_plane);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _kubelet.DisposeAsync();
        await _plane.DisposeAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task More_replicas_form_a_team_and_drained_pods_leave_and_return_with_their_volumes()
    {
        await DeployAsync();
        var first = await IdsAsync(3);

        await ApplyAsync(replicas: 6);
        Assert.Equal("", await SharesAsync());
        await RunFromPageAsync("grow");
        Assert.Equal("2048 2048", await SharesAsync());
        await ReadAllAsync(pod: 5);

        await RunFromPageAsync("drain http");
        await ApplyAsync(replicas: 3);
        Assert.Equal("4096", await SharesAsync());
        await ReadAllAsync(pod: 0);

        await ApplyAsync(replicas: 6);
        await RunFromPageAsync("drain --cancel");
        await RunFromPageAsync("grow");
        Assert.Equal("2048 2048", await SharesAsync());
        await ReadAllAsync(pod: 4);
        Assert.Equal(first, (await IdsAsync(6))[..3]); // No pod was restarted for any of this.
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task Members_that_were_removed_without_a_drain_stop_only_their_team_and_return_with_their_data()
    {
        await GrowAsync();

        await ApplyAsync(replicas: 3);
        await Eventually.ReachedAsync(
            () => ReadAsync(0, "health/ready"), static text => text.Contains("Shard 1 has no quorum"));
        await _kubelet.UntilReadyAsync(3);

        await ApplyAsync(replicas: 6);
        await ReadAllAsync(pod: 0);
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task A_rollout_replaces_the_pods_of_two_teams_one_at_a_time_and_the_budget_protects_the_others()
    {
        await GrowAsync();
        var old = await IdsAsync(6);
        await _kubelet.SiloOf((await _kubelet.PodsAsync(Kubelet.SiloLabel, 6))[4]).KillAsync();
        await Eventually.ReachedAsync(_kubelet.ActAsync, static ready => ready == 5);
        await _plane.RunAsync("wait", "--for=jsonpath={.status.currentHealthy}=5", "pdb/caspaxos", "--timeout=120s");
        Assert.Contains("disruption budget", await TryEvictAsync("caspaxos-3"));

        await _plane.RunAsync("set", "image", "statefulset/caspaxos", "silo=caspaxos-silo:next");
        await using var roll = await _plane.StartRollAsync(_kubelet.HttpUrls);
        for (var replaced = 1; roll.Id is not null; replaced++) // Each pod has the whole limit of one wait.
        {
            await Eventually.HoldsAsync(async () =>
            {
                await _kubelet.ActAsync();
                return roll.Id is null || _kubelet.ReadyAtDeletions.Count >= replaced;
            });
        }

        Assert.True(await roll.WaitForExitAsync() == 0, roll.ReadLog());
        Assert.Equal([5, 5, 5, 5, 5, 5], _kubelet.ReadyAtDeletions);
        Assert.Empty(old.Intersect(await IdsAsync(6)));
        await ReadAllAsync(pod: 0);
    }

    private async Task DeployAsync()
    {
        await _kubelet.DeployAsync();
        var variables = await _kubelet.VariablesAsync((await _kubelet.PodsAsync(Kubelet.SiloLabel, 3))[0]);
        _http.DefaultRequestHeaders.Authorization = new("Bearer", variables["CasPaxos__Access__0__Token"].Trim());
        for (var key = 0; key < Registers; key++)
        {
            using var value = new StringContent($"value {key}");
            await Eventually.HoldsAsync(async () =>
            {
                using var answer = await _http.PutAsync(new Uri(_kubelet.HttpUrls[0], $"registers/{key}"), value);
                return answer.IsSuccessStatusCode;
            });
        }
    }

    private async Task GrowAsync()
    {
        await DeployAsync();
        await ApplyAsync(replicas: 6);
        await RunFromPageAsync("grow");
    }

    /// <summary>Applies the manifest with another number of replicas, and waits until all pods are ready.</summary>
    private async Task ApplyAsync(int replicas)
    {
        var manifest = await File.ReadAllTextAsync(Checkout.PathOf("deploy", "kubernetes.yaml"));
        await File.WriteAllTextAsync(
            _plane.PathOf("set.yaml"), manifest.Replace("replicas: 3", $"replicas: {replicas}"));
        await _plane.RunAsync("apply", "-f", _plane.PathOf("set.yaml"));
        await _kubelet.UntilReadyAsync(replicas);
    }

    /// <summary>Runs the command <c>caspaxos cluster</c> of the page that begins with these words.</summary>
    private async Task RunFromPageAsync(string words)
    {
        var page = (await File.ReadAllTextAsync(Checkout.PathOf("docs", "kubernetes.md"))).Replace("\\\n", "");
        var command = page.Split('\n', '`').Select(static line => string.Join(' ', Words(line)))
            .Single(line => line.StartsWith($"{Exec}caspaxos cluster {words}", StringComparison.Ordinal));
        var pod = (await _kubelet.ListAsync(Kubelet.SiloLabel))[0];
        var (exitCode, output) = await _kubelet.ExecuteAsync(pod, Words(command[Exec.Length..]));
        Assert.True(exitCode == 0, output);

        static string[] Words(string line) => line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }

    private async Task<string> TryEvictAsync(string pod)
    {
        await File.WriteAllTextAsync(
            _plane.PathOf("eviction"),
            $$"""{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "{{pod}}"} }""");
        return (await _plane.TryAsync(
            "create", "--raw", $"/api/v1/namespaces/default/pods/{pod}/eviction", "-f", _plane.PathOf("eviction")))
            .Output;
    }

    private async Task<string[]> IdsAsync(int count) =>
        [.. (await _kubelet.PodsAsync(Kubelet.SiloLabel, count)).Select(static pod => pod.Metadata.Uid)];

    private async Task<string> SharesAsync() => string.Join(
        ' ', JsonNode.Parse(await ReadAsync(0, "cluster"))!["teams"]!.AsArray().Select(team => team!["partitions"]));

    private async Task ReadAllAsync(int pod)
    {
        for (var key = 0; key < Registers; key++)
        {
            Assert.Equal($"value {key}", await ReadAsync(pod, $"registers/{key}"));
        }
    }

    /// <summary>Repeats a request until it succeeds.</summary>
    private async Task<string> ReadAsync(int pod, string path) => (await Eventually.ReachedAsync(
        async () =>
        {
            using var answer = await _http.GetAsync(new Uri(_kubelet.HttpUrls[pod], path));
            return (answer.IsSuccessStatusCode, Body: await answer.Content.ReadAsStringAsync());
        },
        static answer => answer.IsSuccessStatusCode)).Body;
}
