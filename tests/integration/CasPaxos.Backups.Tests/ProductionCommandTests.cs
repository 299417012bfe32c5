using System.Text.Json.Nodes;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Backups.Tests;

/// <summary>The production check against silo processes with TLS, access rules and a backup.</summary>
public sealed class ProductionCommandTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Token = "the-token-of-an-admin-in-this-test";

    private readonly TemporaryFolder _folder = new("caspaxos-production-");
    private readonly Uri[] _nodes = [.. "abcd".Select(_ => new Uri($"https://127.0.0.1:{FreePorts.Next()}"))];
    private readonly List<SiloProcess> _silos = [];

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_cluster_passes_when_its_findings_are_mended()
    {
        _silos.AddRange(Enumerable.Range(0, 3).Select(number => Start(number)));
        var init = await RunAsync("init", "--direct", string.Join(',', _nodes[..3].Select(AddressOf)));
        Assert.True(init.Code == 0, init.Text + _silos[0].ReadLog());
        await Task.WhenAll(_silos.Select(silo => silo.WaitUntilReadyAsync()));
        string[] check =
            ["check", "production", "--nodes", AddressOf(_nodes[0]), "--secret-file", _folder.PathOf("client")];

        var (code, text) = await Eventually.ReachedAsync(
            () => RunAsync(check), one => one.Code != 9 || one.Text.Contains("No spare"));
        Assert.True(code == 9, text);
        Assert.Contains("silo-2: AllowAnyFileSystem is for development", text);
        Assert.Contains("no check 'zone'", (await RunAsync([.. check, "--skip", "zone"])).Text);

        _silos.Add(Start(3));
        await _silos[3].WaitUntilReadyAsync();
        (_, text) = await Eventually.ReachedAsync(
            () => RunAsync([.. check, "--skip", "Settings, disks", "--json"]), one => one.Code == 0);
        Assert.Equal(11, JsonNode.Parse(text)!["checks"]!.AsArray().Count(one => $"{one!["result"]}" == "pass"));

        await _silos[3].DisposeAsync();
        _silos[3] = Start(3, new()
        {
            ["CasPaxos:Cluster:ReplaceAfter"] = "01:00:00",
            ["CasPaxos:Access:0:Rights"] = "Write, Admin",
        });
        await _silos[3].WaitUntilReadyAsync();
        (_, text) = await Eventually.ReachedAsync(() => RunAsync(check), one => one.Text.Contains("ReplaceAfter"));
        Assert.Matches("agreement +FAIL.*ReplaceAfter differs: 00:10:00 on .*; 01:00:00 on silo-3", text);
        Assert.Matches("CasPaxos:Access differs: variant 1 on .*; variant 2 on silo-3", text);
        Assert.DoesNotContain(Token, text);
    }

    public async ValueTask InitializeAsync()
    {
        var root = TestCertificate.Root();
        var certificate = root.Issue(days: 25);
        await File.WriteAllTextAsync(_folder.PathOf("ca"), root.Pem);
        await File.WriteAllTextAsync(_folder.PathOf("client"), SiloProcessCluster.ClientSecret);
        await File.WriteAllTextAsync(_folder.PathOf("silo"), certificate.Pem + certificate.Key);
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_silos.Select(silo => silo.DisposeAsync().AsTask()));
        _folder.Dispose();
    }

    private static string AddressOf(Uri node) => node.GetLeftPart(UriPartial.Authority);

    private SiloProcess Start(int number, Dictionary<string, string>? changes = null) => SiloProcess.Start(
        new Dictionary<string, string>(SiloProcessCluster.CommonSettings(number)
            .Concat(TestNodes.SettingsOf(_nodes[..3], node: 0, _folder.PathOf($"node{number}"))))
        {
            ["CasPaxos:Cluster:Node"] = AddressOf(_nodes[number]),
            ["CasPaxos:Cluster:Zone"] = $"zone-{number}",
            ["CasPaxos:Cluster:CanBeSpare"] = "true",
            ["CasPaxos:Cluster:ClientSecretsFile"] = _folder.PathOf("client"),
            ["CasPaxos:Access:0:Name"] = "ops",
            ["CasPaxos:Access:0:Token"] = Token,
            ["CasPaxos:Access:0:Rights"] = "Read, Admin",
            ["CasPaxos:ContinuousBackup"] = _folder.PathOf("place"),
            ["CasPaxos:ContinuousBackupInterval"] = "00:00:01",
            ["Silo:Tls:CertificatePath"] = _folder.PathOf("silo"),
            ["Silo:Tls:AuthorityPath"] = _folder.PathOf("ca"),
            ["Silo:Tls:SiloName"] = TestCertificate.SiloName,
        }.Where(one => changes?.ContainsKey(one.Key) != true).Concat(changes ?? []).ToDictionary(),
        _folder.PathOf($"silo{number}.log"));

    private async Task<(int Code, string Text)> RunAsync(params string[] arguments)
    {
        await using var command = new LoggedProcess(
            _folder.PathOf($"{Guid.NewGuid()}.log"),
            [
                "dotnet", "exec", Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"), .. arguments,
                "--tls-ca", _folder.PathOf("ca"), "--tls-certificate", _folder.PathOf("silo"),
                "--tls-host", TestCertificate.SiloName,
            ],
            new Dictionary<string, string>
            {
                ["CASPAXOS_SECRET"] = TestNodes.ClusterSecret,
                ["CASPAXOS_TOKEN"] = Token,
                ["CASPAXOS_TIMEOUT"] = "60",
                ["CASPAXOS_CLUSTER_ID"] = SiloProcessCluster.ClusterId,
                ["CASPAXOS_ALLOW_SHARED_SERVER"] = "true",
            });
        command.Start();
        var code = await command.WaitForExitAsync();
        output.WriteLine(command.ReadLog());
        return (code, command.ReadLog());
    }
}
