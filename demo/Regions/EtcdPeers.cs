using System.Text.Json;
using CasPaxos.Testing;

namespace CasPaxos.Demo;

/// <summary>A member of etcd in each region, with its default settings, for comparison.</summary>
internal sealed class EtcdPeers(MachineRoom room, HttpClient http, string[] regions, TestScope scope)
{
    /// <summary>Starts the members; null if the program is not on the PATH.</summary>
    public static EtcdPeers? TryStart(MachineRoom room, HttpClient http, string[] regions, TestScope scope)
    {
        var program = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')
            .Select(static folder => Path.Combine(folder, "etcd")).FirstOrDefault(File.Exists);
        if (program is null)
        {
            return null;
        }

        var peers = new EtcdPeers(room, http, regions, scope);
        Array.ForEach(regions, region => peers.Start(program, region));
        return peers;
    }

    public Task PutAsync(string region, int call) => PostAsync(
        region, "kv/put", new { key = BitConverter.GetBytes(call % Cashiers.Tills), value = new byte[16] });

    /// <summary>Makes a region's member the leader.</summary>
    public Task LeadAsync(string region) => Eventually.HoldsAsync(async () =>
    {
        try
        {
            var status = await PostAsync(region, "maintenance/status", new { });
            var id = status.GetProperty("header").GetProperty("member_id").GetString();
            if (status.TryGetProperty("leader", out var leader) && leader.GetString() == id)
            {
                return true;
            }

            // Only the leader accepts this.
            await Task.WhenAll(
                regions.Select(one => PostAsync(one, "maintenance/transfer-leadership", new { targetID = id })));
            return false;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    });

    private void Start(string program, string region) => scope.AddServer(new LoggedProcess(
        scope.PathOf($"{region}.log"),
        [
            .. room.NetworkOf(region), program, "--name", region, "--data-dir", scope.PathOf(region),
            "--listen-client-urls", UrlOf(region, 2379), "--advertise-client-urls", UrlOf(region, 2379),
            "--listen-peer-urls", UrlOf(region, 2380), "--initial-advertise-peer-urls", UrlOf(region, 2380),
            "--initial-cluster", string.Join(',', regions.Select(one => $"{one}={UrlOf(one, 2380)}")),
        ],
        new Dictionary<string, string> { ["NO_PROXY"] = "*" })).Start();

    private async Task<JsonElement> PostAsync<T>(string region, string path, T request)
    {
        using var answer = await http.PostAsJsonAsync($"{UrlOf(region, 2379)}/v3/{path}", request);
        return await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
    }

    private string UrlOf(string region, int port) => $"http://{room.AddressOf(region)}:{port}";
}
