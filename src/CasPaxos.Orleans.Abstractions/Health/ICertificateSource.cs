namespace CasPaxos.Orleans.Health;

/// <summary>
/// Tells the health check and the status which certificates this process uses. A process may register several sources.
/// </summary>
internal interface ICertificateSource
{
    /// <summary>The certificates that are in use now. It is read often, so it must not block or throw.</summary>
    IReadOnlyList<CertificateInUse> Certificates { get; }
}

/// <summary>A certificate that this process presents or trusts.</summary>
/// <param name="Name">A short name for its use, such as <c>node</c> or <c>authority</c>. It is a metric tag.</param>
/// <param name="NotAfter">The end of its validity.</param>
internal readonly record struct CertificateInUse(string Name, DateTimeOffset NotAfter);
