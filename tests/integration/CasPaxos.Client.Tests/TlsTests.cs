using System.Security.Cryptography.X509Certificates;
using CasPaxos.Testing;
using Orleans.Connections.Security;

namespace CasPaxos.Client.Tests;

/// <summary>The commands through a silo that uses TLS and requires client certificates.</summary>
[Collection(PostgresFixture.Collection)]
[Trait("Category", "Slow")]
public sealed class TlsTests(PostgresFixture postgres)
{
    private const string Password = "geheim";

    [Fact]
    public async Task Only_a_client_that_trusts_the_silo_and_has_a_certificate_gets_in()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var folder = Directory.CreateTempSubdirectory("caspaxos-tls-").FullName;
        try
        {
            var (authority, ours) = (Path.Combine(folder, "ca.pem"), Path.Combine(folder, "client.pfx"));
            var root = TestCertificate.Root();
            using var server = X509CertificateLoader.LoadPkcs12(root.Issue().Pfx(Password), Password);
            await File.WriteAllTextAsync(authority, root.Pem);
            await File.WriteAllBytesAsync(ours, root.Issue("client.test").Pfx(Password));
            await using var silo = await TestSilo.StartAsync(
                postgres.Cluster.ConnectionStrings, builder => Secure(builder, server));
            string[] tls = ["--tls-certificate", ours, "--tls-password", Password, "--tls-ca", authority];

            var address = await silo.RunAsync(["put", "tls/a", "v", .. tls]);
            var name = await silo.RunAsync(["get", "tls/a", .. tls, "--tls-host", "silo.test"]);
            var otherName = await silo.RunAsync(["get", "tls/a", .. tls, "--tls-host", "other.test"]);
            var unknownAuthority = await silo.RunAsync(["get", "tls/a", .. tls[..4]]);
            var insecure = await silo.RunAsync(["get", "tls/a", .. tls[..4], "--tls-insecure"]);
            var clear = await silo.RunAsync("get", "tls/a");
            var wrongPassword = await silo.RunAsync("get", "k", "--tls-certificate", ours, "--tls-password", "falsch");

            Assert.True(address.ExitCode == 0, address.ToString());
            Assert.Equal((0, "v"), (name.ExitCode, name.Text));
            Assert.Equal(0, insecure.ExitCode);
            Assert.Equal((6, 6, 6), (otherName.ExitCode, unknownAuthority.ExitCode, clear.ExitCode));
            Assert.Contains("TLS", clear.Errors);
            Assert.Equal(1, wrongPassword.ExitCode);
            Assert.DoesNotContain("falsch", wrongPassword.Errors);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static void Secure(ISiloBuilder builder, X509Certificate2 certificate) =>
        builder.UseTls(options =>
        {
            options.LocalCertificate = certificate;
            options.ClientCertificateMode = RemoteCertificateMode.RequireCertificate;
            options.RemoteCertificateValidation = static (remote, _, _) => remote is not null;
            options.OnAuthenticateAsClient = static (_, authentication) => authentication.TargetHost = "silo.test";
        });
}
