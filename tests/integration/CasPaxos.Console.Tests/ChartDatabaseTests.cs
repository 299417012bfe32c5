using CasPaxos.Testing;
using k8s;
using k8s.Models;

namespace CasPaxos.Console.Tests;

/// <summary>The chart with replicas in real databases, under Helm and the real API server.</summary>
[Collection(ControlPlane.Collection)]
[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class ChartDatabaseTests
{
    private const string Patience = "--timeout=15m";

    // The checks that cannot see databases, the backup, and the one that notices that all pods share this machine.
    private static readonly string[] Chart =
    [
        "caspaxos", ControlPlane.Chart, Patience, "--set=databases.existingSecret=logins,drainSeconds=0",
        "--set=skipChecks={zones,disks,tls,backup,settings},settings.CasPaxos.Timeout=20s",
    ];

    [Fact]
    public async Task Silos_without_volumes_serve_and_no_step_after_the_first_init_makes_an_empty_cluster()
    {
        Skip.For(ReplicaServer.SkipReason);
        await using var scope = new TestScope();
        await using var plane = new ControlPlane();
        await plane.StartAsync();
        var servers = await ReplicaServer.StartAllAsync(scope, ReplicaServer.TwoProducts);
        await using (var kubelet = new Kubelet(plane))
        {
            await InstallAsync(plane, kubelet, servers);
            await UseAsync(plane, kubelet);
        }

        Assert.DoesNotContain("Password", await plane.HelmAsync("get", "all", "caspaxos"));
        await AssertRefusedAsync(plane, "upgrade", "databases.existingSecret=", "data of caspaxos is in databases");
        await AssertRefusedAsync(plane, "upgrade", "serviceId=other", "must stay \"caspaxos\"");

        await plane.RunAsync("delete", "job", "caspaxos-init", "--wait=false");
        await plane.RunAsync("delete", "pods", "--all", "--force");
        await Task.WhenAll(servers.Select(static server => server.ClearAsync()));
        await DeployWithoutJobAsync(plane, "upgrade");
        await plane.HelmAsync("rollback", "caspaxos", "2");
        await plane.HelmAsync("uninstall", "caspaxos");
        await AssertRefusedAsync(plane, "install", "databases.existingSecret=", "delete the Secret caspaxos-volumes");
        await AssertRefusedAsync(plane, "install", "serviceId=other", "in the databases was stored with caspaxos");
        Assert.Contains("No job initialises the databases", await DeployWithoutJobAsync(plane, "install"));
        Assert.Equal("", await plane.RunAsync("get", "jobs,pvc", "-oname"));
    }

    /// <summary>The dry run comes first, because Helm would wait for a job that nobody runs.</summary>
    private static async Task<string> DeployWithoutJobAsync(ControlPlane plane, string command)
    {
        Assert.DoesNotContain("kind: Job", await plane.HelmAsync([command, .. Chart, "--dry-run=server"]));
        return await plane.HelmAsync([command, .. Chart]);
    }

    /// <summary>The first init fails, because two entries name one database. The upgrade after it repeats it.</summary>
    private static async Task InstallAsync(ControlPlane plane, Kubelet kubelet, ReplicaServer[] servers)
    {
        await AssertRefusedAsync(plane, "install", "name=", "The Secret logins is missing, or has no entry db0");
        await CreateLoginsAsync(servers[0], servers[1], servers[1]);
        var failing = plane.TryHelmAsync(["install", .. Chart]);
        var first = await AwaitJobAsync(failing, former: "");
        await kubelet.RunJobAsync("caspaxos-init");
        Assert.False((await failing).Succeeded);
        Assert.Equal("", await plane.RunAsync("get", "sts", "-oname"));

        await CreateLoginsAsync(servers);
        var upgrading = plane.HelmAsync(["upgrade", .. Chart]);
        await AwaitJobAsync(upgrading, first);
        Assert.Contains("3 replicas, 2 must promise", await kubelet.RunJobAsync("caspaxos-init"));
        Assert.Contains("has made a new cluster", await upgrading);

        async Task CreateLoginsAsync(params ReplicaServer[] databases)
        {
            await plane.RunAsync("delete", "secret", "logins", "--ignore-not-found");
            await plane.RunAsync(
            [
                "create", "secret", "generic", "logins",
                .. databases.Select(static (one, slot) => $"--from-literal=db{slot}={one.ConnectionString}\n"),
            ]);
        }

        Task<string> AwaitJobAsync(Task helm, string former) => Eventually.ReachedAsync(
            () => plane.RunAsync("get", "jobs", "-ojsonpath={.items[*].metadata.uid}"),
            id => helm.IsCompleted || (id != "" && id != former));
    }

    private static async Task UseAsync(ControlPlane plane, Kubelet kubelet)
    {
        await kubelet.UntilReadyAsync(3);
        var pods = await kubelet.PodsAsync(Kubelet.SiloLabel, count: 3);
        var variables = await Task.WhenAll(pods.Select(kubelet.VariablesAsync));
        Assert.Equal(["0", "1", "2"], variables.Select(static one => one["CasPaxos__Slot"]));
        kubelet.Http.DefaultRequestHeaders.Authorization = new("Bearer", variables[0]["CasPaxos__Access__0__Token"]);

        using var value = new StringContent("apples");
        using var answer = await kubelet.Http.PutAsync(new Uri(kubelet.Endpoints[0], "registers/basket"), value);

        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
        Assert.Contains("apples", (await kubelet.ExecuteAsync(pods[1], ["caspaxos", "get", "basket"])).Output);
        var check = KubernetesYaml.LoadAllFromString(await plane.HelmAsync("get", "hooks", "caspaxos"))
            .OfType<V1Pod>().Single();
        var (exitCode, output) = await Eventually.ReachedAsync(
            () => kubelet.ExecuteAsync(check, check.Spec.Containers[0].Command),
            static run => !run.Output.Contains("not measured yet"));
        Assert.True(exitCode == 0, output);
    }

    private static async Task AssertRefusedAsync(ControlPlane plane, string command, string value, string remedy)
    {
        var (succeeded, output) = await plane.TryHelmAsync([command, .. Chart, $"--set={value}"]);
        Assert.False(succeeded, output);
        Assert.Contains(remedy, output);
    }
}
