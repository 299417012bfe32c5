using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using CasPaxos.Orleans;
using CasPaxos.Silo;
using CasPaxos.Testing;
using k8s;
using k8s.Models;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Console.Tests;

/// <summary>The image and the manifests. These tests read them as their tools would.</summary>
public sealed class DeployTests
{
    private readonly List<object> _manifests =
        KubernetesYaml.LoadAllFromString(File.ReadAllText(Checkout.PathOf("deploy", "kubernetes.yaml")), strict: true);

    private readonly ILookup<string, string> _image =
        Regex.Matches(
            File.ReadAllText(Checkout.PathOf("deploy", "Dockerfile")).Replace("\\\n", ""), "(?m)^([A-Z]+) (.*)")
            .ToLookup(line => line.Groups[1].Value, line => line.Groups[2].Value);

    private V1StatefulSet Set => _manifests.OfType<V1StatefulSet>().Single();

    private V1PodSpec Pod => Set.Spec.Template.Spec;

    [Fact]
    public void The_image_runs_the_silo_as_the_user_of_the_pod_and_checks_its_health()
    {
        var start = JsonSerializer.Deserialize<string[]>(_image["ENTRYPOINT"].Single())!;

        Assert.Equal(["tini", "-s", "--", typeof(SiloHostOptions).Assembly.GetName().Name!], start);
        Assert.Contains(_image["RUN"], static line => line.Contains("apt-get install") && line.Contains(" tini "));
        Assert.True(Pod.ShareProcessNamespace);
        Assert.Equal($"{Pod.SecurityContext.RunAsUser}", _image["USER"].Last());
        Assert.True(Pod.SecurityContext is { RunAsNonRoot: true, RunAsUser: > 0 });
        Assert.Contains($"/{new Uri(new SiloHostOptions().HttpUrl).Port} ", _image["HEALTHCHECK"].Single());
        Assert.Contains(Pod.Containers[0].ReadinessProbe.HttpGet.Path, _image["HEALTHCHECK"].Single());
        Assert.Equal(Pod.Containers[0].VolumeMounts[0].MountPath, _image["VOLUME"].Single());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Three_pods_start_together_on_different_machines_and_only_one_may_be_disrupted()
    {
        var labels = Set.Spec.Template.Metadata.Labels;
        var budget = _manifests.OfType<V1PodDisruptionBudget>().Single().Spec;
        var apart = Pod.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution.Single();
        var peers = _manifests.OfType<V1Service>().Single(service => service.Name() == Set.Spec.ServiceName).Spec;

        Assert.Equal((3, "Parallel"), (Set.Spec.Replicas, Set.Spec.PodManagementPolicy));
        Assert.Equal("OnDelete", Set.Spec.UpdateStrategy?.Type); // RolloutTests shows why.
        Assert.Equal(("1", "kubernetes.io/hostname"), (budget.MaxUnavailable.Value, apart.TopologyKey));
        Assert.Equal(("None", true), (peers.ClusterIP, peers.PublishNotReadyAddresses));
        Assert.Empty(peers.Selector.Except(labels));
        Assert.All(
            [Set.Spec.Selector.MatchLabels, budget.Selector.MatchLabels, apart.LabelSelector.MatchLabels],
            selector => Assert.Equal(peers.Selector, selector));
    }

    [Fact]
    public void The_manifests_were_generated_from_the_chart_as_it_is()
    {
        var sources = Directory.GetFiles(Checkout.PathOf("deploy", "helm"), "*", SearchOption.AllDirectories)
            .Where(static file => Path.GetExtension(file) != ".md").Order(StringComparer.Ordinal);
        var text = string.Concat(sources.Select(File.ReadAllText)).Replace("\r", "");
        var digest = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))[..16];

        Assert.All(
            ["kubernetes.yaml", "kubernetes-init.yaml"],
            name => Assert.True(
                File.ReadLines(Checkout.PathOf("deploy", name)).First().Contains(digest),
                $"deploy/{name} is out of date. Run scripts/manifests.sh."));
    }

    [Fact]
    public async Task Systemd_accepts_the_unit()
    {
        const string Analyze = "/usr/bin/systemd-analyze";
        Assert.SkipUnless(File.Exists(Analyze), "systemd is not installed.");
        using var folder = new TemporaryFolder("caspaxos-unit-");
        var unit = await File.ReadAllTextAsync(Checkout.PathOf("deploy", "caspaxos.service"));
        await File.WriteAllTextAsync(
            folder.PathOf("caspaxos.service"), unit.Replace("=/usr/local/bin/", $"={AppContext.BaseDirectory}"));

        var (succeeded, output) =
            await Processes.TryRunAsync(Processes.Command(Analyze, "verify", folder.PathOf("caspaxos.service")));

        Assert.True(succeeded, output);
        Assert.DoesNotContain("caspaxos.service", output); // A misspelt key is only a warning.
    }

    [Fact]
    public async Task A_silo_accepts_the_settings_of_a_pod_and_keeps_its_store_on_the_volume()
    {
        var container = Pod.Containers.Single();
        var settings = container.Env.Where(one => one.Name.Contains("__")).Select(one =>
            $"--{one.Name.Replace("__", ":")}=" + (one.Value?.Replace("$(POD)", $"{Set.Name()}-2")
                ?? (one.ValueFrom.SecretKeyRef is null ? "10.0.0.2" : $"{Guid.NewGuid()}")));

        await using var silo = SiloApplication.Build([.. settings]);

        Assert.All(silo.Services.GetServices<IConfigurationValidator>(), check => check.ValidateConfiguration());
        var (host, node) = (silo.Services.GetRequiredService<SiloHostOptions>(),
            silo.Services.GetRequiredService<IOptions<CasPaxosClusterOptions>>().Value);
        var volume =
            container.VolumeMounts.Single(mount => mount.Name == Set.Spec.VolumeClaimTemplates.Single().Name());
        Assert.StartsWith(volume.MountPath, node.DataDirectory);
        Assert.Equal(
            Enumerable.Range(0, 3).Select(i => $"http://{Set.Name()}-{i}.{Set.Spec.ServiceName}:7070"), node.Nodes);
        Assert.Equal([7070, 8080, host.SiloPort, host.GatewayPort], container.Ports.Select(port => port.ContainerPort));
        Assert.True(Pod.TerminationGracePeriodSeconds > (host.DrainTime + host.ShutdownTimeout).TotalSeconds);
    }
}
