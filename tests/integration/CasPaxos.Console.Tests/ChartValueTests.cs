using CasPaxos.Testing;
using k8s;
using k8s.Models;

namespace CasPaxos.Console.Tests;

/// <summary>What Helm makes of the chart's values. It needs no cluster.</summary>
[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class ChartValueTests
{
    [Theory]
    [InlineData("replicaCount: 5", "replicaCount is no value of this chart. Use one of: admissionPolicy, ")]
    [InlineData("nodes: {storage: {class: a}}", "storage.class is no value of this chart. Use one of: className, size")]
    [InlineData("nodes: {replicas: 2}", "nodes.replicas is 2, but must be a whole number from 3 to 300")]
    [InlineData("nodes: {replicas: 3.5}", "nodes.replicas is 3.5, but must be a whole number")]
    [InlineData("nodes: {replicas: null}", "nodes.replicas is null, but must be a whole number")]
    [InlineData("nodes: {members: 5}", "each of the 5 nodes.members needs a pod")]
    [InlineData("nodes: 5", "nodes is 5, but must be a map")]
    [InlineData("nodes: {storage: {size: 10GB}}", "such as 10Gi")]
    [InlineData("nodes: {resources: {limits: {memory: 2GB}}}", "limits.memory is 2GB, but must be a quantity")]
    [InlineData("env: [{name: A, value: 1}]", "its value needs quotes")]
    [InlineData("env: [{nam: A}]", "without a name")]
    [InlineData("nodes: {updateStrategy: Recreate}", "one of RollingUpdate, OnDelete")]
    [InlineData("nodes: {resources: {request: {cpu: 1}}}", "no other keys than requests, limits, claims")]
    [InlineData("image: {tag: 1.10}", "a tag in quotes")]
    [InlineData("image: {tag: 1.0}", "a tag in quotes")]
    [InlineData("image: {tag: 0123456}", "a tag in quotes")]
    [InlineData("image: {tag: 2027.0}", "a tag in quotes")]
    [InlineData("serviceId: 010203", "serviceId is 4227")]
    [InlineData("podLabels: {build: 20270103120000123}", "Write it in quotes")]
    [InlineData("image: {tag: 20270103145142123}", "a tag in quotes")]
    [InlineData("nodes: {storage: {size: 1500Mi}}", "at least 2Gi")]
    [InlineData("podSecurityContext: {runAsUser: 0}", "must be a number from 1 on")]
    [InlineData("podSecurityContext: {fsgroup: 5}", "no other keys than runAsUser, runAsGroup, fsGroup")]
    [InlineData("cli: {podLabels: {app.kubernetes.io/part-of: a}}", "cli.podLabels has app.kubernetes.io/part-of")]
    [InlineData("image: {repository: 'shop:1'}", "without its tag")]
    [InlineData("name: Shop", "lower-case letters")]
    [InlineData("tls: {enabled: 'false'}", "true or false, without quotes")]
    [InlineData("tls: {enabled: false, existingSecret: a}", "tls.existingSecret has no effect")]
    [InlineData("silos: {autoscaler: cpu}", "Set silos.enabled to true")]
    [InlineData("silos: {enabled: true, autoscaler: cpu, replicas: 11}", "from 1 to silos.maxReplicas, 10")]
    [InlineData("silos: {enabled: true, autoscaler: cpu, resources: null}", "Set silos.resources.requests.cpu")]
    [InlineData("backup: {destination: /backups}", "for a folder, set backup.existingClaim")]
    [InlineData("backup: {destination: 's3://a/b'}", "keep a copy outside the cluster")]
    [InlineData("backup: {keySecret: a}", "Set backup.destination")]
    [InlineData("env: {A: b}", "a list such as [{name: TZ")]
    [InlineData("env: [{name: CASPAXOS__CLUSTER__NODE, value: a}]", "the chart sets it")]
    [InlineData("settings: {'Orleans:ServiceId': a}", "the chart sets it")]
    [InlineData("podLabels: {app.kubernetes.io/name: a}", "Use another label")]
    [InlineData("databases: {keys: [a, b, c]}", "Set databases.existingSecret")]
    [InlineData("databases: {existingSecret: a, keys: [a, b]}", "3 to 9 different entries")]
    [InlineData("databases: {existingSecret: a, keys: [a, b, a]}", "3 to 9 different entries")]
    [InlineData("{databases: {existingSecret: a}, nodes: {replicas: 5}}", "nodes.replicas is 5, but has no effect")]
    [InlineData("{databases: {existingSecret: a}, nodes: {storage: {className: b}}}", "className is b, but has no")]
    [InlineData("{databases: {existingSecret: a}, settings: {CasPaxos: {Slot: 1}}}", "the chart sets it")]
    [InlineData("databases: {existingSecret: a, keys: [a, b, Password=hidden]}", "keys[2] must be the name")]
    [InlineData("databases: {keys: Password=hidden}", "databases.keys must be a list")]
    [InlineData("databases: {existingSecret: Password=hidden}", "must be the name of a Secret")]
    [InlineData("databases: [Password=hidden]", "must be a map")]
    public async Task A_wrong_value_is_refused_with_the_remedy(string values, string remedy)
    {
        var (succeeded, output) = await RenderAsync(values);

        Assert.False(succeeded);
        Assert.Contains(remedy, output);
        Assert.DoesNotContain("hidden", output);
    }

    [Fact]
    public async Task With_databases_no_pod_has_a_claim_and_all_get_the_Secret_and_the_files_of_the_user()
    {
        var (succeeded, output) = await RenderAsync(
            """
            databases: {existingSecret: logins, keys: [a, b, c, d, e]}
            init: {when: now}
            silos: {enabled: true}
            volumes: [{name: authority, configMap: {name: authority}}]
            volumeMounts: [{name: authority, mountPath: /etc/authority}]
            """);

        Assert.True(succeeded, output);
        var objects = KubernetesYaml.LoadAllFromString(output, strict: true);
        var set = objects.OfType<V1StatefulSet>().Single().Spec;
        Assert.True(set is { Replicas: 5, VolumeClaimTemplates: null });
        V1PodSpec[] pods =
        [
            set.Template.Spec, objects.OfType<V1Deployment>().Single().Spec.Template.Spec,
            objects.OfType<V1Job>().Single().Spec.Template.Spec, objects.OfType<V1Pod>().Single().Spec,
        ];
        Assert.All(pods, static pod =>
        {
            var entries = pod.Containers[0].Env.Select(static one => one.ValueFrom?.SecretKeyRef);
            Assert.Equal("abcde", string.Concat(entries.Where(one => one?.Name == "logins").Select(one => one!.Key)));
            Assert.Contains(pod.Volumes, static volume => volume.Name == "authority");
            Assert.Equal(
                pod.Volumes.Select(static one => one.Name), pod.Containers[0].VolumeMounts.Select(one => one.Name));
        });
    }

    [Fact]
    public async Task Settings_stay_text_and_a_tool_that_only_renders_neither_initialises_nor_replaces_secrets()
    {
        var (succeeded, output) = await RenderAsync(
            """
            settings:
              CasPaxos: {ProposersMax: 1000000, Access: [{Name: "$(POD): \"a\"\n#"}]}
            """);

        Assert.True(succeeded, output);
        var objects = KubernetesYaml.LoadAllFromString(output, strict: true);
        var variables = objects.OfType<V1StatefulSet>().Single().Spec.Template.Spec.Containers[0].Env
            .ToDictionary(static variable => variable.Name, static variable => variable.Value);
        Assert.Equal("1000000", variables["CasPaxos__ProposersMax"]);
        Assert.Equal("$$(POD): \"a\"\n#", variables["CasPaxos__Access__2__Name"]);
        Assert.Empty(objects.OfType<V1Job>());
        Assert.Equal([true, true], objects.OfType<V1Secret>().Select(static secret => secret.Immutable == true));
    }

    [Fact]
    public async Task All_pods_take_the_user_labels_and_annotations_and_digits_stay_digits()
    {
        var (succeeded, output) = await RenderAsync(
            """
            init: {when: now}
            image: {tag: 20270103}
            nodes: {storage: {size: 2560Mi}, nodeSelector: {pool: 20270103}}
            silos: {enabled: true, nodeSelector: {pool: 20270103}}
            podSecurityContext: {runAsUser: null, fsGroup: 1000650000}
            podLabels: {build: 20270103, mesh: true}
            podAnnotations: {build: 20270103}
            cli: {podLabels: {mesh: false}}
            serviceAccountName: shop
            """);

        Assert.True(succeeded, output);
        var objects = KubernetesYaml.LoadAllFromString(output, strict: true);
        var check = objects.OfType<V1Pod>().Single();
        V1PodTemplateSpec[] pods =
        [
            objects.OfType<V1StatefulSet>().Single().Spec.Template,
            objects.OfType<V1Deployment>().Single().Spec.Template,
            objects.OfType<V1Job>().Single().Spec.Template,
            new() { Metadata = check.Metadata, Spec = check.Spec },
        ];
        Assert.Equal(["true", "true", "false", "false"], pods.Select(static pod => pod.Metadata.Labels["mesh"]));
        Assert.Equal("test", check.GetAnnotation("helm.sh/hook"));
        Assert.All(pods, static pod =>
        {
            Assert.True(pod.Spec.SecurityContext is { RunAsUser: null, FsGroup: 1000650000, RunAsNonRoot: true });
            Assert.Equal("shop", pod.Spec.ServiceAccountName);
            Assert.Equal("caspaxos-silo:20270103", pod.Spec.Containers[0].Image);
            Assert.All(
                [pod.Metadata.Labels["build"], pod.Metadata.Annotations["build"], pod.Spec.NodeSelector["pool"]],
                static text => Assert.Equal("20270103", text));
        });
    }

    [Fact]
    public async Task A_user_that_is_left_to_the_platform_stays_unset_beside_an_empty_value()
    {
        var (succeeded, output) =
            await RenderAsync("{podSecurityContext: {runAsUser: null, fsGroup: null}, cli: {podLabels: null}}");

        Assert.True(succeeded, output);
        var pod = KubernetesYaml.LoadAllFromString(output, strict: true).OfType<V1StatefulSet>().Single().Spec.Template;
        Assert.True(pod.Spec.SecurityContext is { RunAsUser: null, FsGroup: null });
    }

    [Theory]
    [InlineData("tls: {http: true}", "https")]
    [InlineData("tls: {http: false}", null)]
    public async Task The_service_tells_a_mesh_that_its_port_has_HTTPS(string values, string? protocol)
    {
        var (_, output) = await RenderAsync(values);

        var port = KubernetesYaml.LoadAllFromString(output, strict: true).OfType<V1Service>()
            .Single(static service => service.Name() == "shop").Spec.Ports.Single();
        Assert.Equal(("http", protocol), (port.Name, port.AppProtocol));
    }

    [Theory]
    [InlineData("backup: {destination: 's3://a/b', encrypt: false}", "s3://a/b#unencrypted")]
    [InlineData("backup: {destination: 's3://a/b', keySecret: key}", "s3://a/b")]
    [InlineData("backup: {existingClaim: claim, encrypt: false}", "/backups")]
    public async Task The_silos_learn_of_a_choice_against_a_key(string values, string place)
    {
        var (_, output) = await RenderAsync(values);

        Assert.Contains($"{{name: CasPaxos__ContinuousBackup, value: \"{place}\"}}", output);
    }

    [Fact]
    public async Task A_second_secret_in_env_takes_the_place_of_that_of_the_chart()
    {
        var (succeeded, output) = await RenderAsync("env: [{name: CasPaxos__Cluster__ClusterSecrets__1, value: a}]");

        Assert.True(succeeded, output);
        Assert.DoesNotContain("cluster-next", output);
        Assert.Contains("client-next", output);
    }

    [Fact]
    public async Task The_manifests_are_what_the_chart_generates()
    {
        ControlPlane.SkipIfMissing();
        using var folder = new TemporaryFolder("caspaxos-manifests-");

        await Processes.RunAsync(Processes.Command(Checkout.PathOf("scripts", "manifests.sh"), folder.PathOf()));

        Assert.All(
            ["kubernetes.yaml", "kubernetes-init.yaml"],
            name => Assert.Equal(
                File.ReadAllText(folder.PathOf(name)), File.ReadAllText(Checkout.PathOf("deploy", name))));
    }

    [Theory]
    [InlineData("templates/caspaxos/values.yaml")]
    [InlineData("templates/caspaxos/Databases/values.yaml")]
    public async Task The_values_of_the_template_are_accepted(string file)
    {
        var (succeeded, output) = await RenderAsync(await File.ReadAllTextAsync(Checkout.PathOf(file)));

        Assert.True(succeeded, output);
        var nodes = KubernetesYaml.LoadAllFromString(output, strict: true).OfType<V1StatefulSet>().Single();
        Assert.Equal("registry.example/shop:1.0", nodes.Spec.Template.Spec.Containers[0].Image);
    }

    private static async Task<(bool Succeeded, string Output)> RenderAsync(string values)
    {
        ControlPlane.SkipIfMissing();
        await using var plane = new ControlPlane();
        await File.WriteAllTextAsync(plane.PathOf("values"), values);
        return await plane.TryHelmAsync("template", "shop", ControlPlane.Chart, "-f", plane.PathOf("values"));
    }
}
