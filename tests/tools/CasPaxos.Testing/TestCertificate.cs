using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace CasPaxos.Testing;

/// <summary>A certificate with its key and its issuers, in the forms that tools write.</summary>
public sealed class TestCertificate
{
    /// <summary>The name in the certificates of silos and nodes.</summary>
    public const string SiloName = "silo.test";

    private readonly AsymmetricAlgorithm _key;
    private readonly TestCertificate? _issuer;

    private TestCertificate(X509Certificate2 certificate, AsymmetricAlgorithm key, TestCertificate? issuer) =>
        (Certificate, _key, _issuer) = (certificate, key, issuer);

    /// <summary>The certificate, without its key.</summary>
    public X509Certificate2 Certificate { get; }

    /// <summary>The certificate alone.</summary>
    public string Pem => $"{Certificate.ExportCertificatePem()}\n";

    /// <summary>The certificate and its intermediate certificates, without the root.</summary>
    public string FullChain => _issuer is null ? "" : Pem + _issuer.FullChain;

    /// <summary>The key as PKCS#8, as certbot writes it.</summary>
    public string Key => $"{_key.ExportPkcs8PrivateKeyPem()}\n";

    /// <summary>The key as PKCS#1 or SEC 1, as cert-manager writes it.</summary>
    public string TraditionalKey => _key is RSA rsa ? rsa.ExportRSAPrivateKeyPem() : Ec.ExportECPrivateKeyPem();

    private ECDsa Ec => (ECDsa)_key;

    /// <summary>Makes a root authority.</summary>
    public static TestCertificate Root(string name = "root") => Make(null, name, rsa: false, Authority, days: 30);

    /// <summary>Issues an intermediate authority.</summary>
    public TestCertificate Intermediate(string name = "middle", int days = 20) =>
        Make(this, name, rsa: false, Authority, days);

    /// <summary>Issues a certificate for a name and for the loopback addresses.</summary>
    /// <param name="name">The DNS name and the common name.</param>
    /// <param name="rsa">True for an RSA key, false for an elliptic curve.</param>
    /// <param name="days">Until its end; negative for one that has expired.</param>
    /// <param name="forClients">False to allow only server authentication.</param>
    /// <param name="issuerAt">Where the certificate says that its issuer can be fetched; null for nowhere.</param>
    public TestCertificate Issue(
        string name = SiloName, bool rsa = false, int days = 10, bool forClients = true, Uri? issuerAt = null) =>
        Make(this, name, rsa, days: days, describe: extensions =>
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName(name);
            names.AddIpAddress(IPAddress.Loopback);
            names.AddIpAddress(IPAddress.IPv6Loopback);
            extensions.Add(names.Build());
            var (server, client) = (new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2"));
            extensions.Add(new X509EnhancedKeyUsageExtension(forClients ? [server, client] : [server], false));
            if (issuerAt is not null)
            {
                extensions.Add(new X509AuthorityInformationAccessExtension(null, [issuerAt.AbsoluteUri]));
            }
        });

    /// <summary>The key, encrypted.</summary>
    public string EncryptedKey(string password) => _key.ExportEncryptedPkcs8PrivateKeyPem(
        password, new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1000));

    /// <summary>The certificate, its key and its intermediate certificates as PKCS#12.</summary>
    public byte[] Pfx(string password)
    {
        X509Certificate2Collection all = [];
        all.ImportFromPem(_issuer!.FullChain);
        all.Add(X509Certificate2.CreateFromPem(Pem, Key));
        return all.Export(X509ContentType.Pkcs12, password)!;
    }

    private static void Authority(ICollection<X509Extension> extensions)
    {
        extensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: true));
        extensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
    }

    private static TestCertificate Make(
        TestCertificate? issuer, string name, bool rsa, Action<ICollection<X509Extension>> describe, int days)
    {
        AsymmetricAlgorithm key = rsa ? RSA.Create(2048) : ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var subject = new X500DistinguishedName($"CN={name}");
        var request = new CertificateRequest(subject, new PublicKey(key), HashAlgorithmName.SHA256);
        describe(request.CertificateExtensions);
        var certificate = request.Create(
            issuer?.Certificate.SubjectName ?? subject,
            X509SignatureGenerator.CreateForECDsa(issuer?.Ec ?? (ECDsa)key),
            DateTimeOffset.UtcNow.AddDays(-5),
            DateTimeOffset.UtcNow.AddDays(days),
            RandomNumberGenerator.GetBytes(8));
        return new TestCertificate(certificate, key, issuer);
    }
}
