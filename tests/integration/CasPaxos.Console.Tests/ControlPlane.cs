using System.Diagnostics;
using System.Runtime.Versioning;
using System.Security.Cryptography;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests;

/// <summary>The real API server and controllers of Kubernetes, on loopback. There is no kubelet.</summary>
internal sealed class ControlPlane : IAsyncDisposable
{
    /// <summary>Each of these tests starts many processes, so they run alone.</summary>
    public const string Collection = "Kubernetes";

    private const string Token = "a-token-that-is-only-for-tests";

    private readonly TestScope _scope = new();
    private readonly List<LoggedProcess> _servers = [];

    /// <summary>The folder with the programs that scripts/kubernetes.sh installs; null for none.</summary>
    public static string? Programs => Environment.GetEnvironmentVariable("CASPAXOS_KUBERNETES")
        ?? new[] { Checkout.PathOf("obj", "servers", "kubernetes", "bin") }.FirstOrDefault(Directory.Exists);

    public static string Chart => Checkout.PathOf("deploy", "helm", "caspaxos");

    /// <summary>True if a scheduler puts the pods on machines. Otherwise they run as soon as they exist.</summary>
    public bool HasMachines { get; private set; }

    /// <summary>The command that reaches this control plane, and no other.</summary>
    public string[] Kubectl =>
        [Path.Combine(Programs!, "kubectl"), $"--kubeconfig={PathOf("config")}", $"--cache-dir={PathOf("cache")}"];

    public string PathOf(string name) => _scope.PathOf(name);

    public int NextPort() => _scope.NextPort();

    public static void SkipIfMissing() =>
        Assert.SkipWhen(
            Programs is null, "Run scripts/kubernetes.sh, or set CASPAXOS_KUBERNETES; see deploy/README.md.");

    public async Task StartAsync()
    {
        SkipIfMissing();
        var (etcd, peer, api) = ($"http://127.0.0.1:{NextPort()}", NextPort(), NextPort());
        using var key = RSA.Create(2048);
        await File.WriteAllTextAsync(PathOf("key"), key.ExportRSAPrivateKeyPem());
        await File.WriteAllTextAsync(PathOf("tokens"), $"{Token},tests,tests,system:masters");
        await File.WriteAllTextAsync(PathOf("config"), $$"""
            apiVersion: v1
            kind: Config
            current-context: a
            contexts: [{name: a, context: {cluster: a, user: a} }]
            users: [{name: a, user: {token: {{Token}} } }]
            clusters: [{name: a, cluster: {server: "https://127.0.0.1:{{api}}", insecure-skip-tls-verify: true} }]
            """);
        Start(
            "etcd", $"--data-dir={PathOf("etcd")}", $"--listen-client-urls={etcd}", $"--advertise-client-urls={etcd}",
            $"--listen-peer-urls=http://127.0.0.1:{peer}", $"--initial-advertise-peer-urls=http://127.0.0.1:{peer}",
            $"--initial-cluster=default=http://127.0.0.1:{peer}");
        Start(
            "kube-apiserver", $"--etcd-servers={etcd}", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none", $"--secure-port={api}", $"--cert-dir={PathOf("certificates")}",
            $"--token-auth-file={PathOf("tokens")}", "--service-account-issuer=tests",
            $"--service-account-key-file={PathOf("key")}", $"--service-account-signing-key-file={PathOf("key")}",
            "--service-cluster-ip-range=10.96.0.0/24", "--feature-gates=PodTopologyLabelsAdmission=true",
            "--authorization-mode=RBAC", "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition");
        await Eventually.HoldsAsync(async () => _servers.Find(server => server.Id is null) is { } ended
            ? throw new InvalidOperationException(ended.ReadLog())
            : (await TryAsync("get", "--raw", "/readyz")).ExitCode == 0);
        Start(
            "kube-controller-manager", $"--kubeconfig={PathOf("config")}", "--secure-port=0", "--leader-elect=false",
            "--controllers=statefulset,disruption,job,pvc-protection,deployment,replicaset");
    }

