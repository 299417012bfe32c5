using CasPaxos.Testing;
using k8s;
using k8s.Models;

namespace CasPaxos.Console.Tests;

/// <summary>The chart with real silos, under Helm and the real API server, controllers and scheduler.</summary>
[Collection(ControlPlane.Collection)]
public sealed class ChartTests : IAsyncLifetime
{
    private const string Patience = "--timeout=15m";

    // All pods share this machine, which the check 'settings' would report. The time limits suit a busy machine.
    private const string Values =
        """
        drainSeconds: 2
        silos: {enabled: true, replicas: 1}
        backup: {existingClaim: backups, keySecret: backup-key}
        skipChecks: [settings]
        settings:
          CasPaxos: {ContinuousBackupInterval: 5s, Timeout: 20s, Cluster: {PauseLimit: 60s}}
        """;

    private readonly ControlPlane _plane = new();
    private readonly CancellationTokenSource _endOfLoad = new();
    private readonly Kubelet _kubelet;
    private int _written;

    public ChartTests() => _kubelet = new Kubelet(_plane);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _endOfLoad.CancelAsync();
        await _kubelet.DisposeAsync();
        await _plane.DisposeAsync();
        _endOfLoad.Dispose();
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task It_is_fit_for_production_and_fails_no_write_in_an_upgrade_beside_a_lost_node_and_in_drains()
    {
        var pods = await InstallAsync();
        Assert.Equal(["a", "b", "c"], pods.Take(3).Select(pod => pod.GetLabel("topology.kubernetes.io/zone")).Order());
        await CheckProductionAsync();
        var secrets = await ReadSecretsAsync();
        var load = WriteAsync();

        await UpgradeBesideLostNodeAsync(pods);
        Assert.Equal(secrets, await ReadSecretsAsync());
        Assert.Equal("", await _plane.RunAsync("get", "jobs", "-oname"));
        foreach (var name in pods.Select(static pod => pod.Name()))
        {
            await DrainAsync(name);
        }

        await _kubelet.UntilReadyAsync(5);
        await _endOfLoad.CancelAsync();
        await load;
        for (var key = 0; key < _written; key++)
        {
            Assert.Equal($"value {key}", await _kubelet.Http.GetStringAsync(await UrlOfAsync(key)));
        }

        await CheckProductionAsync();
    }

    private async Task<IList<V1Pod>> InstallAsync()
    {
        await _plane.StartAsync();
        await _plane.AddMachinesAsync("a", "a", "a", "b", "b", "c", "c");
        await _plane.RunAsync("create", "secret", "generic", "backup-key", $"--from-literal=key={Guid.NewGuid():n}");
        await File.WriteAllTextAsync(_plane.PathOf("values"), Values);
        var installing = _plane.HelmAsync(
            "install", "caspaxos", ControlPlane.Chart, "-f", _plane.PathOf("values"), "--wait", Patience);
        await Eventually.HoldsAsync(async () => installing.IsCompleted
            || (await _plane.TryAsync("get", "job", "caspaxos-init")).ExitCode == 0);
        await (installing.IsCompleted ? installing : Task.CompletedTask);
        Assert.Contains("3 replicas, 2 must promise", await _kubelet.WhileAsync(_kubelet.RunJobAsync("caspaxos-init")));
        await _kubelet.WhileAsync(installing);
        var pods = await _kubelet.PodsAsync(Kubelet.SiloLabel, count: 4);
        _kubelet.Http.DefaultRequestHeaders.Authorization =
            new("Bearer", (await _kubelet.VariablesAsync(pods[0]))["CasPaxos__Access__0__Token"]);
        return pods;
    }

    /// <summary>Repeats <c>helm test</c> until it passes, since the first backup must be verified for that.</summary>
    private async Task CheckProductionAsync()
    {
        var (_, output) = await Eventually.ReachedAsync(
            async () =>
            {
                await _plane.RunAsync("delete", "pod", "caspaxos-check", "--force", "--ignore-not-found");
                var testing = _plane.TryHelmAsync("test", "caspaxos", Patience);
                var (_, pod) = await Eventually.ReachedAsync(
                    () => _plane.TryAsync("get", "pod", "caspaxos-check", "-ojson"), static got => got.ExitCode == 0);
                var printed = await _kubelet.WhileAsync(_kubelet.RunPodAsync(KubernetesJson.Deserialize<V1Pod>(pod)));
                return ((await testing).Succeeded, printed);
            },
            static run => run.Succeeded);
        Assert.Contains("0 failed, 0 unknown, 1 skipped", output);
    }

    /// <summary>Kubernetes deletes the third pod although the first is down. Its store must stay.</summary>
    private async Task UpgradeBesideLostNodeAsync(IList<V1Pod> pods)
    {
        _kubelet.Broken = pods[0].Name();
        await _plane.RunAsync("delete", "pod", pods[0].Name(), "--wait=false");
        await _kubelet.WhileAsync(Eventually.ReachedAsync(
            () => _kubelet.ListAsync(Kubelet.SiloLabel), now => now.Count == 4 && now[0].Uid() != pods[0].Uid()));
        var third = _kubelet.SiloOf(pods[2]);

        var upgrading = _plane.HelmAsync(
            "upgrade", "caspaxos", ControlPlane.Chart, "--reuse-values", "--set=image.tag=next", "--wait", Patience);
        await _kubelet.WhileAsync(Eventually.ReachedAsync(
            () => Task.FromResult(third.ReadLog()), static log => log.Contains("[2077]")));
        var enough = Volatile.Read(ref _written) + 20;
        await _kubelet.WhileAsync(
            Eventually.ReachedAsync(() => Task.FromResult(Volatile.Read(ref _written)), count => count >= enough));
        Assert.NotNull(third.Id);
        _kubelet.Broken = null;
        await _kubelet.WhileAsync(upgrading);

        await _kubelet.UntilReadyAsync(5);
        Assert.All(
            await _kubelet.ListAsync("app.kubernetes.io/part-of=caspaxos"),
            static pod => Assert.Equal("caspaxos-silo:next", pod.Spec.Containers[0].Image));
    }

    /// <summary>It does not wait for the new pod. The disruption budget must hold the next drain back.</summary>
    private async Task DrainAsync(string name)
    {
        var (_, machine) = await _kubelet.WhileAsync(Eventually.ReachedAsync(
            () => _plane.TryAsync("get", "pod", name, "-ojsonpath={.spec.nodeName}"),
            static got => got is (0, [_, ..])));
        await _kubelet.WhileAsync(_plane.RunAsync("drain", machine, "--delete-emptydir-data", Patience));
        await _plane.RunAsync("uncordon", machine);
    }

    private Task<string> ReadSecretsAsync() =>
        _plane.RunAsync("get", "secrets", "caspaxos", "caspaxos-tls", "-ojsonpath={.items[*].data}");

    private async Task<Uri> UrlOfAsync(int key)
    {
        var ready = await Eventually.ReachedAsync(() => Task.FromResult(_kubelet.Endpoints), all => all is not []);
        return new Uri(ready[key % ready.Length], $"registers/{key}");
    }

    /// <summary>Writes through the ready pods in turn, and repeats nothing.</summary>
    private async Task WriteAsync()
    {
        while (!_endOfLoad.IsCancellationRequested)
        {
            using var value = new StringContent($"value {_written}");
            using var answer = await _kubelet.Http.PutAsync(await UrlOfAsync(_written), value);
            Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
            Interlocked.Increment(ref _written);
            await Task.Delay(100);
        }
    }
}
