using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using CasPaxos.Grpc.Certificates;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Grpc;

/// <summary>TLS between nodes, and between clients and nodes.</summary>
/// <param name="NodeName">
/// A DNS name that is in the certificate of every node, and in no other certificate. A wildcard does not count. The
/// certificate authority must issue this name only to nodes. The name need not resolve to an address.
/// </param>
public sealed record NodeTls(string NodeName)
{
    private static readonly ConditionalWeakTable<X509Certificate2, SslStreamCertificateContext> Contexts = [];

    /// <summary>
    /// The certificate with its chain, and the trusted authorities, from files that are reloaded when they change. A
    /// node needs a certificate from here, from <see cref="Certificate"/> or from <see cref="CertificateContext"/>.
    /// </summary>
    public TlsFiles? Files { get; init; }

    /// <summary>
    /// Returns the certificate of this process, with its private key. It is called for each connection, so the
    /// certificate can be replaced while the process runs. Null for a client without a certificate.
    /// </summary>
    public Func<X509Certificate2>? Certificate { get; init; }

    /// <summary>
    /// The same as <see cref="Certificate"/>, for a certificate with intermediate certificates that is not in files.
    /// </summary>
    public Func<SslStreamCertificateContext>? CertificateContext { get; init; }

    /// <summary>
    /// Decides whether to trust the issuer of a certificate. It gets the certificate, its chain, and the errors that
    /// the system has found. It need not check names, which are checked separately. Null to trust the authorities
    /// in <see cref="Files"/>, or else those that the system trusts.
    /// </summary>
    public Func<X509Certificate2, X509Chain?, SslPolicyErrors, bool>? IsTrusted { get; init; }

    /// <summary>How many members provide a certificate.</summary>
    internal int CertificateSources =>
        new object?[] { Files?.Certificate, Certificate, CertificateContext }.Count(source => source is not null);

    /// <summary>What this process presents now, and the authorities if they are known.</summary>
    internal Credentials Current => Files is { Certificate: not null } files
        ? files.Current
        : new Credentials(
            CertificateContext?.Invoke() ?? (Certificate?.Invoke() is { } certificate
                ? Contexts.GetValue(certificate, static own => SslStreamCertificateContext.Create(own, null, true))
                : null),
            authorities: null);

    /// <summary>Says what is wrong with these settings; null if nothing.</summary>
    internal string? FindConflict() => CertificateSources > 1
        ? $"TLS has more than one of {nameof(Files)}, {nameof(Certificate)} and {nameof(CertificateContext)} with a " +
            "certificate. Set only one."
        : null;

    /// <summary>Logs the reloading of the files, and keeps a node from renewing its name away.</summary>
    internal void WatchFiles(ILoggerFactory loggers)
    {
        if (Files is { } files)
        {
            files.Logger ??= loggers.CreateLogger<TlsFiles>();
            files.Requirement ??= IsNode(files.Certificate) ? FindNameProblem : null;
        }
    }

    internal void ApplyTo(SslServerAuthenticationOptions ssl) =>
        Handshakes.Prepare(ssl, Current.Own, Files is { SystemRevocation: true });

    internal void ApplyTo(SslClientAuthenticationOptions ssl) =>
        Handshakes.Prepare(ssl, Current.Own, Files is { SystemRevocation: true });

    /// <summary>Says why the issuer of a certificate is not trusted; null if it is.</summary>
    internal string? FindProblem(X509Certificate2 certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (IsTrusted?.Invoke(certificate, chain, errors) is true)
        {
            return null;
        }

        errors &= ~SslPolicyErrors.RemoteCertificateNameMismatch;
        var problem = Files is { } files
            ? files.FindProblem(certificate, chain, errors)
            : Chains.Describe(certificate, chain, errors);
        return problem ?? (IsTrusted is null ? null : $"{nameof(IsTrusted)} refuses {Chains.Name(certificate)}");
    }

    /// <summary>Says why a certificate is not that of a node; null if it is.</summary>
    internal string? FindNameProblem(X509Certificate2 certificate) => IsNode(certificate)
        ? null
        : $"{Chains.Name(certificate)} lacks the name '{NodeName}' of nodes; it has {Chains.ListNames(certificate)}";

    /// <summary>Returns true if the certificate has the name that only nodes have.</summary>
    internal bool IsNode(X509Certificate? certificate) =>
        certificate is X509Certificate2 whole && whole.MatchesHostname(NodeName, allowWildcards: false);
}
