using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace CasPaxos.Grpc.Certificates;

/// <summary>What a process presents and trusts at one time. It is never disposed, because connections use it.</summary>
/// <param name="own">Its certificate with the chain; null for none.</param>
/// <param name="authorities">The trusted authorities; null for those of the system.</param>
internal sealed class Credentials(SslStreamCertificateContext? own, X509Certificate2Collection? authorities)
{
    public SslStreamCertificateContext? Own => own;

    public X509Certificate2Collection? Authorities => authorities;

    /// <summary>
    /// The end of the authority that has issued the own certificate; null if it is none of <see cref="Authorities"/>.
    /// The others do not count, because a bundle may keep old authorities long after their end.
    /// </summary>
    private readonly DateTimeOffset? _authorityEnd = own is null || authorities is null
        ? null
        : Chains.FindAuthorityEnd(own.TargetCertificate, [.. own.IntermediateCertificates], authorities);

    /// <summary>When the certificates end that this process needs to be accepted.</summary>
    /// <param name="name">The name for its own certificate.</param>
    public IEnumerable<(string Name, DateTimeOffset NotAfter)> ListEnds(string name)
    {
        if (own is not null)
        {
            yield return (name, own.TargetCertificate.NotAfter);
        }

        if (own?.IntermediateCertificates is [_, ..] between)
        {
            yield return ($"{name} intermediate", between.Min(certificate => certificate.NotAfter));
        }

        if (_authorityEnd is { } end)
        {
            yield return ($"{name} authority", end);
        }
    }

    /// <summary>Says why a party that trusts the same authorities would refuse the own certificate; or null.</summary>
    public string? FindOwnProblem() => own is null
        ? null
        : Chains.FindProblem(own.TargetCertificate, [.. own.IntermediateCertificates], authorities, revocation: false);

    /// <summary>The same, but without own authorities it assumes nothing about whom the others trust.</summary>
    public string? FindKnownProblem() =>
        own is not null && authorities is null ? Chains.FindTimeProblem(own.TargetCertificate) : FindOwnProblem();

    public bool IsSameAs(Credentials other) => Fingerprints().SequenceEqual(other.Fingerprints());

    public override string ToString() =>
        (own?.TargetCertificate is { } certificate
            ? $"the certificate {Chains.Name(certificate)} (serial number {certificate.SerialNumber}, valid until " +
                $"{Chains.Time(certificate.NotAfter)})"
            : "no certificate")
        + (authorities is null ? "" : $" and {authorities.Count} trusted authorities");

    private IEnumerable<string?> Fingerprints() =>
    [
        own?.TargetCertificate.Thumbprint,
        .. own?.IntermediateCertificates.Select(certificate => certificate.Thumbprint) ?? [],
        null,
        .. authorities?.Select(certificate => certificate.Thumbprint) ?? [],
    ];
}
