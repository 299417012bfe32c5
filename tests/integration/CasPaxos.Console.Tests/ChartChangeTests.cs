using CasPaxos.Testing;

namespace CasPaxos.Console.Tests;

/// <summary>Changes of an installation, on the real API server. No pod runs.</summary>
[Collection(ControlPlane.Collection)]
public sealed class ChartChangeTests
{
    private static readonly (string Value, string Remedy)[] Forbidden =
    [
        ("serviceId=other", "must stay \"caspaxos\""),
        ("clusterId=other", "must stay \"caspaxos\""),
        ("name=other", "name must stay shop"),
        ("tls.enabled=false", "must stay true"),
        ("tls.siloName=other", "must stay \"silo.caspaxos.internal\""),
        ("nodes.storage.size=20Gi", "edit their claims"),
        ("nodes.storage.className=fast", "must stay \"\""),
        ("nodes.replicas=3", "caspaxos cluster drain"),
        ("init.when=now", "would make an empty cluster"),
        ("databases.existingSecret=logins", "the data of shop is in nodes"),
    ];

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task Upgrades_keep_what_the_cluster_depends_on_and_only_the_first_installation_initialises()
    {
        await using var plane = new ControlPlane();
        await plane.StartAsync();
        string[] chart = ["shop", ControlPlane.Chart, "--set=silos.enabled=true,silos.autoscaler=cpu"];
        await plane.HelmAsync(["install", .. chart]);
        var secrets = await ReadSecretsAsync();
        Assert.Equal("job.batch/shop-init\n", await plane.RunAsync("get", "jobs", "-oname"));

        foreach (var (value, remedy) in Forbidden)
        {
            var (succeeded, output) = await plane.TryHelmAsync(["upgrade", .. chart, $"--set={value}"]);
            Assert.False(succeeded, value);
            Assert.Contains(remedy, output);
        }

        await plane.RunAsync("scale", "deployment/shop-silos", "--replicas=7");
        await plane.HelmAsync(["upgrade", .. chart, "--set=nodes.replicas=3,nodes.drainedTo=3"]);
        Assert.Equal("7", await plane.RunAsync("get", "deployment/shop-silos", "-ojsonpath={.spec.replicas}"));

        await Eventually.HoldsAsync(async () => (await plane.TryAsync("get", "pvc", "data-shop-0")).ExitCode == 0);
        await plane.HelmAsync("uninstall", "shop");
        var renamed = await plane.TryHelmAsync(["install", .. chart, "--set=tls.siloName=other"]);
        Assert.Contains("tls.siloName is other, but", renamed.Output);
        var moved = await plane.TryHelmAsync(["install", .. chart, "--set=databases.existingSecret=logins"]);
        Assert.Contains("the data of shop is in nodes", moved.Output);
        Assert.Contains("No job initialises the nodes", await plane.HelmAsync(["install", .. chart]));
        Assert.Equal("", await plane.RunAsync("get", "jobs", "-oname"));
        Assert.Equal(secrets, await ReadSecretsAsync());

        await plane.RunAsync("delete", "secret", "shop");
        Assert.Contains("The Secret shop is missing", (await plane.TryHelmAsync(["upgrade", .. chart])).Output);

        Task<string> ReadSecretsAsync() =>
            plane.RunAsync("get", "secrets", "shop", "shop-tls", "-ojsonpath={.items[*].data}");
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task The_manifest_and_then_the_chart_take_the_last_releases_installation_over_and_restart_no_pod()
    {
        await using var plane = new ControlPlane();
        await plane.StartAsync();
        var released = Checkout.PathOf("tests", "integration", "CasPaxos.Console.Tests", "Samples");
        await plane.RunAsync("apply", "-f", Path.Combine(released, "kubernetes-2300610.yaml"));
        var pods = await Eventually.ReachedAsync(ListAsync, static ids => ids.Split(' ').Length == 3);

        await plane.RunAsync("apply", "-f", Checkout.PathOf("deploy", "kubernetes.yaml"));
        var generation = await plane.RunAsync("get", "sts/caspaxos", "-ojsonpath={.metadata.generation}");
        await plane.RunAsync(
            "wait", $"--for=jsonpath={{.status.observedGeneration}}={generation}", "sts/caspaxos", "--timeout=120s");
        var selectors = await plane.RunAsync("get", "services", "caspaxos", "caspaxos-nodes", "-ojson");
        await plane.HelmAsync(
            "install", "caspaxos", ControlPlane.Chart, "--take-ownership", "--force-conflicts",
            "-f", Checkout.PathOf("deploy", "helm", "manifests.values.yaml"));

        Assert.Equal(pods, await ListAsync());
        Assert.DoesNotContain("part-of", selectors); // Pods that an upgrade has not replaced yet may lack that label.
        Assert.Equal("", await plane.RunAsync("get", "jobs", "-oname"));

        Task<string> ListAsync() => plane.RunAsync("get", "pods", "-ojsonpath={.items[*].metadata.uid}");
    }
}
