using System.Text.RegularExpressions;
using CasPaxos.Testing;
using k8s.Models;

namespace CasPaxos.Console.Tests;

/// <summary>The chart from its first installation to its second, on the real API server. No pod runs.</summary>
[Collection(ControlPlane.Collection)]
[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class ChartLifeTests : IAsyncLifetime
{
    /// <summary>Helm or Kubernetes returns each of these in another form.</summary>
    private const string Awkward = "nodes.storage.size=2.1Gi,image.tag=57,serviceId=20270103145142123," +
        "clusterId=4711,podLabels.build=20270103";

    private const string Image = "registry.example/shop:57";

    private readonly ControlPlane _plane = new();

    private static string LastRelease =>
        Checkout.PathOf("tests", "integration", "CasPaxos.Console.Tests", "Samples", "chart-2300610.tgz");

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await _plane.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task No_step_of_its_life_loses_a_node_a_secret_or_the_init(bool byHelm)
    {
        var shop = await StartAsync(byHelm);
        await InstallAndCorrectAsync(shop, byHelm);
        var (before, first) = (await shop.SetAsync(), await shop.SecretsAsync());

        await shop.DeployAsync();
        Assert.Equal(before.Generation(), (await shop.SetAsync()).Generation());
        Assert.Equal(first, await shop.SecretsAsync());
        Assert.DoesNotContain(await shop.JobsAsync(), static job => job.Status.Succeeded != 1);

        await shop.DeployAsync("nodes.replicas=7");
        await shop.MakeReadyAsync(7);
        var rotated = await RotateAsync(shop);
        Assert.NotEqual(first, rotated);

        await shop.DeployAsync("image.tag=broken");
        var (succeeded, output) = await shop.TryRollBackAsync(4);
        Assert.True(succeeded, output);
        await AwaitPolicyAsync();
        AssertRefused("Keep nodes.replicas=7", await shop.TryRollBackAsync(3));
        var set = await shop.SetAsync();
        Assert.Equal((7, Image), (set.Spec.Replicas, ImageOf(set.Spec.Template.Spec)));
        Assert.Equal(rotated, await shop.SecretsAsync());

        await shop.UninstallAsync();
        await InstallAgainAsync(shop, byHelm);
        Assert.Equal(rotated, await shop.SecretsAsync());
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task An_installation_of_the_last_release_upgrades_and_rolls_back(bool byHelm, bool isAged)
    {
        var shop = await StartAsync(byHelm, isAged ? await AgeAsync() : LastRelease);
        await shop.DeployAsync("nodes.storage.size=1024Gi,image.tag=4711");
        var secrets = await shop.SecretsAsync();

        shop.Chart = ControlPlane.Chart;
        await shop.DeployAsync();
        var pod = (await shop.SetAsync()).Spec.Template.Spec;
        Assert.Equal("caspaxos-silo:4711", ImageOf(pod));
        Assert.True(pod.SecurityContext is { RunAsUser: 1654, FsGroup: 1654 });
        Assert.Equal(byHelm ? 1 : 0, (await shop.JobsAsync()).Count);
        var (succeeded, output) = await shop.TryRollBackAsync(1);
        Assert.True(succeeded, output);

        await shop.DeployAsync("podSecurityContext.runAsUser=null,podSecurityContext.fsGroup=7");
        await shop.DeployAsync();
        Assert.True((await shop.SetAsync()).Spec.Template.Spec.SecurityContext is { RunAsUser: null, FsGroup: 7 });
        Assert.Equal(secrets, await shop.SecretsAsync());
    }

    [Fact]
    public async Task The_rights_that_the_last_release_needs_are_enough_for_each_step()
    {
        await _plane.StartAsync();
        await GrantAsync(
            "secrets,services,statefulsets,poddisruptionbudgets", "get,list,watch,create,update,patch,delete");
        await GrantAsync("jobs", "get,create,update,patch,delete");
        await GrantAsync("persistentvolumeclaims", "get");
        await Eventually.HoldsAsync(async () =>
            (await _plane.TryAsync("auth", "can-i", "get", "pvc", "--as=pipeline")).ExitCode == 0);
        var shop = new Installation(_plane, byHelm: true);

        await HelmAsync("install", "shop", LastRelease);
        await shop.PodsAsync(4);
        await HelmAsync("uninstall", "shop");
        await _plane.RunAsync("delete", "secret", "shop-volumes");
        Assert.Contains("no record of their clusterId", await HelmAsync("install", "shop", ControlPlane.Chart));
        await HelmAsync("install", "old", LastRelease);
        await HelmAsync("upgrade", "old", ControlPlane.Chart);
        await HelmAsync("rollback", "old");
        Assert.Contains("makes a new cluster", await HelmAsync("install", "new", ControlPlane.Chart));

        Task<string> HelmAsync(params string[] arguments) =>
            _plane.HelmAsync(["--kube-as-user=pipeline", .. arguments]);

        async Task GrantAsync(string resources, string verbs)
        {
            var role = resources.Split(',')[0];
            await _plane.RunAsync("create", "role", role, $"--verb={verbs}", $"--resource={resources}");
            await _plane.RunAsync("create", "rolebinding", role, $"--role={role}", "--user=pipeline");
        }
    }

    [Fact]
    public async Task A_new_installation_must_fit_volumes_whose_record_is_a_ConfigMap()
    {
        var shop = await StartAsync(byHelm: true, LastRelease);
        await shop.DeployAsync();
        await shop.PodsAsync(4);
        await shop.UninstallAsync();
        await _plane.RunAsync("delete", "secret", "shop-volumes");
        await _plane.RunAsync("annotate", "secrets", "shop", "shop-tls", "caspaxos/volumes-");
        await _plane.RunAsync("create", "configmap", "shop-volumes", "--from-literal=serviceId=caspaxos");

        shop.Chart = ControlPlane.Chart;
        AssertRefused("was stored with caspaxos", await shop.TryDeployAsync("serviceId=other"));
        await shop.DeployAsync();
    }

    [Fact]
    public async Task An_upgrade_initialises_after_a_refused_installation_and_never_after_an_init()
    {
        var shop = await StartAsync(byHelm: true);
        AssertRefused("Invalid value", await shop.TryDeployAsync("podLabels.team=no good"));
        await shop.DeployAsync("podLabels.team=good");
        await shop.FinishJobAsync();

        await shop.DeployAsync();
        Assert.Empty(await shop.JobsAsync());

        await _plane.RunAsync("delete", "sts,pvc", "--all", "--wait=false");
        await shop.DeletePodsAsync();
        await Eventually.ReachedAsync(() => _plane.RunAsync("get", "pvc", "-oname"), static claims => claims == "");
        Assert.Contains("No job initialises the nodes", await shop.DeployAsync());
        Assert.Empty(await shop.JobsAsync());
    }

    [Fact]
    public async Task Without_the_policy_a_growth_prints_the_command_that_prevents_a_rollback_across_it()
    {
        var shop = await StartAsync(byHelm: true);
        await shop.DeployAsync();
        await shop.MakeReadyAsync(4);

        var notes = await shop.DeployAsync("nodes.replicas=7");
        Assert.Empty(await shop.JobsAsync()); // Its job has not run, so somebody else has initialised the ready pods.
        var selector = Regex.Match(notes, "delete secrets --selector '(.+)'").Groups[1].Value;
        await _plane.RunAsync("delete", "secrets", "--selector", selector);

        Assert.False((await shop.TryRollBackAsync(1)).Succeeded);
        await shop.DeployAsync("image.tag=next");
        Assert.Equal(7, (await shop.SetAsync()).Spec.Replicas);
    }

    [Fact]
    public async Task The_policy_lets_drained_pods_go_and_keeps_the_ids()
    {
        var shop = await StartAsync(byHelm: false);
        await shop.DeployAsync("admissionPolicy=true,nodes.replicas=7");
        await AwaitPolicyAsync();

        AssertRefused("cannot change", await shop.TryDeployAsync("serviceId=other"));
        AssertRefused("apply nodes.drainedTo=4", await shop.TryDeployAsync("nodes.replicas=4,nodes.drainedTo=4"));
        await shop.DeployAsync("nodes.drainedTo=4");
        await shop.DeployAsync("nodes.replicas=4");
        AssertRefused("Set it to 0", await shop.TryDeployAsync("nodes.replicas=7"));
        await shop.DeployAsync("nodes.replicas=7,nodes.drainedTo=0");

        AssertRefused("Keep nodes.replicas=7", await shop.TryRollBackAsync(3));
    }

    private static string ImageOf(V1PodSpec pod) => pod.Containers[0].Image;

    /// <summary>
    /// Makes the last release's chart act as in an installation that began with the chart of 0.6. Its Secrets are no
    /// hooks, and the defaults that Helm has kept lack some values.
    /// </summary>
    private async Task<string> AgeAsync()
    {
        await Processes.RunAsync(Processes.Command("tar", "-xzf", LastRelease, "-C", _plane.PathOf("")));
        Edit("templates/_names.tpl", @"\(not \$isFormer\)", "false");
        Edit("values.yaml", @"(?m)^(databases|admissionPolicy|podSecurityContext):.*\n( .*\n)*", "");
        Edit("templates/_values.tpl", "(?<=\"podSecurityContext\" )dict", """(dict "runAsUser" 1654 "fsGroup" 1654)""");
        return _plane.PathOf("caspaxos");

        void Edit(string name, string pattern, string replacement)
        {
            var file = _plane.PathOf($"caspaxos/{name}");
            Assert.Matches(pattern, File.ReadAllText(file));
            File.WriteAllText(file, Regex.Replace(File.ReadAllText(file), pattern, replacement));
        }
    }

    private static void AssertRefused(string remedy, (bool Succeeded, string Output) result)
    {
        Assert.False(result.Succeeded, result.Output);
        Assert.Contains(remedy, result.Output);
    }

    private static async Task InstallAndCorrectAsync(Installation shop, bool byHelm)
    {
        await shop.DeployAsync($"{Awkward},admissionPolicy=true,image.repository=registry.example/shpo");
        await (byHelm ? Task.CompletedTask : shop.CreateJobAsync());
        await shop.PodsAsync(4);

        var notes = await shop.DeployAsync("image.repository=registry.example/shop");
        Assert.Equal(byHelm, notes.Contains("delete pods --selector app.kubernetes.io/name=shop"));
        await (byHelm ? Task.CompletedTask : shop.CreateJobAsync());
        await shop.SetAsync();
        await shop.DeletePodsAsync();

        Assert.Equal(Image, ImageOf(Assert.Single(await shop.JobsAsync()).Spec.Template.Spec));
        Assert.All(
            await shop.PodsAsync(4),
            static pod => Assert.Equal((Image, "20270103"), (ImageOf(pod.Spec), pod.GetLabel("build"))));
        await shop.FinishJobAsync();
        await shop.MakeReadyAsync(4);
    }

    private static async Task InstallAgainAsync(Installation shop, bool byHelm)
    {
        AssertRefused(
            byHelm ? "was stored with 20270103145142123" : "shop-volumes",
            await shop.TryDeployAsync("serviceId=other"));
        if (byHelm)
        {
            AssertRefused("there are volumes of 7 pods", await shop.TryDeployAsync("nodes.replicas=4"));
        }

        await shop.DeployAsync();
        await shop.PodsAsync(7);
        await shop.DeployAsync();
        Assert.DoesNotContain(await shop.JobsAsync(), static job => job.Status.Succeeded != 1);
    }

    private async Task<Installation> StartAsync(bool byHelm, string? chart = null)
    {
        await _plane.StartAsync();
        var shop = new Installation(_plane, byHelm) { Chart = chart ?? ControlPlane.Chart };
        await (byHelm ? Task.CompletedTask : shop.CreateSecretsAsync());
        return shop;
    }

    /// <summary>The API server loads a new policy in the background.</summary>
    private Task AwaitPolicyAsync() => Eventually.HoldsAsync(async () =>
        (await _plane.TryAsync("patch", "sts", "shop", "--dry-run=server", "-p", """{"spec":{"replicas":3}}"""))
        .ExitCode != 0);

    /// <summary>Follows the README, and checks which secrets a pod would get at each of its two restarts.</summary>
    private async Task<string> RotateAsync(Installation shop)
    {
        var (containers, next) = (new Containers(_plane), $"{Guid.NewGuid():n}");
        var pod = (await shop.PodsAsync(7))[0];
        var former = Assert.Single(await SecretsOfPodAsync());

        await _plane.RunAsync("patch", "secret", "shop", "-p", $$"""{"stringData":{"cluster-next":"{{next}}"} }""");
        Assert.Equal([former, next], await SecretsOfPodAsync());
        await _plane.RunAsync(
            "patch", "secret", "shop", "-p",
            $$"""{"stringData":{"cluster":"{{next}}"},"data":{"cluster-next":null} }""");
        Assert.Equal(next, Assert.Single(await SecretsOfPodAsync()));
        return await shop.SecretsAsync();

        async Task<IEnumerable<string>> SecretsOfPodAsync() => (await containers.PrepareAsync(pod))
            .Where(static one => one.Key.Contains("ClusterSecrets")).Select(static one => one.Value);
    }
}
