using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>The programs on an ordinary network: chains, renewals, IPv6, a proxy, and secrets from files.</summary>
[Trait("Category", "Slow")]
public sealed class CertificateTests : IAsyncLifetime
{
    private const string Secret = "cluster-0123456789abcdef0123456789";
    private const string Token = "operator-0123456789abcdef0123456789abcdef";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-chain-");
    private readonly List<SiloProcess> _processes = [];

    /// <summary>Stands for a proxy, and for the place of the intermediate certificate. Nobody may call it.</summary>
    private readonly TcpListener _web = new(IPAddress.Loopback, 0);

    private readonly string _host = Loopback.HasIPv6 ? "[::1]" : "127.0.0.1";
    private readonly int[] _nodes = [FreePorts.Next(), FreePorts.Next()];

    public ValueTask InitializeAsync()
    {
        _web.Start();
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes)
        {
            await process.DisposeAsync();
        }

        _folder.Delete(recursive: true);
        _web.Dispose();
    }

    [Fact]
    public async Task Every_connection_sends_its_chain_and_follows_a_new_authority_without_a_restart()
    {
        var (oldRoot, newRoot) = (TestCertificate.Root("old"), TestCertificate.Root("new"));
        Install(oldRoot);
        Dictionary<string, string>[] settings = [Settings(0, $"{Secret}\n"), Settings(1, Secret)];
        SiloProcess[] silos = [Start(settings[0]), Start(settings[1])];
        var init = Start(settings[0], "init");
        Assert.True(await init.WaitForExitAsync() == 0, init.ReadLog());
        await Task.WhenAll(silos.Select(silo => ReadyAsync(silo, oldRoot)));
        var gateway = $"--gateway {_host}:{settings[0]["Silo:GatewayPort"]}";
        var nodes = $"https://{_host}:{_nodes[0]}";
        await AssertRunsAsync($"put k one {gateway}", 0, "");
        await AssertRunsAsync($"get k --nodes {nodes}", 0, "one", secret: "");
        await AssertRunsAsync($"get k --direct {nodes} --allow-shared-server", 0, "one");

        // With two nodes, a write needs the connections between the restarted silo and the one that has reloaded.
        var renewed = Install(newRoot);
        await Eventually.HoldsAsync(() => Task.FromResult(silos[0].ReadLog().Contains(renewed.SerialNumber)));
        Assert.Equal(0, await silos[1].StopAsync());
        silos[1].Start();
        await Task.WhenAll(silos.Select(silo => ReadyAsync(silo, newRoot)));
        await AssertRunsAsync($"put k two {gateway}", 0, "");

        File.WriteAllText(PathOf("old.crt"), oldRoot.Pem);
        await AssertRunsAsync($"get k {gateway} --tls-ca {PathOf("old.crt")}", 6, "the issuer 'CN=new' of 'CN=middle'");
        Save("client", oldRoot.Intermediate().Issue("client.test"));
        await AssertRunsAsync($"get k {gateway}", 6, "refuses the certificate of this client: the issuer 'CN=old'");
        Assert.Contains("The certificate of an Orleans client is refused: the issuer 'CN=old'", silos[0].ReadLog());
        Assert.False(_web.Pending());
    }

    [Theory]
    [InlineData("::1", true)]
    [InlineData("127.0.0.1", true)]
    [InlineData("127.0.0.1", false)]
    public async Task A_silo_listens_on_the_families_that_its_machine_has(string advertised, bool hasIPv6)
    {
        Assert.SkipWhen(hasIPv6 && !Loopback.HasIPv6, "This machine has no IPv6.");
        var settings = Settings(0, Secret).Where(setting => !setting.Key.Contains(":Tls:")).ToDictionary();
        settings.Remove("CasPaxos:Cluster:Nodes:1");
        settings["CasPaxos:Cluster:Node"] = settings["CasPaxos:Cluster:Nodes:0"] = $"http://localhost:{_nodes[0]}";
        settings["Silo:HttpUrl"] = $"http://localhost:{FreePorts.Next()}";
        settings["Silo:AdvertisedIPAddress"] = advertised;
        settings["Silo:ListenOnAnyAddress"] = "true";
        settings["CasPaxos:AllowOpenSiloPort"] = "true";
        settings["DOTNET_SYSTEM_NET_DISABLEIPV6"] = hasIPv6 ? "0" : "1";
        var silo = Start(settings);
        var init = Start(settings, "init");
        Assert.True(await init.WaitForExitAsync() == 0, init.ReadLog());
        await silo.WaitUntilReadyAsync();

        foreach (var address in hasIPv6 ? [IPAddress.Loopback, IPAddress.IPv6Loopback] : new[] { IPAddress.Loopback })
        {
            int[] ports = [_nodes[0], silo.HttpUrl!.Port, silo.Gateway.Port];
            foreach (var port in ports)
            {
                using var connection = new TcpClient(address.AddressFamily);
                await connection.ConnectAsync(address, port);
            }
        }

        await AssertRunsAsync($"put k v --gateway {silo.Gateway}", 0, "");
        Assert.False(_web.Pending());
    }

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);

    private X509Certificate2 Install(TestCertificate root)
    {
        var (middle, place) = (root.Intermediate(), new Uri($"http://{_web.LocalEndpoint}/middle.crt"));
        var silo = middle.Issue(issuerAt: place);
        Save("silo", silo);
        Save("client", middle.Issue("client.test", rsa: true, issuerAt: place));
        File.WriteAllText(PathOf("ca.crt"), root.Pem);
        return silo.Certificate;
    }

    private void Save(string name, TestCertificate certificate)
    {
        File.WriteAllText(PathOf($"{name}.key"), certificate.Key);
        File.WriteAllText(PathOf($"{name}.crt"), certificate.FullChain);
    }

    /// <summary>Waits until the silo is ready for an HTTP caller that knows only the root, and has a chain.</summary>
    private async Task ReadyAsync(SiloProcess silo, TestCertificate root)
    {
        X509Certificate2Collection chain = [];
        chain.ImportFromPemFile(PathOf("client.crt"));
        using var own = X509Certificate2.CreateFromPemFile(PathOf("client.crt"), PathOf("client.key"));
        using var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.ClientCertificateContext = SslStreamCertificateContext.Create(own, chain, offline: true);
        handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { root.Certificate },
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        using var http = new HttpClient(handler);
        await Eventually.ReachedAsync(
            async () =>
            {
                Assert.True(silo.Id is not null, silo.ReadLog());
                try
                {
                    return await http.GetStringAsync(new Uri(silo.HttpUrl!, "health/ready"));
                }
                catch (HttpRequestException failure)
                {
                    return $"{failure} {silo.ReadLog()}";
                }
            },
            answer => answer.StartsWith('{') && answer.Contains("\"slots\"", StringComparison.Ordinal));
    }

    private async Task AssertRunsAsync(string command, int exitCode, string text, string secret = Secret)
    {
        var variables = Proxy();
        variables["CASPAXOS_CONTEXT"] = PathOf("no-context");
        variables["CASPAXOS_CLUSTER_ID"] = variables["CASPAXOS_SERVICE_ID"] = "caspaxos";
        if (File.Exists(PathOf("ca.crt")))
        {
            variables["CASPAXOS_TLS_CERTIFICATE"] = PathOf("client.crt");
            variables["CASPAXOS_TLS_KEY"] = PathOf("client.key");
            variables["CASPAXOS_TLS_CA"] = PathOf("ca.crt");
            variables["CASPAXOS_TLS_HOST"] = TestCertificate.SiloName;
        }

        variables["CASPAXOS_SECRET"] = secret;
        variables["CASPAXOS_TOKEN"] = Token;
        variables["CASPAXOS_TIMEOUT"] = "60";
        var client = Start(variables, command, Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"));

        Assert.True(await client.WaitForExitAsync() == exitCode, client.ReadLog());
        Assert.True(client.ReadLog().Contains(text, StringComparison.Ordinal), client.ReadLog());
    }

    private SiloProcess Start(Dictionary<string, string> settings, string command = "run", string? program = null)
    {
        _processes.Add(SiloProcess.Start(settings, PathOf($"{_processes.Count}.log"), command, program: program));
        return _processes[^1];
    }

    private Dictionary<string, string> Proxy() => new()
    {
        ["http_proxy"] = $"http://{_web.LocalEndpoint}",
        ["https_proxy"] = $"http://{_web.LocalEndpoint}",
        ["no_proxy"] = "nothing.test",
    };

    private Dictionary<string, string> Settings(int number, string secret) => new(Proxy())
    {
        ["Silo:AdvertisedIPAddress"] = _host.Trim('[', ']'),
        ["Silo:SiloPort"] = $"{FreePorts.Next()}",
        ["Silo:GatewayPort"] = $"{FreePorts.Next()}",
        ["Silo:HttpUrl"] = $"https://{_host}:{FreePorts.Next()}",
        ["Silo:Tls:CertificatePath"] = PathOf("silo.crt"),
        ["Silo:Tls:CertificateKeyPath"] = PathOf("silo.key"),
        ["Silo:Tls:AuthorityPath"] = PathOf("ca.crt"),
        ["Silo:Tls:SiloName"] = TestCertificate.SiloName,
        ["CasPaxos:StartTimeout"] = "00:03:00",
        ["CasPaxos:Access:0:Name"] = "operator",
        ["CasPaxos:Access:0:Token"] = $"{Token}\n",
        ["CasPaxos:Access:0:Rights"] = "Write",
        ["CasPaxos:Access:1:Name"] = "probe",
        ["CasPaxos:Access:1:Certificate"] = "client.test",
        ["CasPaxos:Access:1:Rights"] = "Admin",
        ["CasPaxos:Cluster:Nodes:0"] = $"https://{_host}:{_nodes[0]}",
        ["CasPaxos:Cluster:Nodes:1"] = $"https://{_host}:{_nodes[1]}",
        ["CasPaxos:Cluster:Node"] = $"https://{_host}:{_nodes[number]}",
        ["CasPaxos:Cluster:DataDirectory"] = PathOf($"data-{number}"),
        ["CasPaxos:Cluster:ClusterSecrets:0"] = secret,
        ["CasPaxos:Cluster:AllowAnyFileSystem"] = "true",
        ["CasPaxos:Cluster:AllowSharedServer"] = "true",
    };
}
