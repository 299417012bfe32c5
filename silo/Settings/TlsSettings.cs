namespace CasPaxos.Silo;

/// <summary>TLS between silos, from Orleans clients and of the HTTP API; section <c>Silo:Tls</c>.</summary>
public sealed class TlsSettings
{
    /// <summary>
    /// The file with this silo's certificate, its intermediate certificates and its private key: PKCS#12 or PEM.
    /// Default null: no TLS. The silo uses it for incoming and outgoing connections, so its extended key usage must
    /// allow server and client authentication. Changes of this file, the key and the authorities take effect within
    /// seconds.
    /// </summary>
    public string? CertificatePath { get; set; }

    /// <summary>The file with the private key of a PEM certificate; null if the key is in the same file.</summary>
    public string? CertificateKeyPath { get; set; }

    /// <summary>The password of the PKCS#12 file or of the private key; null for none.</summary>
    [Redact]
    public string? CertificatePassword { get; set; }

    /// <summary>
    /// A PEM file of certificate authorities. One of them must have issued the certificate of every other party; its
    /// name is then not checked. Default null: the authorities that the system trusts, and the name is checked.
    /// </summary>
    public string? AuthorityPath { get; set; }

    /// <summary>
    /// A DNS name that all certificates of silos contain, and no others. Only silos are accepted at the port for silos.
    /// Default null: silos are recognised by certificates for server authentication, which clients must not have.
    /// </summary>
    public string? SiloName { get; set; }

    /// <summary>
    /// True if Orleans clients must have a certificate too (mutual TLS). Silos always must. Default true. Callers of
    /// the HTTP API may send a token instead, as configured in <c>CasPaxos:Access</c>.
    /// </summary>
    public bool RequireClientCertificate { get; set; } = true;

    /// <summary>
    /// True to check whether certificates were revoked. Default false: the check needs access to the authorities'
    /// lists.
    /// </summary>
    public bool CheckRevocation { get; set; }

    /// <summary>True if there is a certificate.</summary>
    public bool Enabled => !string.IsNullOrWhiteSpace(CertificatePath);
}
