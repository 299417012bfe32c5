using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using CasPaxos.Testing;

namespace CasPaxos.Grpc.Tests;

/// <summary>Certificates with intermediate authorities, in files as tools and people write them.</summary>
public sealed class ChainTests
{
    private static readonly TestCertificate Root = TestCertificate.Root();
    private static readonly TestCertificate Upper = Root.Intermediate("upper");
    private static readonly TestCertificate Lower = Upper.Intermediate("lower");

    [Theory]
    [InlineData("certbot", false)]
    [InlineData("certbot", true)]
    [InlineData("cert-manager", false)]
    [InlineData("cert-manager", true)]
    [InlineData("one file", false)]
    [InlineData("reversed", false)]
    [InlineData("encrypted", false)]
    [InlineData("pfx", false)]
    [InlineData("pfx", true)]
    [InlineData("notepad", false)]
    [InlineData("powershell", false)]
    [InlineData("joined", false)]
    [InlineData("intermediate authority", false)]
    public async Task Both_sides_send_their_chain_whatever_has_written_the_files(string form, bool rsa)
    {
        var own = Lower.Issue(rsa: rsa);
        using var folder = new TlsFolder(own, TestCertificate.Root("other"), Root);
        var security = folder.Load(Save(folder, own, form));
        await using var node = await folder.StartAsync(security);

        Assert.Null(await TlsFolder.TryAsync(node, security));
    }

    [Fact]
    public async Task A_chain_from_code_is_sent_too_and_two_certificates_are_refused()
    {
        var own = Lower.Issue();
        using var folder = new TlsFolder(own, Root);
        var context = SslStreamCertificateContext.Create(
            X509Certificate2.CreateFromPem(own.Pem, own.Key), [Upper.Certificate, Lower.Certificate], offline: true);
        var authorities = folder.Load(new TlsFileOptions { AuthorityPath = folder.PathOf("ca.crt") });
        var security = authorities with { Tls = authorities.Tls! with { CertificateContext = () => context } };
        await using var node = await folder.StartAsync(security);

        Assert.Null(await TlsFolder.TryAsync(node, security));
        await Assert.ThrowsAsync<ArgumentException>(
            () => folder.StartAsync(security with { Tls = security.Tls with { Files = folder.Load().Tls!.Files } }));
    }

    [Fact]
    public async Task An_intermediate_as_authority_vouches_only_for_what_it_has_signed_while_it_is_valid()
    {
        var ended = Root.Intermediate("ended", days: -1);
        using var folder = new TlsFolder(Lower.Issue(), Lower, ended);
        await using var node = await folder.StartAsync(folder.Load());
        var namesake = TestCertificate.Root("lower").Issue();

        foreach (var other in new[] { namesake, Upper.Issue(), ended.Issue() })
        {
            using var theirs = new TlsFolder(other, Root, Lower);
            Assert.Contains("after the TLS handshake", await TlsFolder.TryAsync(node, theirs.Load()));
        }
    }

    [Fact]
    public async Task A_missing_intermediate_is_named_and_never_fetched()
    {
        using var web = new TcpListener(IPAddress.Loopback, 0);
        web.Start();
        var bare = Lower.Issue(issuerAt: new Uri($"http://{web.LocalEndpoint}/lower.crt"));
        using var good = new TlsFolder(Lower.Issue(), Root);
        using var bad = new TlsFolder(bare, Root);
        bad.Write("tls.crt", bare.Pem);
        await using var goodNode = await good.StartAsync(good.Load());
        await using var badNode = await bad.StartAsync(bad.Load());

        var asServer = await TlsFolder.TryAsync(badNode, good.Load());
        var asClient = await TlsFolder.TryAsync(goodNode, bad.Load());

        const string Cause = "the issuer 'CN=lower' of 'CN=silo.test' is unknown";
        Assert.Contains($"its certificate is refused: {Cause}", asServer);
        Assert.Contains($"refuses the certificate of this process: {Cause}", asClient);
        Assert.Contains(good.Log, line => line.StartsWith("2020", StringComparison.Ordinal) && line.Contains(Cause));
        Assert.False(web.Pending());
    }

