using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using CasPaxos.Grpc;
using CasPaxos.Grpc.Certificates;

namespace CasPaxos.Client;

/// <summary>The client's certificate, and how it checks those of gateways.</summary>
/// <param name="Files">The client's certificate and the trusted authorities. Each may be missing.</param>
/// <param name="Insecure">True to accept any certificate.</param>
/// <param name="Host">The name that a gateway's certificate must contain; null for its address.</param>
internal sealed record TlsSettings(TlsFiles Files, bool Insecure, string? Host)
{
    /// <summary>Loads the files; null if no option asks for TLS.</summary>
    /// <exception cref="CommandFailedException">
    /// A file cannot be read, or two options contradict each other.
    /// </exception>
    public static TlsSettings? Read(TlsFileOptions files, bool insecure, string? host)
    {
        if (files is { CertificatePath: null, CertificatePassword: not null })
        {
            throw CommandFailedException.Usage("A TLS password needs --tls-certificate.");
        }

        if (files is { CertificatePath: null, CertificateKeyPath: not null })
        {
            throw CommandFailedException.Usage("--tls-key needs --tls-certificate.");
        }

        if (files.AuthorityPath is not null && insecure)
        {
            throw CommandFailedException.Usage("--tls-ca and --tls-insecure exclude each other. Use only one of them.");
        }

        if (new[] { files.CertificatePath, files.CertificateKeyPath, files.AuthorityPath }
            .Any(path => path?.Trim() is ""))
        {
            throw CommandFailedException.Usage("The name of a TLS file is empty.");
        }

        try
        {
            return files is { CertificatePath: null, AuthorityPath: null } && !insecure && host is null
                ? null
                : new TlsSettings(new TlsFiles(files), insecure, host);
        }
        catch (TlsFileException failure)
        {
            throw CommandFailedException.Usage($"The TLS file {failure.Message}");
        }
    }

    /// <summary>Says why the certificate of a gateway is not trusted; null if it is.</summary>
    public string? FindProblem(X509Certificate2 certificate, X509Chain? chain, SslPolicyErrors errors) =>
        Insecure || (errors == SslPolicyErrors.None && !Chains.LacksRoot(chain))
            ? null
            : Files.FindProblem(certificate, chain, errors)
                ?? Chains.Describe(certificate, chain, errors & ~SslPolicyErrors.RemoteCertificateChainErrors);
}
