using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace CasPaxos.Grpc.Certificates;

/// <summary>Decides which changed files to use. A renewal must never lock out a process that works.</summary>
internal static class Renewal
{
    private static readonly (string Oid, string Name)[] Purposes =
        [("1.3.6.1.5.5.7.3.1", "server"), ("1.3.6.1.5.5.7.3.2", "client")];

    /// <returns>What to use from now on; and why this is not all that the files contain, or null.</returns>
    public static (Credentials Next, string? Problem) Choose(
        Credentials current, FileContents files, Func<X509Certificate2, string?>? requirement)
    {
        List<string> problems = [];
        var authorities = Try(files.ParseAuthorities, problems) ?? current.Authorities;
        var own = Try(files.ParseCertificate, problems) ?? current.Own;
        if (own?.TargetCertificate is { } renewed && current.Own?.TargetCertificate is { } old
            && renewed.Thumbprint != old.Thumbprint
            && (Chains.FindTimeProblem(renewed) ?? requirement?.Invoke(renewed) ?? FindLostPurpose(old, renewed))
                is { } unfit)
        {
            problems.Add($"The new certificate cannot be used: {unfit}.");
            own = current.Own;
        }

        // Some clients trust only the authority of their servers, and never trusted their own certificate.
        var next = new Credentials(own, authorities);
        if (next.FindOwnProblem() is { } refusal && current.FindOwnProblem() is null)
        {
            problems.Add($"The authorities and the certificate do not fit together: {refusal}.");
            next = new[] { new Credentials(current.Own, authorities), new Credentials(own, current.Authorities) }
                .FirstOrDefault(half => half.FindOwnProblem() is null && !half.IsSameAs(current)) ?? current;
        }

        return (next, problems.Count == 0 ? null : string.Join(' ', problems));
    }

    private static T? Try<T>(Func<T?> parse, List<string> problems)
        where T : class
    {
        try
        {
            return parse();
        }
        catch (TlsFileException failure)
        {
            problems.Add(failure.Message);
            return null;
        }
    }

    private static string? FindLostPurpose(X509Certificate2 old, X509Certificate2 renewed) =>
        Chains.FindTimeProblem(old) is not null
            ? null // Anything is better than a certificate that has expired.
            : Purposes.Where(purpose => Allows(old, purpose.Oid) && !Allows(renewed, purpose.Oid))
                .Select(purpose => $"it is not for {purpose.Name} authentication (extended key usage), as the old is")
                .FirstOrDefault();

    private static bool Allows(X509Certificate2 certificate, string purpose) =>
        certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
            .All(usage => usage.EnhancedKeyUsages.OfType<Oid>().Any(oid => oid.Value == purpose));
}
