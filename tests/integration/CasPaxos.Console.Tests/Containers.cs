using System.Collections.Concurrent;
using System.Text;
using k8s;
using k8s.Models;

namespace CasPaxos.Console.Tests;

/// <summary>Puts folders and addresses of this machine in the place of those that a container would see.</summary>
internal sealed class Containers(ControlPlane plane)
{
    private const int NodesMax = 6;

    private readonly int[] _ports = [.. Enumerable.Range(0, NodesMax).Select(_ => plane.NextPort())];

    /// <summary>The HTTP APIs of the nodes, by the numbers of their pods.</summary>
    public Uri[] HttpUrls { get; } =
        [.. Enumerable.Range(0, NodesMax).Select(_ => new Uri($"http://127.0.0.1:{plane.NextPort()}"))];

    /// <summary>Puts addresses on this machine in place of the names of the pods.</summary>
    public string Localize(string value) => _ports.Index().Aggregate(value, static (text, port) =>
        text.Replace($"caspaxos-{port.Index}.caspaxos-nodes:7070", $"127.0.0.1:{port.Item}"));

    /// <summary>Fills the volumes of a pod, and returns its variables.</summary>
    public async Task<Dictionary<string, string>> PrepareAsync(V1Pod pod)
    {
        var secrets = new ConcurrentDictionary<string, Task<V1Secret>>();
        var container = pod.Spec.Containers.Single();
        var paths = new Dictionary<string, string>();
        foreach (var mount in container.VolumeMounts ?? [])
        {
            var volume = pod.Spec.Volumes.Single(volume => volume.Name == mount.Name);
            var folder = paths[mount.MountPath] = plane.PathOf(mount.Name == "data" ? pod.Name()
                : volume.PersistentVolumeClaim?.ClaimName ?? $"{Guid.NewGuid():n}");
            Directory.CreateDirectory(folder);
            if (volume.Secret is { } source)
            {
                foreach (var (key, content) in await ReadAsync(source.SecretName))
                {
                    await File.WriteAllBytesAsync(Path.Combine(folder, key), content);
                }
            }
        }

        var http = pod.GetLabel("apps.kubernetes.io/pod-index") is [var digit]
            ? HttpUrls[digit - '0'].Port
            : plane.NextPort();
        var variables = new Dictionary<string, string>();
        foreach (var variable in container.Env)
        {
            if (variable.ValueFrom?.SecretKeyRef is { Optional: true } optional
                && !(await ReadAsync(optional.Name)).ContainsKey(optional.Key))
            {
                continue;
            }

            variables[variable.Name] = Localize(variable.ValueFrom switch
            {
                { SecretKeyRef: { } secret } => Encoding.UTF8.GetString((await ReadAsync(secret.Name))[secret.Key]),
                { FieldRef.FieldPath: "metadata.name" } => pod.Name(),
                { FieldRef.FieldPath: "status.podIP" } => "127.0.0.1",
                { FieldRef.FieldPath: var label } => pod.GetLabel(label.Split('\'')[1]) ?? "",
                _ => Expand(Mount(variable.Value)).Replace("*:8080", $"127.0.0.1:{http}"),
            });
            Assert.DoesNotContain(".caspaxos-nodes", variables[variable.Name]);
        }

        return variables;

        string Expand(string value) =>
            variables.Aggregate(value, static (text, earlier) => text.Replace($"$({earlier.Key})", earlier.Value));

        string Mount(string value) => value[0] != '/' ? value
            : paths.Where(path => value.StartsWith(path.Key, StringComparison.Ordinal))
                .Select(path => path.Value + value[path.Key.Length..]).Single();

        async Task<IDictionary<string, byte[]>> ReadAsync(string secret) => (await secrets.GetOrAdd(
            secret,
            async name => KubernetesJson.Deserialize<V1Secret>(await plane.RunAsync("get", "secret", name, "-ojson"))))
            .Data;
    }
}
