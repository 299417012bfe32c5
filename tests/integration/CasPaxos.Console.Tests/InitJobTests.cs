using CasPaxos.Testing;
using k8s.Models;

namespace CasPaxos.Console.Tests;

/// <summary>The job of the init, and a lost volume, under the real controllers of Kubernetes.</summary>
[Collection(ControlPlane.Collection)]
public sealed class InitJobTests : IAsyncLifetime
{
    private const string Silos = Kubelet.SiloLabel;

    private readonly ControlPlane _plane = new();
    private readonly Kubelet _kubelet;

    public InitJobTests() => _kubelet = new Kubelet(_plane);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _kubelet.DisposeAsync();
        await _plane.DisposeAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task The_job_waits_for_the_pods_initialises_them_and_fails_the_second_time()
    {
        var first = await _kubelet.DeployAsync();
        await _plane.RunAsync("delete", "-f", Kubelet.Job, "--wait=false");
        await _plane.RunAsync("create", "-f", Kubelet.Job);
        var second = await _kubelet.RunJobAsync("caspaxos-init");
        await _plane.RunAsync("wait", "--for=condition=Failed", "job/caspaxos-init", "--timeout=120s");

        Assert.Contains("3 replicas, 2 must promise, 2 must accept", first);
        Assert.Contains("already initialised", second);
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task A_pod_whose_volume_was_deleted_is_ready_only_when_it_has_been_filled_again()
    {
        await _kubelet.DeployAsync();
        var lost = (await _kubelet.PodsAsync(Silos, count: 3))[1];
        await _kubelet.SiloOf(lost).KillAsync();
        Directory.Delete(_plane.PathOf(lost.Name()), recursive: true);
        await _plane.RunAsync("delete", "pvc", $"data-{lost.Name()}", "--wait=false");
        await _plane.RunAsync("delete", "pod", lost.Name(), "--force");

        var pods = await Eventually.ReachedAsync(
            () => _kubelet.PodsAsync(Silos, count: 3), all => all[1].Uid() != lost.Uid());
        await _kubelet.ActAsync();
        await _kubelet.SiloOf(pods[1]).WaitUntilReadyAsync();

        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization =
            new("Bearer", (await _kubelet.VariablesAsync(pods[0]))["CasPaxos__Access__0__Token"].Trim());
        var members = await http.GetStringAsync(new Uri(_kubelet.HttpUrls[0], "/cluster"));
        Assert.Contains("has returned with an empty store", members);
        Assert.Contains("finished: ", members);
    }
}
