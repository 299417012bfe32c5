using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>
/// A silo that serves TLS as a Windows program. Wine's server never asks for the certificate of a caller, which silos
/// require of each other. So the cluster has one silo, and its clients need no certificate.
/// </summary>
[Collection(CommandTests.OneAtATime)]
[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class WindowsTlsTests : IDisposable
{
    private readonly TestScope _scope = new();
    private readonly WindowsMachine _machine;
    private readonly int _port;

    public WindowsTlsTests() => (_machine, _port) = (_scope.AddServer(new WindowsMachine()), _scope.NextPorts(10));

    public void Dispose() => _scope.Dispose();

    [Fact]
    public async Task A_silo_serves_its_node_its_gateway_and_HTTP_with_TLS()
    {
        Skip.For(WindowsMachine.Wine10SkipReason);
        await PrepareAsync();
        var (node, gateway, http) = ($"https://127.0.0.1:{_port}", _port + 2, _port + 3);
        var curl = $"curl -sf -m 60 --noproxy '*' --resolve silo:{http}:127.0.0.1 -H 'Host: localhost'";
        var register = $"silo:{http}/registers/greeting";

        await using var silo = _machine.Start(
            $"exec silo run --CasPaxos:Cluster:Node={node} --CasPaxos:Cluster:Nodes:0={node} " +
            $"--CasPaxos:Cluster:DataDirectory=data --Silo:SiloPort={_port + 1} --Silo:GatewayPort={gateway} " +
            $"--Silo:HttpUrl=https://127.0.0.1:{http} --Silo:Tls:SiloName=silo --Silo:Tls:AuthorityPath=ca.crt " +
            "--Silo:Tls:CertificatePath='ж key.pfx' --Silo:Tls:CertificatePassword=secret " +
            "--Silo:Tls:RequireClientCertificate=false");
        await WaitForAsync(silo, "[2030]");
        await _machine.RunAsync($"caspaxos init --direct {node}; caspaxos put greeting Grüße --direct {node}");
        await WaitForAsync(silo, "gateway at");

        Assert.Equal("Grüße", await _machine.RunAsync($"caspaxos get greeting --gateway 127.0.0.1:{gateway}"));
        Assert.Equal("Grüße", await _machine.RunAsync($"{curl} --cacert ca.crt https://{register}"));
        Assert.Equal("refused", await _machine.RunAsync($"{curl} http://{register} || echo refused"));
    }

    private static Task<string> WaitForAsync(LoggedProcess silo, string text) => Eventually.ReachedAsync(
        () => Task.FromResult(silo.ReadLog()),
        log => log.Contains(text) || (silo.Id is null ? throw new InvalidOperationException(log) : false));

    private async Task PrepareAsync()
    {
        _machine.UseWine10();
        await _machine.InstallAsync("caspaxos", Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"));
        await _machine.InstallAsync("silo", Path.Combine(AppContext.BaseDirectory, "caspaxos-silo.dll"));
        ExampleCompiler.EmitPlain(WineTls.StartupHook, _machine.PathOf("hook.dll"));
        await _machine.RunAsync(WineTls.IssueCertificates);

        var variables = _machine.Variables;
        variables["DOTNET_STARTUP_HOOKS"] = _machine.WindowsPathOf("hook.dll");
        variables["CASPAXOS_SECRET"] = variables["CasPaxos__Cluster__ClusterSecrets__0"] = TestNodes.ClusterSecret;
        variables["CASPAXOS_TLS_CERTIFICATE"] = "ж key.pfx";
        variables["CASPAXOS_TLS_PASSWORD"] = "secret";
        variables["CASPAXOS_TLS_HOST"] = "silo";
        variables["CASPAXOS_TLS_CA"] = "ca.crt";
    }
}