    /// <summary>Adds a machine in each of these zones, and the real scheduler. That ignores volumes.</summary>
    public async Task AddMachinesAsync(params string[] zones)
    {
        await File.WriteAllLinesAsync(PathOf("machines"), zones.Select(static (zone, number) => $$"""
            ---
            apiVersion: v1
            kind: Node
            metadata:
              name: machine-{{number}}
              labels: {kubernetes.io/hostname: machine-{{number}}, topology.kubernetes.io/zone: {{zone}} }
            status: {allocatable: {cpu: 64, memory: 256Gi, pods: 100} }
            """));
        await RunAsync("create", "-f", PathOf("machines"));
        await File.WriteAllTextAsync(PathOf("scheduler"), $$"""
            apiVersion: kubescheduler.config.k8s.io/v1
            kind: KubeSchedulerConfiguration
            clientConnection: {kubeconfig: "{{PathOf("config")}}"}
            leaderElection: {leaderElect: false}
            profiles:
              - plugins:
                  multiPoint:
                    disabled:
                      [{name: VolumeBinding}, {name: VolumeRestrictions}, {name: VolumeZone}, {name: NodeVolumeLimits}]
            """);
        Start("kube-scheduler", $"--config={PathOf("scheduler")}", "--secure-port=0");
        HasMachines = true;
    }

    /// <summary>Runs Helm with this control plane, and no other. <c>helm template</c> needs no start.</summary>
    public Task<(bool Succeeded, string Output)> TryHelmAsync(params string[] arguments)
    {
        var start = Processes.Command(
            Path.Combine(Programs!, "helm"), [$"--kubeconfig={PathOf("config")}", .. arguments]);
        foreach (var name in start.Environment.Keys.Where(IsOfHelm).ToList())
        {
            start.Environment.Remove(name); // Some of them override the kubeconfig.
        }

        start.Environment["HOME"] = start.Environment["HELM_CACHE_HOME"] = PathOf("home");
        return Processes.TryRunAsync(start);

        static bool IsOfHelm(string name) => name.StartsWith("HELM_", StringComparison.Ordinal);
    }

    /// <summary>Runs Helm, which must succeed.</summary>
    public async Task<string> HelmAsync(params string[] arguments)
    {
        var (succeeded, output) = await TryHelmAsync(arguments);
        Assert.True(succeeded, output);
        return output;
    }

    /// <summary>Runs kubectl, which must succeed.</summary>
    public async Task<string> RunAsync(params string[] arguments)
    {
        var (exitCode, output) = await TryAsync(arguments);
        Assert.True(exitCode == 0, output);
        return output;
    }

    public async Task<(int ExitCode, string Output)> TryAsync(params string[] arguments)
    {
        var result = await Process.RunAndCaptureTextAsync(Kubectl[0], [.. Kubectl[1..], .. arguments]);
        var exitCode = result.ExitStatus.ExitCode;
        return (exitCode, exitCode == 0 ? result.StandardOutput : result.StandardError);
    }

    /// <summary>
    /// Starts roll.sh. The API server is no proxy for loopback addresses, so curl sends these requests to the silos.
    /// </summary>
    [UnsupportedOSPlatform("windows")]
    public async Task<LoggedProcess> StartRollAsync(IEnumerable<Uri> silos)
    {
        var proxies = silos.Select(static (url, i) =>
            $"*:caspaxos-{i}:8080/proxy/*) exec curl --noproxy '*' -fs \"{url}${{3#*/proxy/}}\";;");
        await File.WriteAllTextAsync(PathOf("kubectl"), $"""
            #!/bin/sh
            case "$3" in {string.Join(' ', proxies)} esac
            exec {string.Join(' ', Kubectl)} "$@"
            """);
        File.SetUnixFileMode(PathOf("kubectl"), UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var roll = new LoggedProcess(
            PathOf("roll.log"),
            [Checkout.PathOf("deploy", "roll.sh")],
            new Dictionary<string, string>
            {
                ["PATH"] = $"{PathOf("")}:{Environment.GetEnvironmentVariable("PATH")}",
            });
        roll.Start();
        return roll;
    }

    public ValueTask DisposeAsync() => _scope.DisposeAsync();

    private void Start(string program, params string[] arguments)
    {
        _servers.Add(_scope.AddServer(new LoggedProcess(
            PathOf($"{program}.log"),
            [Path.Combine(Programs!, program), .. arguments],
            new Dictionary<string, string>())));
        _servers[^1].Start();
    }
}

[CollectionDefinition(ControlPlane.Collection, DisableParallelization = true)]
public sealed class KubernetesDefinition;
