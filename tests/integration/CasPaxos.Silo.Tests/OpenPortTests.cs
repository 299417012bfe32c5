using CasPaxos.Grpc;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Connections;
using CasPaxos.Orleans.Validation;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Silo.Tests;

/// <summary>What a silo needs before other machines may reach it. No test starts its silo, so none listens.</summary>
public sealed class OpenPortTests : IDisposable
{
    private const string Secret = "--CasPaxos:Cluster:ClusterSecrets:0=a-secret-of-silos-that-are-only-tests";
    private const string Trusted = "--CasPaxos:AllowOpenSiloPort=true";
    private const string Everywhere = "--Orleans:Endpoints:AdvertisedIPAddress=192.0.2.1";
    private const string Here = "--Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1";
    private const string NoGateway = "--Orleans:Endpoints:GatewayPort=0";
    private const string Rule =
        "--CasPaxos:Access:0:Name=ops --CasPaxos:Access:0:Rights=Read --CasPaxos:Access:0:Certificate=ops.test";

    private const string NoRule = "the gateway at 192.0.2.1:30000, and there is no access rule";
    private const string NoTls = "the port for silos at 192.0.2.1:11111 and the gateway at 192.0.2.1:30000 without TLS";

    private readonly TestScope _scope = new();

    public OpenPortTests()
    {
        var root = TestCertificate.Root();
        var own = root.Intermediate().Issue();
        File.WriteAllText(_scope.PathOf("own.pem"), own.FullChain + own.Key);
        File.WriteAllText(_scope.PathOf("ca.pem"), root.Pem);
    }

    public void Dispose() => _scope.Dispose();

    [Theory]
    [InlineData(Everywhere, false, NoTls, NoRule)]
    [InlineData($"{Everywhere} {Rule}", false, NoTls)]
    [InlineData(Everywhere, true, NoRule)]
    [InlineData($"{Everywhere} {NoGateway}", false, "the port for silos at 192.0.2.1:11111 without TLS")]
    [InlineData($"{Here} --CasPaxos:Cluster:Listen=*:7070", false, "the node at [::]:7070 without TLS")]
    public void An_application_with_an_unprotected_port_is_told_both_remedies(
        string settings, bool hasTls, params string[] problems)
    {
        using var host = Application(settings, hasTls);

        var refusal = Assert.Throws<OrleansConfigurationException>(() => Check(host)).Message;

        Assert.All(problems, problem => Assert.Contains(problem, refusal, StringComparison.Ordinal));
        Assert.Equal(problems.Length, refusal.Split("Other machines").Length - 1);
        Assert.Contains("CasPaxos:AllowOpenSiloPort", refusal, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Here, false, true)]
    [InlineData($"{Everywhere} {Trusted}", false, true)]
    [InlineData($"{Everywhere} {Trusted} {Rule}", false, false)]
    [InlineData($"{Everywhere} {Rule} --CasPaxos:Cluster:Listen=*:7070", true, false)]
    [InlineData($"{Everywhere} {NoGateway}", true, false)] // The client may come through another silo's gateway.
    public void A_silo_that_may_start_serves_a_stranger_only_on_loopback_or_in_a_trusted_network(
        string settings, bool hasTls, bool serves)
    {
        using var host = Application(settings, hasTls);

        Check(host);

        var stranger = host.Services.GetRequiredService<AccessControl>()
            .IdentifyClient(token: null, client: null, new ClientConnections());
        Assert.Equal(serves, stranger.May(AccessRights.Read));
    }

    [Fact]
    public async Task The_certificates_of_the_silo_host_replace_the_secret_but_not_the_rule()
    {
        string[] settings =
        [
            $"--Silo:Tls:CertificatePath={_scope.PathOf("own.pem")}",
            $"--Silo:Tls:AuthorityPath={_scope.PathOf("ca.pem")}",
            "--Silo:AdvertisedIPAddress=192.0.2.1",
            "--CasPaxos:Slots:0:ConnectionString=Host=127.0.0.1",
        ];
        await using var open = SiloApplication.Build(settings);
        await using var guarded = SiloApplication.Build([.. settings, .. Rule.Split(' ')]);

        Check(guarded);

        var refusal = Assert.Throws<OrleansConfigurationException>(() => Check(open));
        Assert.Contains(NoRule, refusal.Message, StringComparison.Ordinal);
    }

    private static void Check(IHost host) => host.Services.GetServices<IConfigurationValidator>()
        .Where(static check => check is ProviderOptionsValidator or PortCheck).ToList()
        .ForEach(static check => check.ValidateConfiguration());

    private IHost Application(string settings, bool hasTls)
    {
        var node = $"{(hasTls ? "https" : "http")}://127.0.0.1:7070";
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Configuration.AddCommandLine(
        [
            Secret, $"--CasPaxos:Cluster:Nodes:0={node}", $"--CasPaxos:Cluster:Node={node}",
            $"--CasPaxos:Cluster:DataDirectory={_scope.PathOf("data")}", .. settings.Split(' '),
        ]);
        builder.UseOrleans(silo =>
        {
            silo.UseCasPaxosCluster(builder.Configuration.GetSection("CasPaxos:Cluster"));
            if (hasTls)
            {
                var files = new TlsFiles(new TlsFileOptions { CertificatePath = _scope.PathOf("own.pem") });
                silo.UseTls(tls => tls.LocalCertificate = files.Certificate).Configure<CasPaxosClusterOptions>(
                    cluster => cluster.Tls = new NodeTls(TestCertificate.SiloName) { Files = files });
            }
        });
        return builder.Build();
    }
}
