using System.Net;
using System.Net.Security;
using CasPaxos.Grpc;
using CasPaxos.Orleans.Health;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Connections.Security;

namespace CasPaxos.Silo.Tests;

/// <summary>TLS files and addresses in hosts of this process.</summary>
public sealed class HostTlsTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-host-");

    private string Own => Path.Combine(_folder.FullName, "own.pem");

    private string Authority => Path.Combine(_folder.FullName, "ca.pem");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task The_silo_host_reports_the_end_of_a_renewed_certificate_and_finds_itself_over_IPv6()
    {
        var root = TestCertificate.Root();
        var old = Install(root, days: 1);
        await using var silo = SiloApplication.Build(
        [
            $"--Silo:Tls:CertificatePath={Own}", $"--Silo:Tls:AuthorityPath={Authority}",
            "--Silo:AdvertisedIPAddress=::1", "--Silo:SiloPort=1234",
        ]);
        var source = silo.Services.GetRequiredService<ICertificateSource>();
        Assert.Contains(new CertificateInUse("silo", old), source.Certificates);

        var renewed = new CertificateInUse("silo", Install(root, days: 9));

        await Eventually.HoldsAsync(() => Task.FromResult(source.Certificates.Contains(renewed)));
        var membership = silo.Services.GetRequiredService<IOptions<DevelopmentClusterMembershipOptions>>().Value;
        Assert.Equal(new IPEndPoint(IPAddress.IPv6Loopback, 1234), membership.PrimarySiloEndpoint);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_connections_of_an_application_follow_the_files_with_the_lines_of_the_manual()
    {
        Install(TestCertificate.Root("old"), days: 1);
        var (files, gateway) = (Load(), FreePorts.Next());
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.UseOrleans(silo => silo.UseLocalhostClustering(FreePorts.Next(), gateway).UseTls(Using(files)));
        using var silo = builder.Build();
        await silo.StartAsync();

        var renewed = Install(TestCertificate.Root("new"), days: 9);
        await Eventually.HoldsAsync(() => Task.FromResult(files.Certificate!.NotAfter == renewed));
        builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.UseOrleansClient(client => client.UseLocalhostClustering(gateway).UseTls(Using(Load())));
        using var client = builder.Build();
        await client.StartAsync().WaitAsync(TimeSpan.FromMinutes(3));

        var grains = client.Services.GetRequiredService<IClusterClient>();
        Assert.Single(await grains.GetGrain<IManagementGrain>(0).GetHosts());
        await client.StopAsync();
        await silo.StopAsync();
    }

    private static Action<TlsOptions> Using(TlsFiles files) => tls =>
    {
        tls.LocalCertificate = files.Certificate;
        tls.RemoteCertificateValidation = files.Trusts;
        tls.OnAuthenticateAsServer = (_, ssl) =>
            files.ApplyTo((SslServerAuthenticationOptions)ssl.SslServerAuthenticationOptions);
        tls.OnAuthenticateAsClient = (_, ssl) =>
        {
            ssl.TargetHost = TestCertificate.SiloName;
            files.ApplyTo((SslClientAuthenticationOptions)ssl.SslClientAuthenticationOptions);
        };
    };

    private TlsFiles Load() => new(new TlsFileOptions { CertificatePath = Own, AuthorityPath = Authority });

    /// <returns>The end of the new certificate.</returns>
    private DateTime Install(TestCertificate root, int days)
    {
        var own = root.Intermediate().Issue(days: days);
        File.WriteAllText(Own, own.FullChain + own.Key);
        File.WriteAllText(Authority, root.Pem);
        return own.Certificate.NotAfter;
    }
}