    [Theory]
    [InlineData("other key", "CertificateKeyPath", "does not belong to the certificate 'CN=silo.test'")]
    [InlineData("no key", "CertificatePath", "contains no PEM private key")]
    [InlineData("no password", "CertificateKeyPath", "there is no password")]
    [InlineData("wrong password", "CertificatePath", "with this password")]
    [InlineData("empty", "AuthorityPath", "it is empty")]
    [InlineData("missing", "AuthorityPath", "Could not find file")]
    public void A_file_that_cannot_be_used_is_named_with_the_reason(string fault, string setting, string reason)
    {
        var own = Lower.Issue();
        using var folder = new TlsFolder(own, Root);
        folder.Write("tls.key", fault switch
        {
            "other key" => Lower.Issue().Key,
            "no password" => own.EncryptedKey("s3cret"),
            _ => own.Key,
        });
        folder.Write("empty", "");
        var options = fault switch
        {
            "no key" => folder.Options with { CertificateKeyPath = null },
            "wrong password" => Save(folder, own, "pfx") with { CertificatePassword = "falsch" },
            "empty" or "missing" => folder.Options with { AuthorityPath = folder.PathOf(fault) },
            _ => folder.Options,
        };

        var failure = Assert.Throws<TlsFileException>(() => new TlsFiles(options));

        Assert.Equal(setting, failure.Setting);
        Assert.Contains(reason, failure.Message);
        Assert.DoesNotContain("falsch", $"{failure} {options}");
    }

    [Fact]
    public void A_file_that_ends_in_the_middle_of_a_certificate_is_never_taken_for_a_shorter_chain()
    {
        var own = Lower.Issue();
        using var folder = new TlsFolder(own, Root);
        var random = new Random(160);
        for (var round = 0; round < 100; round++)
        {
            var length = own.Pem.Length + random.Next("-----BEGIN ".Length, Lower.Pem.Length - 1);
            folder.Write("tls.crt", own.FullChain[..length]);

            Assert.Contains("incomplete", Assert.Throws<TlsFileException>(() => new TlsFiles(folder.Options)).Message);
        }
    }

    private static TlsFileOptions Save(TlsFolder folder, TestCertificate own, string form)
    {
        switch (form)
        {
            case "cert-manager":
                folder.Write("tls.key", own.TraditionalKey);
                break;
            case "one file":
                folder.Write("tls.crt", $"Bag Attributes\n{own.Key}subject=CN=silo.test\n{own.FullChain}{Root.Pem}");
                return folder.Options with { CertificateKeyPath = null };
            case "reversed":
                folder.Write("tls.crt", Upper.Pem + Lower.Pem + own.Pem);
                break;
            case "encrypted":
                folder.Write("tls.key", own.EncryptedKey("s3cret"));
                return folder.Options with { CertificatePassword = "s3cret\n" };
            case "pfx":
                File.WriteAllBytes(folder.PathOf("tls.crt"), own.Pfx("s3cret"));
                return folder.Options with { CertificateKeyPath = null, CertificatePassword = "s3cret" };
            case "notepad" or "powershell":
                foreach (var path in Directory.GetFiles(folder.PathOf("")))
                {
                    var text = File.ReadAllText(path).ReplaceLineEndings("\r\n");
                    File.WriteAllText(path, text, form == "notepad" ? Encoding.UTF8 : Encoding.Unicode);
                }

                break;
            case "joined":
                folder.Write("tls.crt", $"\uFEFF{own.Pem.TrimEnd()}{Lower.Pem.TrimEnd()}\uFEFF{Upper.Pem.TrimEnd()}");
                break;
            case "intermediate authority":
                folder.Write("ca.crt", Upper.Pem);
                break;
        }

        return folder.Options;
    }
}
