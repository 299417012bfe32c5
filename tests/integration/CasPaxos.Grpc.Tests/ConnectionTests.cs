using System.Net;
using System.Net.Sockets;
using CasPaxos.Grpc.Sessions;
using CasPaxos.Testing;

namespace CasPaxos.Grpc.Tests;

/// <summary>Addresses of both families, secrets as people save them, and the causes of failed connections.</summary>
public sealed class ConnectionTests
{
    private static readonly TestCertificate Root = TestCertificate.Root();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task All_addresses_and_localhost_include_IPv4_and_IPv6(bool localhost)
    {
        var port = FreePorts.Next();
        EndPoint listen = localhost ? new DnsEndPoint("localhost", port) : new IPEndPoint(IPAddress.IPv6Any, port);
        await using var node = await TestCluster.StartAsync(1, options => options with { Listen = listen });

        foreach (var host in Loopback.HasIPv6 ? ["127.0.0.1", "localhost", "[::1]"] : new[] { "127.0.0.1" })
        {
            Assert.Null(await TlsFolder.TryAsync(new Uri($"http://{host}:{port}"), TestCluster.WithSecret));
        }
    }

    [Fact]
    public async Task An_address_that_refuses_or_is_silent_does_not_hide_the_other_addresses_of_a_name()
    {
        var (port, silent) = (FreePorts.Next(), IPAddress.Parse("127.0.0.2"));
        using var good = new TcpListener(IPAddress.Loopback, port);
        using var full = new TcpListener(silent, port);
        good.Start();
        full.Start(backlog: 0);
        using var filler = await Dialer.ConnectAsync([silent], port, default); // Further connections get no answer.
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));

        using var socket = await Dialer.ConnectAsync(
            [IPAddress.IPv6Loopback, silent, IPAddress.Loopback], port, limit.Token);

        Assert.Equal(good.LocalEndpoint, socket.RemoteEndPoint);
    }

    [Fact]
    public async Task A_closed_port_a_silent_server_and_the_wrong_scheme_are_told_apart()
    {
        using var folder = new TlsFolder(Root.Issue(), Root);
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await using var plain = await TestCluster.StartAsync();
        await using var encrypted = await folder.StartAsync(folder.Load());
        var closed = TestCluster.AddressOf(FreePorts.Next());

        Assert.Contains("Connection refused", await TlsFolder.TryAsync(closed, TestCluster.WithSecret));
        await Eventually.ReachedAsync( // A busy machine may not even connect in this time.
            () => TlsFolder.TryAsync(
                new Uri($"https://{silent.LocalEndpoint}"), folder.Load(), TimeSpan.FromSeconds(0.5)),
            problem => problem!.Contains("does not finish the TLS handshake", StringComparison.Ordinal));
        Assert.Contains("If the node has no TLS, use http", await TlsFolder.TryAsync(plain, folder.Load()));
        Assert.Contains(
            "If the node has TLS, use https", await TlsFolder.TryAsync(encrypted.Addresses[0], TestCluster.WithSecret));
        Assert.Contains(
            "If the node has TLS, use https", await TlsFolder.TryAsync(encrypted.Addresses[0], folder.Load()));
    }

    [Theory]
    [InlineData("expired", "'CN=silo.test' expired at")]
    [InlineData("name", "lacks the name 'silo.test' of nodes; it has 'other.test, 127.0.0.1, ::1'")]
    [InlineData("authority", "the issuer 'CN=other' of 'CN=silo.test' is unknown")]
    public async Task The_problem_of_a_certificate_is_named(string fault, string cause)
    {
        using var client = new TlsFolder(Root.Issue(), Root);
        using var server = new TlsFolder(
            fault switch
            {
                "expired" => Root.Issue(days: -1),
                "name" => Root.Issue("other.test"),
                _ => TestCertificate.Root("other").Issue(),
            },
            Root);
        await using var node = await server.StartAsync(server.Load());

        Assert.Contains(cause, await TlsFolder.TryAsync(node, client.Load()));
    }

    [Theory]
    [InlineData("{0}\n", false)]
    [InlineData("{0}\r\n", false)]
    [InlineData("\uFEFF {0} \n\n", false)]
    [InlineData("{0}\n", true)]
    [InlineData("{0}\r\n", true)]
    public async Task A_secret_is_the_same_however_it_was_saved_and_older_versions_still_get_in(string form, bool two)
    {
        var saved = form.Replace("{0}", TestCluster.Secret, StringComparison.Ordinal);
        var padded = new NodeSecurity { Secrets = () => two ? [saved, $"{TestCluster.OtherSecret}\n"] : [saved] };
        await using var node = await TestCluster.StartAsync(1, options => options with { Security = padded });
        await using var bare = await TestCluster.StartAsync();
        var wrong = new NodeSecurity { Secrets = () => [$"{TestCluster.Secret}x"] };

        Assert.Null(await TlsFolder.TryAsync(node.Addresses[0], TestCluster.WithSecret));
        Assert.Null(await TlsFolder.TryAsync(bare.Addresses[0], padded));
        Assert.Contains("does not know the cluster's secret", await TlsFolder.TryAsync(node.Addresses[0], wrong));

        // This client uses every character, and checks the node's seals.
        using var older = await PlainClient.OpenAsync(node.Addresses[0], saved);
    }
}
