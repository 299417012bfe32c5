using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>A new node, with its settings and requests as people give them.</summary>
public sealed class FirstStartTests : IDisposable
{
    private const string Token = "operator-0123456789abcdef0123456789abcdef";

    private readonly TemporaryFolder _folder = new("caspaxos-first-start-");
    private readonly HttpClient _http = new();
    private readonly string _url = $"http://127.0.0.1:{FreePorts.Next()}";

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_node_with_secret_files_answers_probes_before_its_init_and_refuses_undecodable_urls_after_it()
    {
        var settings = await WriteSettingsAsync();
        await using var silo = SiloProcess.Start(settings, _folder.PathOf("silo.log"));
        await Eventually.HoldsAsync(async () => silo.Id is null
            ? throw new InvalidOperationException(silo.ReadLog())
            : (await GetAsync("health/live")).Status == HttpStatusCode.OK);
        var (ready, early) = (await GetAsync("health/ready"), await GetAsync("registers/a"));

        await using var init = SiloProcess.Start(settings, _folder.PathOf("init.log"), "init");
        Assert.True(await init.WaitForExitAsync() == 0, init.ReadLog());
        await silo.WaitUntilReadyAsync();

        Assert.Equal((HttpStatusCode.ServiceUnavailable, """{"ready":false}"""), ready);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, early.Status);
        Assert.Contains("caspaxos init", early.Body);
        Assert.Equal(HttpStatusCode.Unauthorized, (await GetAsync("registers")).Status);
        _http.DefaultRequestHeaders.Authorization = new("Bearer", Token);
        Assert.Equal(HttpStatusCode.OK, (await GetAsync("registers?prefix=%C3%A9%25+")).Status);
        foreach (var (target, reason) in new[]
        {
            ("registers?prefix=%FF", "not UTF-8"), ("registers?prefix=50%", "%25"), ("registers?after=%zz", "%zz"),
            ("registers?%E9=1", "not UTF-8"), ("registers/%E9", "not UTF-8"), ("locks/%E9", "not UTF-8"),
            ("console/registers?prefix=%ED%A0%80", "not UTF-8"), ("clu%ster", "%st"),
        })
        {
            var (status, body) = await GetAsync(target);
            Assert.True(status == HttpStatusCode.BadRequest && body.Contains(reason), $"{target}: {status} {body}");
        }
    }

    private async Task<(HttpStatusCode? Status, string Body)> GetAsync(string target)
    {
        try
        {
            var exact = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
            using var answer = await _http.GetAsync(new Uri($"{_url}/{target}", exact));
            return (answer.StatusCode, await answer.Content.ReadAsStringAsync());
        }
        catch (HttpRequestException failure)
        {
            return (null, failure.Message);
        }
    }

    private async Task<Dictionary<string, string>> WriteSettingsAsync()
    {
        // The digest is that of the token's file, as sha256sum prints it.
        var digest = System.Security.Cryptography.SHA256.HashData(System.Text.Encoding.UTF8.GetBytes($"{Token}\n"));
        await File.WriteAllTextAsync(_folder.PathOf("digest"), $"{Convert.ToHexString(digest)}\n");
        await File.WriteAllTextAsync(_folder.PathOf("secret"), "\uFEFFcluster-0123456789abcdef0123456789\r\n");
        var node = $"http://127.0.0.1:{FreePorts.Next()}";
        return new()
        {
            ["Silo:SiloPort"] = $"{FreePorts.Next()}\n",
            ["Silo:GatewayPort"] = $"{FreePorts.Next()}",
            ["Silo:AdvertisedIPAddress"] = "127.0.0.1\n",
            ["Silo:HttpUrl"] = $"{_url}\n",
            ["CasPaxos:StartTimeout"] = "00:03:00",
            ["CasPaxos:Access:0:Name"] = "operator",
            ["CasPaxos:Access:0:TokenSha256File"] = _folder.PathOf("digest"),
            ["CasPaxos:Access:0:Rights"] = "Read",
            ["CasPaxos:Cluster:Nodes:0"] = $" {node}",
            ["CasPaxos:Cluster:Node"] = $"{node}\r\n",
            ["CasPaxos:Cluster:DataDirectory"] = _folder.PathOf("data"),
            ["CasPaxos:Cluster:ClusterSecretsFile"] = _folder.PathOf("secret"),
            ["CasPaxos:Cluster:AllowAnyFileSystem"] = "true\n",
        };
    }
}
