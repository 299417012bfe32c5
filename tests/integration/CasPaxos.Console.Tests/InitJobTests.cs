using System.Text;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using k8s;
using k8s.Models;

namespace CasPaxos.Console.Tests;

/// <summary>
/// The job of the init under the real controllers of Kubernetes. The test is the kubelet: it runs the container of each
/// pod as a process, with the command and the variables that the API server has, and reports how it ends.
/// </summary>
#pragma warning disable CA1001 // xunit disposes it through IAsyncLifetime.
public sealed class InitJobTests : IAsyncLifetime
#pragma warning restore CA1001
{
    private const string Silos = "app.kubernetes.io/name=caspaxos";

    private static readonly string Job = Checkout.PathOf("deploy", "kubernetes-init.yaml");

    private readonly ControlPlane _plane = new();
    private readonly int[] _ports = [FreePorts.Next(), FreePorts.Next(), FreePorts.Next()];
    private readonly List<SiloProcess> _silos = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_silos.Select(silo => silo.DisposeAsync().AsTask()));
        await _plane.DisposeAsync();
    }

    [SkippableFact]
    [Trait("Category", "Slow")]
    public async Task The_job_waits_for_the_pods_initialises_them_and_fails_the_second_time()
    {
        var first = await DeployAsync();
        await _plane.RunAsync("delete", "-f", Job, "--wait=false");
        await _plane.RunAsync("create", "-f", Job);
        var second = await RunJobAsync("caspaxos-init");
        await _plane.RunAsync("wait", "--for=condition=Failed", "job/caspaxos-init", "--timeout=120s");

        Assert.Contains("3 slots, 2 must promise, 2 must accept", first);
        Assert.Contains("already initialised", second);
    }

    [SkippableFact]
    [Trait("Category", "Slow")]
    public async Task A_pod_whose_volume_was_deleted_is_ready_only_when_it_has_been_filled_again()
    {
        await DeployAsync();
        var lost = (await PodsAsync(Silos, count: 3))[1];
        await _silos[1].KillAsync();
        Directory.Delete(_plane.PathOf(lost.Name()), recursive: true);
        await _plane.RunAsync("delete", "pvc", $"data-{lost.Name()}", "--wait=false");
        await _plane.RunAsync("delete", "pod", lost.Name(), "--force");

        var pods = await Eventually.ReachedAsync(() => PodsAsync(Silos, count: 3), all => all[1].Uid() != lost.Uid());
        await StartSiloAsync(pods[1]);
        await _silos[^1].WaitUntilReadyAsync();

        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization =
            new("Bearer", (await VariablesAsync(pods[0]))["CasPaxos__Access__0__Token"].Trim());
        var members = await http.GetStringAsync(new Uri(_silos[0].HttpUrl!, "/cluster"));
        Assert.Contains("has returned with an empty store", members);
        Assert.Contains("finished: ", members);
    }

    /// <returns>The output of the job.</returns>
    private async Task<string> DeployAsync()
    {
        Skip.If(ControlPlane.Programs is null, "Set CASPAXOS_KUBERNETES; see deploy/README.md.");
        await _plane.StartAsync();
        string[] keys = ["cluster", "client", "admin", "prometheus"];
        await _plane.RunAsync(
        [
            "create", "secret", "generic", "caspaxos",
            .. keys.Select(key => $"--from-literal={key}={Guid.NewGuid()}\n"), // As --from-file makes them.
        ]);
        await _plane.RunAsync("apply", "-f", Checkout.PathOf("deploy", "kubernetes.yaml"));
        await _plane.RunAsync("create", "-f", Job);

        var job = RunJobAsync("caspaxos-init");
        foreach (var pod in await PodsAsync(Silos, count: 3))
        {
            await StartSiloAsync(pod);
        }

        var output = await job;
        await _plane.RunAsync("wait", "--for=condition=Complete", "job/caspaxos-init", "--timeout=120s");
        await Task.WhenAll(_silos.Select(silo => silo.WaitUntilReadyAsync()));
        return output;
    }

    private async Task<IList<V1Pod>> PodsAsync(string label, int count) => await Eventually.ReachedAsync(
        async () =>
            KubernetesJson.Deserialize<V1PodList>(await _plane.RunAsync("get", "pods", "-l", label, "-ojson")).Items,
        pods => pods.Count == count);

    /// <returns>The output of the container.</returns>
    private async Task<string> RunJobAsync(string name)
    {
        var id = await _plane.RunAsync("get", "job", name, "-o", "jsonpath={.metadata.uid}");
        var pod = (await PodsAsync($"batch.kubernetes.io/controller-uid={id}", count: 1))[0];
        var container = pod.Spec.Containers.Single();
        var variables = await VariablesAsync(pod);
        variables["CASPAXOS_ALLOW_SHARED_SERVER"] = "true";
        Assert.Equal("caspaxos", container.Command[0]); // The image has this link to the program.
        var program = Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll");
        await using var process = new LoggedProcess(
            _plane.PathOf($"{pod.Name()}.log"), ["dotnet", "exec", program, .. container.Command.Skip(1)], variables);
        process.Start();
        var phase = await process.WaitForExitAsync(TimeSpan.FromMinutes(5)) == 0 ? "Succeeded" : "Failed";
        await _plane.RunAsync(
            "patch", "pod", pod.Name(), "--subresource=status", "-p", $$"""{"status":{"phase":"{{phase}}"} }""");
        return process.ReadLog();
    }

    /// <summary>Starts a silo, and waits until its liveness probe succeeds. All pods share this machine.</summary>
    private async Task StartSiloAsync(V1Pod pod)
    {
        var settings = (await VariablesAsync(pod)).ToDictionary(one => one.Key.Replace("__", ":"), one => one.Value);
        settings["Silo:HttpUrl"] = $"http://127.0.0.1:{FreePorts.Next()}";
        (settings["Silo:SiloPort"], settings["Silo:GatewayPort"]) = ($"{FreePorts.Next()}", $"{FreePorts.Next()}");
        settings["CasPaxos:Cluster:DataDirectory"] = _plane.PathOf(pod.Name());
        settings["CasPaxos:Cluster:AllowSharedServer"] = settings["CasPaxos:Cluster:AllowAnyFileSystem"] = "true";
        var silo = SiloProcess.Start(settings, _plane.PathOf($"{pod.Name()}.log"));
        _silos.Add(silo);
        await silo.WaitUntilListeningAsync(silo.HttpUrl!);
        using var http = new HttpClient();
        await http.GetStringAsync(new Uri(silo.HttpUrl!, pod.Spec.Containers[0].LivenessProbe.HttpGet.Path));
    }

    /// <summary>The variables of a pod, with addresses on this machine in place of the names of the pods.</summary>
    private async Task<Dictionary<string, string>> VariablesAsync(V1Pod pod)
    {
        var variables = new Dictionary<string, string>();
        foreach (var variable in pod.Spec.Containers.Single().Env)
        {
            var value = variable.ValueFrom switch
            {
                { SecretKeyRef: { } secret } => Encoding.UTF8.GetString(Convert.FromBase64String(
                    await _plane.RunAsync("get", "secret", secret.Name, "-o", $"jsonpath={{.data.{secret.Key}}}"))),
                { FieldRef.FieldPath: "metadata.name" } => pod.Name(),
                { FieldRef.FieldPath: "status.podIP" } => "127.0.0.1",
                _ => variable.Value.Replace("$(POD)", pod.Name()),
            };
            variables[variable.Name] = _ports.Index().Aggregate(value, static (text, port) =>
                text.Replace($"caspaxos-{port.Index}.caspaxos-nodes:7070", $"127.0.0.1:{port.Item}"));
            Assert.DoesNotContain(":7070", variables[variable.Name]);
        }

        return variables;
    }
}
