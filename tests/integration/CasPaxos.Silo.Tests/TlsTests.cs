using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>Two silos with certificates. They know one client by its certificate.</summary>
public sealed class TlsSilos(SiloFixture silo) : IAsyncLifetime
{
    private SiloProcessCluster? _silos;

    internal TestAuthority Authority { get; } = new();

    public SiloProcessCluster Silos => _silos!;

    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is null)
        {
            _silos = await SiloProcessCluster.StartAsync(silo.Postgres, new SiloProcessClusterOptions
            {
                Silos = 2,
                Settings = new Dictionary<string, string>(Authority.SiloSettings())
                {
                    ["CasPaxos:Access:0:Name"] = "client",
                    ["CasPaxos:Access:0:Certificate"] = "client",
                    ["CasPaxos:Access:0:Rights"] = "Write, Admin",
                },
            });
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_silos?.DisposeAsync() ?? ValueTask.CompletedTask);
        Authority.Dispose();
    }
}

/// <summary>Which ports accept which certificates.</summary>
[Collection(SiloCollection.Name)]
public sealed class TlsTests(TlsSilos tls) : IClassFixture<TlsSilos>
{
    private static readonly byte[] Greeting = [.. "CPX1"u8, .. new byte[32]];

    private IPEndPoint Gateway => tls.Silos.Gateways[0];

    [Fact]
    [Trait("Category", "Slow")]
    public async Task With_mutual_TLS_a_client_without_a_certificate_is_turned_away_and_one_with_it_works()
    {
        SiloFixture.Need();
        using var foreign = new TestAuthority();
        using var foreignCertificate = foreign.IssueInMemory("client");
        using var certificate = tls.Authority.IssueInMemory("client");

        await using var client = await OrleansClient.ConnectAsync(Gateway, certificate);
        var written = await client.Registers.PutAsync(new RegisterKey("over-tls"), new byte[] { 1 });

        Assert.IsType<Outcome.Applied>(written);
        await Task.WhenAll(RefusedAsync(tls: true), RefusedAsync(foreignCertificate), RefusedAsync());

        Task RefusedAsync(X509Certificate2? shown = null, bool tls = false) => Assert.ThrowsAnyAsync<Exception>(
            () => OrleansClient.ConnectAsync(Gateway, shown, tls, patience: TimeSpan.FromSeconds(6)));
    }

    [Fact]
    public async Task The_certificate_of_a_client_opens_the_gateway_and_not_the_port_for_silos()
    {
        SiloFixture.Need();
        using var ofClient = tls.Authority.IssueInMemory("client");
        using var ofNobody = tls.Authority.IssueInMemory("nobody");
        using var ofSilo = tls.Authority.IssueInMemory("another-silo", forSilo: true);
        await using var client = await OrleansClient.ConnectAsync(Gateway, ofClient);
        var status = await ((GrainRegisterClient)client.Registers).StatusAsync();
        var port = int.Parse(status.Silos[0].Address!.Split(':')[1], CultureInfo.InvariantCulture);

        Assert.True(await IsGreetedAsync(port, ofSilo));
        Assert.False(await IsGreetedAsync(port, ofClient));

        // The access rules identify a client by the certificate of its connection.
        await using var nobody = await OrleansClient.ConnectAsync(Gateway, ofNobody);
        var key = new RegisterKey("of-a-certificate");
        Assert.IsType<Outcome.Applied>(await client.Registers.PutAsync(key, new byte[] { 1 }));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => nobody.Registers.PutAsync(key, new byte[] { 2 }));
    }

    /// <summary>True if a silo with this certificate may begin the handshake with the cluster's secret.</summary>
    private static async Task<bool> IsGreetedAsync(int port, X509Certificate2 certificate)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, port);
        await using var tls = new SslStream(socket.GetStream());
        try
        {
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = "silo",
                ClientCertificates = [certificate],
                RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate is not null,
            });
            await tls.WriteAsync(Greeting);
            await tls.ReadExactlyAsync(new byte[Greeting.Length]).AsTask().WaitAsync(TimeSpan.FromMinutes(3));
            return true;
        }
        catch (Exception refused) when (refused is IOException or AuthenticationException)
        {
            return false;
        }
    }
}
