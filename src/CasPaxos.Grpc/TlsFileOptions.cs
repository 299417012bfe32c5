namespace CasPaxos.Grpc;

/// <summary>The files that <see cref="TlsFiles"/> reads.</summary>
public sealed record TlsFileOptions
{
    /// <summary>
    /// The file with the certificate of this process and its intermediate certificates: PEM or PKCS#12. Null for a
    /// client without a certificate.
    /// </summary>
    public string? CertificatePath { get; init; }

    /// <summary>The file with the private key of a PEM certificate; null if the key is in the same file.</summary>
    public string? CertificateKeyPath { get; init; }

    /// <summary>The password of the PKCS#12 file or of the private key; null for none.</summary>
    public string? CertificatePassword { get; init; }

    /// <summary>A PEM file with the trusted authorities. Null for those that the system trusts.</summary>
    public string? AuthorityPath { get; init; }

    /// <summary>True to ask the authorities whether certificates were revoked. Default false.</summary>
    public bool CheckRevocation { get; init; }

    /// <summary>Names the files, and not the password.</summary>
    public override string ToString() =>
        string.Join(", ", new[] { CertificatePath, CertificateKeyPath, AuthorityPath }.OfType<string>());
}
