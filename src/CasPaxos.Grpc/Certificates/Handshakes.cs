using System.Net.Security;

namespace CasPaxos.Grpc.Certificates;

/// <summary>
/// Prepares one TLS handshake. Only a certificate context makes .NET send the chain, and only a policy keeps it from
/// fetching certificates. Sessions are not resumed: a resumed one would skip a renewed certificate, and has no chain.
/// </summary>
internal static class Handshakes
{
    public static void Prepare(SslServerAuthenticationOptions ssl, SslStreamCertificateContext? own, bool revocation)
    {
        ssl.ServerCertificate = null;
        ssl.ServerCertificateSelectionCallback = null;
        ssl.ServerCertificateContext = own;
        ssl.CertificateChainPolicy = Chains.NewPolicy(revocation);
        ssl.AllowTlsResume = false;
    }

    public static void Prepare(SslClientAuthenticationOptions ssl, SslStreamCertificateContext? own, bool revocation)
    {
        ssl.ClientCertificates = null;
        ssl.LocalCertificateSelectionCallback = null;
        ssl.ClientCertificateContext = own;
        ssl.CertificateChainPolicy = Chains.NewPolicy(revocation);
        ssl.AllowTlsResume = false;
    }
}
