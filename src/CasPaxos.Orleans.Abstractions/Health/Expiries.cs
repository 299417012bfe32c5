using System.Globalization;

namespace CasPaxos.Orleans.Health;

/// <summary>Judges the expiry of certificates.</summary>
internal static class Expiries
{
    /// <summary>Tools usually renew 30 days ahead, so a certificate with less than this was overlooked.</summary>
    private static readonly TimeSpan Soon = TimeSpan.FromDays(14);

    /// <summary>Returns the certificate that expires first; null if there is none.</summary>
    public static CertificateInUse? FindFirst(this IEnumerable<ICertificateSource> sources) =>
        sources.SelectMany(static source => source.Certificates).OrderBy(static one => one.NotAfter)
            .Cast<CertificateInUse?>().FirstOrDefault();

    /// <summary>Returns a warning if the certificate has expired or will do so soon; otherwise null.</summary>
    public static string? FindWarning(this CertificateInUse certificate, DateTimeOffset now) =>
        FindWarning($"The certificate '{certificate.Name}'", certificate.NotAfter, now);

    /// <summary>The same, for a sentence that begins with other words.</summary>
    public static string? FindWarning(string subject, DateTimeOffset? expiry, DateTimeOffset now) =>
        expiry <= now ? $"{subject} expired at {expiry:u}, so new connections fail. Renew it."
        : expiry - now < Soon ? $"{subject} expires in {DaysLeft(expiry, now)} days, at {expiry:u}. Renew it."
        : null;

    /// <summary>The days until an expiry, as text; negative after it, and null for no expiry.</summary>
    public static string? DaysLeft(DateTimeOffset? expiry, DateTimeOffset now) =>
        (expiry - now)?.TotalDays.ToString("0.0", CultureInfo.InvariantCulture);
}
