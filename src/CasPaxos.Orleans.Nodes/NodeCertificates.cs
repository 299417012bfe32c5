using CasPaxos.Orleans.Health;

namespace CasPaxos.Orleans;

/// <summary>Tells the health check when the certificates of the connections to nodes end.</summary>
internal sealed class NodeCertificates(SiloNode node) : ICertificateSource
{
    private IReadOnlyList<CertificateInUse> _known = [];

    /// <inheritdoc/>
    public IReadOnlyList<CertificateInUse> Certificates
    {
        get
        {
            try
            {
                var ends = node.Tls?.Current.ListEnds("node") ?? [];
                return _known = [.. ends.Select(end => new CertificateInUse(end.Name, end.NotAfter))];
            }
#pragma warning disable CA1031 // The application's callback may throw anything. Connections report its failure.
            catch (Exception)
#pragma warning restore CA1031
            {
                return _known;
            }
        }
    }
}
